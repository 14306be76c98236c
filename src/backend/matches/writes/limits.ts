import { between } from '../../../base/rng.ts'
import type { Deadline, Runtime } from '../../../base/runtime-port.ts'
import { MatchLimitError } from '../errors.ts'
import { TIMER_GRACE_MS } from './catch-up.ts'

/**
 * The longest time for which an operation keeps the next one waiting. A lost statement would otherwise block its row
 * long after the store has recovered. Overlapping is safe, because every write is conditional.
 */
export const MAX_LOCK_MS = 2_000
const OVERLOAD_RETRY_MS = { min: 250, max: 1_000 }
const BACKOFF_STEP_MS = 20
/** A longer wait could let another server's timer overtake a move that was in time. */
const MAX_BACKOFF_MS = 0.75 * TIMER_GRACE_MS
/** The clients send one change at a time, so they never reach this limit. */
export const MAX_QUEUED_PER_PLAYER = 5
/** Operators, game servers and background work share this limit. */
export const MAX_QUEUED_BY_OTHERS = 1_000

export interface Queued {
  /** The player on whose behalf the operation runs. */
  readonly userId?: string | undefined
}

/** Each player has a separate limit, so that no player can crowd out another. */
export function checkQueueLimit(queue: Iterable<Queued>, { userId }: Queued): void {
  const { length } = [...queue].filter((other) => other.userId === userId)
  if (length >= (userId === undefined ? MAX_QUEUED_BY_OTHERS : MAX_QUEUED_PER_PLAYER)) throw tooManyQueued()
}

export function tooManyQueued(): MatchLimitError {
  return new MatchLimitError(
    'pending_changes',
    'Too many requests for this ticket or match are pending. Send one at a time.',
  )
}

/** Waits before a move or a timer tries an overloaded store or overloaded rules again. */
export function waitOutOverload(runtime: Runtime, deadline: Deadline): Promise<void> {
  const delayMs = between(runtime.random('matches'), OVERLOAD_RETRY_MS.min, OVERLOAD_RETRY_MS.max)
  deadline.queuedMs += delayMs
  return runtime.sleep(delayMs)
}

/** The first retry is immediate. */
export async function backOff(runtime: Runtime, conflicts: number): Promise<void> {
  const maxMs = Math.min(conflicts * BACKOFF_STEP_MS, MAX_BACKOFF_MS)
  if (conflicts > 1) await runtime.sleep(between(runtime.random('matches'), 0, maxMs))
}
