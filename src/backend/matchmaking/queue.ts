import type { MatchConfig } from '../matches/match-config.ts'

/** A limit that grows linearly from `from` to `to` while a ticket waits. */
export type WideningLimit = readonly [from: number, to: number]

export const MAX_SKILL = 1_000_000
export const MAX_TICKET_DATA_BYTES = 256
/** One entry of the MATCH_QUEUES file, with defaults applied. */
export interface Queue extends MatchConfig {
  /** See `queueDigest`. */
  readonly digest: string
  /** The largest allowed skill difference within a match. */
  readonly skill: WideningLimit
  readonly latencyMs: WideningLimit
  /** After a ticket has waited this long, the limits are at their widest, and `minPlayers` is enough. */
  readonly widenMs: number
  readonly timeoutMs: number
  readonly ticketsBy: 'player' | 'operator'
  readonly allowsLobbies: boolean
  readonly hasChat?: true | undefined
}

export type Queues = ReadonlyMap<string, Queue>

export const QUEUE_MODES = ['shared_state', 'rules', 'game_server'] as const

export function queueMode({ allocator, rules }: Queue): (typeof QUEUE_MODES)[number] {
  if (allocator !== undefined) return 'game_server'
  return rules ? 'rules' : 'shared_state'
}
