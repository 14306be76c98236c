import type { Rules } from './rules/rules.ts'

/** A limit that grows linearly from `from` to `to` while a ticket waits. */
export type WideningLimit = readonly [from: number, to: number]

export const MAX_MATCH_PLAYERS = 100
export const MAX_SKILL = 1_000_000
export const MAX_TICKET_DATA_BYTES = 256
/** The maximum size of a match's state or result, measured as compact JSON in UTF-8. */
export const MAX_STATE_BYTES = 16 * 1024
/** A move is small, because even an illegal move is parsed three times. */
export const MAX_MOVE_BYTES = 2 * 1024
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
  readonly allowsLobbies: boolean
  /** True if the queue's public matches start with backfill on. */
  readonly backfill: boolean
  /** `digest` is a hash of the module's file. A queue with neither rules nor an allocator uses shared-state mode. */
  readonly rules: (Rules & { readonly digest: string }) | undefined
  /** The allocator's URL, which can contain `{region}`. */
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

export const QUEUE_MODES = ['shared_state', 'rules', 'game_server'] as const

export function queueMode({ allocator, rules }: Queue): (typeof QUEUE_MODES)[number] {
  if (allocator !== undefined) return 'game_server'
  return rules ? 'rules' : 'shared_state'
}
