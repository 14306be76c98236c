import type { RulesModule } from './rules/rules-runner.ts'

export const MAX_MATCH_PLAYERS = 100
/** The maximum size of a result, and by default of a state or a view. Sizes are measured as compact JSON in UTF-8. */
export const MAX_STATE_BYTES = 16 * 1024
/** The largest state that `max_state_kib` can allow. */
export const MAX_RULES_STATE_BYTES = 128 * 1024
/**
 * The largest view that `max_state_kib` can allow.
 * It is lower, because a player downloads a whole view after every move.
 */
export const MAX_VIEW_BYTES = 64 * 1024
/** A move is small, because even an illegal move is parsed three times. */
export const MAX_MOVE_BYTES = 2 * 1024
export const MOVES_PER_SECOND = 5
/** The maximum size of the JSON that describes a game server. */
export const MAX_SERVER_BYTES = 2 * 1024
export const MAX_PROFILE_BYTES = 256
export const MAX_SETTINGS_BYTES = 1024

/** The part of a queue's configuration that applies to its matches. */
export interface MatchConfig {
  readonly name: string
  readonly teams: number
  readonly teamSize: number
  /** The minimum number of players with which a match can start. */
  readonly minPlayers: number
  /** A queue with neither rules nor an allocator uses shared-state mode. */
  readonly rules: RulesModule | undefined
  /**
   * Replaces `MAX_STATE_BYTES` for the rules' states and views. A running match can have a higher limit than its queue.
   */
  readonly maxStateBytes?: number | undefined
  /** True if the queue's matches can last for weeks. It then has rules. */
  readonly isAsync?: true | undefined
  /** True if the queue's public matches start with backfill on. */
  readonly backfill: boolean
  /** True if the matcher can also fill private matches. */
  readonly backfillsPrivate: boolean
  /** True if the matcher can return a player to a match that they left. */
  readonly allowsRejoin?: true | undefined
  /** The allocator's URL, which can contain `{region}`. */
  readonly allocator: string | undefined
  readonly allocatorTimeoutMs: number
  /** How long a match waits for one game server. */
  readonly allocationWaitMs: number
  /** How long a game server must be silent before a player's report replaces it. */
  readonly serverTimeoutMs: number
  /** The URL that receives the `match.ended` and `match.turn` webhooks. */
  readonly webhook: string | undefined
  readonly maxDurationMs: number
  /** How long a member can be disconnected before being away. The rules get `away` and `back` only if this is set. */
  readonly awayMs: number | undefined
}

/** The keys are the names of the queues. */
export type MatchConfigs = ReadonlyMap<string, MatchConfig>

/** Returns 0 if there are no queues. */
export function largestStateBytes(queues: MatchConfigs): number {
  const limits = [...queues.values()].map(({ maxStateBytes = MAX_STATE_BYTES }) => maxStateBytes)
  return Math.max(0, ...limits)
}
