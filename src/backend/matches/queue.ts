/** A limit that grows linearly from `from` to `to` while a ticket waits. */
export type WideningLimit = readonly [from: number, to: number]

export const MAX_MATCH_PLAYERS = 100
export const MAX_SKILL = 1_000_000
export const MAX_TICKET_DATA_BYTES = 256
/** The maximum size of the JSON that describes a game server. */
export const MAX_SERVER_BYTES = 2 * 1024

/** One entry of the MATCH_QUEUES file, with defaults applied. */
export interface Queue {
  readonly name: string
  readonly teams: number
  readonly teamSize: number
  /** The minimum number of players in a match after a ticket has waited for `widenMs`. */
  readonly minPlayers: number
  /** The largest allowed skill difference within a match. */
  readonly skill: WideningLimit
  readonly latencyMs: WideningLimit
  readonly widenMs: number
  readonly timeoutMs: number
  readonly ticketsBy: 'player' | 'operator'
  /** The allocator's URL, which can contain `{region}`. A queue without an allocator uses shared-state mode. */
  readonly allocator: string | undefined
  readonly allocatorTimeoutMs: number
  /** How long a match waits for one game server. */
  readonly allocationWaitMs: number
  /** How long a game server must be silent before a player's report replaces it. */
  readonly serverTimeoutMs: number
  /** The URL that receives the `match.ended` webhook. */
  readonly webhook: string | undefined
  readonly maxDurationMs: number
}

export type Queues = ReadonlyMap<string, Queue>
