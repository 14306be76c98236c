import { fnv1a } from '../../../base/rng.ts'
import { type EndedMatch, isActive, type Match } from '../match.ts'
import type { Reminder } from '../reminders/reminders.ts'

/** Leaves time for the write that ends the match, and for the delivery that follows it. */
const AFTER_END_MS = 5_000
const FIRST_RETRY_MS = 10_000
const RETRY_FACTOR = 1.5
const MAX_RETRY_INTERVAL_MS = 900_000

/** The topic of a queue's results is the queue's name. */
export function resultReminder({ queue, matchId }: Match, dueAtMs: number): Reminder {
  return { topic: queue, matchId, dueAtMs }
}

/** Returns the time of the reminder that must be stored before `next` is written, if any. */
export function reminderBefore(previous: Match | undefined, next: Match): number | undefined {
  if (next.webhook !== 'pending' || previous?.status === 'ended') return undefined
  // A pause only makes the reminder early, and its check then renews it.
  const hasReminder = previous?.webhook === 'pending' && previous.expiresAtMs <= next.expiresAtMs
  if (isActive(next)) return hasReminder ? undefined : next.expiresAtMs
  const hasEndedEarly = next.status === 'ended' && next.endedAtMs < next.expiresAtMs
  return hasEndedEarly ? next.endedAtMs + AFTER_END_MS : undefined
}

/**
 * Returns the first time after `nowMs` on the match's retry schedule. The schedule is fixed, so that the retries that
 * start from a match's different reminders merge. Its jitter comes from the match ID.
 */
export function nextRetryMs({ matchId, endedAtMs }: EndedMatch, nowMs: number): number {
  let delayMs = FIRST_RETRY_MS * (1 + (fnv1a(matchId) % 1_000) / 1_000)
  while (endedAtMs + delayMs <= nowMs)
    delayMs += Math.min(MAX_RETRY_INTERVAL_MS, delayMs * (RETRY_FACTOR - 1))
  return endedAtMs + delayMs
}
