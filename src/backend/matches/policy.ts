import type { Priority } from '../../base/runtime-port.ts'
import { ASYNC_MATCH_TTL_MS, LONG_TTL_MS, MAX_IDLE_MS } from './async/async-match.ts'
import { MOVES_PER_SECOND } from './match-config.ts'

/** The values in which live and asynchronous matches differ. */
export interface MatchPolicy {
  /**
   * How long a lobby or a rematch offer lasts. This also limits how long offers can extend an ended match's retention.
   */
  readonly lobbyMs: number
  /** How long the matcher can look for players of similar skill, before a ticket joins its pool's waiting lobby. */
  readonly waitingLobbyAfterMs: number
  /**
   * When a seat counts toward the limit on how often a player is matched. With `join`, a visit to a lobby counts too.
   */
  readonly seatCountsAt: 'start' | 'join'
  /**
   * Each change of a rematch offer is broadcast once per player, which grows quadratically.
   * Beyond this total, players rely on their polls.
   */
  readonly maxRematchBroadcasts: number
  /** If set, a match expires this long after a player's last event, instead of after its queue's maximum duration. */
  readonly maxIdleMs?: number
  /** The shortest time between the polls that cover a lost message. */
  readonly minPollMs: number
  /** Limits the writes of a timer that keeps rescheduling itself. */
  readonly minTimerDelayMs: number
  /** While a timer fails: the time that an operator has to roll back, and the longest delay between retries. */
  readonly timerFailure: { readonly maxMs: number; readonly maxRetryMs: number }
  /**
   * How many tasks a server runs at once. A low limit is per queue, so that one queue's hanging hook stalls no other.
   */
  readonly tasks: { readonly max: number; readonly per: 'server' | 'queue' }
  /** Replaces the default TTLs of the tables. A reminder lasts as long after its due time as a row after its write. */
  readonly ttlMs?: { readonly row: number; readonly log: number; readonly handledWebhookReminder: number }
  /** What follows the queue's name in the topics of its reminders. Stored keys depend on it. */
  readonly topicSuffixes: { readonly deadlines: string; readonly webhooks: string }
  readonly webhookPriority: Priority
}

export const LIVE_POLICY: MatchPolicy = {
  lobbyMs: 30 * 60_000,
  waitingLobbyAfterMs: Infinity,
  seatCountsAt: 'start',
  maxRematchBroadcasts: 400,
  minPollMs: 2_000,
  minTimerDelayMs: 1_000 / MOVES_PER_SECOND,
  timerFailure: { maxMs: 15 * 60_000, maxRetryMs: 40_000 },
  tasks: { max: 100, per: 'server' },
  topicSuffixes: { deadlines: ' timers', webhooks: '' },
  webhookPriority: 'normal',
}

/** One player can have 50 asynchronous matches, so each gets a smaller share of the server and the store. */
export const ASYNC_POLICY: MatchPolicy = {
  lobbyMs: 14 * 24 * 3_600_000,
  waitingLobbyAfterMs: 3_000,
  seatCountsAt: 'join',
  // Every write already reaches the match's watchers.
  maxRematchBroadcasts: 0,
  maxIdleMs: MAX_IDLE_MS,
  minPollMs: 30_000,
  minTimerDelayMs: 10_000,
  timerFailure: { maxMs: Infinity, maxRetryMs: 40 * 60_000 },
  tasks: { max: 10, per: 'queue' },
  // Almost every move stores a reminder, so a handled one stays only as long as a sweep may return to it
  // after a clock jump.
  ttlMs: { row: ASYNC_MATCH_TTL_MS, log: LONG_TTL_MS, handledWebhookReminder: 3_600_000 },
  topicSuffixes: { deadlines: ' deadlines', webhooks: ' notifications' },
  webhookPriority: 'low',
}

/** Takes a match or a queue. */
export function policyOf({ isAsync }: { readonly isAsync?: true | undefined }): MatchPolicy {
  return isAsync ? ASYNC_POLICY : LIVE_POLICY
}
