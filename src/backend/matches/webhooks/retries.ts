import { fnv1a } from '../../../base/rng.ts'
import type { DeliveryOutcome } from '../ports.ts'

/** The timeout is short, because shutdown waits for the deliveries in flight. */
export const DELIVERY_TIMEOUT_MS = 5_000
const FIRST_RETRY_MS = 10_000
const RETRY_FACTOR = 1.5
const MAX_RETRY_INTERVAL_MS = 900_000
/** An event is in the future after the time has been set back, so its age cannot decide the interval. */
const UNKNOWN_AGE_RETRY_MS = 45_000
const OVERDUE_AFTER_MS = 300_000
export const GIVE_UP_AFTER_MS = 24 * 3_600_000

/**
 * Returns the first time after `nowMs` on the match's retry schedule. The schedule is fixed, so that the retries that
 * start from a match's different reminders merge. Its jitter comes from the match ID.
 */
export function nextRetryMs(matchId: string, eventAtMs: number, nowMs: number): number {
  if (eventAtMs > nowMs) return nowMs + ((eventAtMs - nowMs) % UNKNOWN_AGE_RETRY_MS)

  let delayMs = FIRST_RETRY_MS * (1 + (fnv1a(matchId) % 1_000) / 1_000)
  while (eventAtMs + delayMs <= nowMs)
    delayMs += Math.min(MAX_RETRY_INTERVAL_MS, delayMs * (RETRY_FACTOR - 1))
  return eventAtMs + delayMs
}

/** Classifies a failed delivery by the age of its event. */
export function failureOutcome(ageMs: number): DeliveryOutcome {
  if (ageMs >= GIVE_UP_AFTER_MS) return 'dropped'
  return ageMs < OVERDUE_AFTER_MS ? 'failed' : 'overdue'
}
