// A timer that fails shows that the rules are broken, so the players probably could not move either.
// Unlike a failed move, a player cannot cause it at will. The match is paused until the rules work again.
// See docs/decisions/0017-match-clock.md.
import { fnv1a } from '../../../base/rng.ts'
import { closeMatch } from '../life-cycle.ts'
import type { Match, RulesMatch, TimerFailure } from '../match.ts'
import { policyOf } from '../policy.ts'

const FIRST_RETRY_MS = 10_000

/**
 * Pauses the match, or schedules the next retry if it is already paused.
 * The retry is in the row, so that the servers share it.
 * The match's clock must be as it was stored, because match time stops there. `eventAtMs` is the current match time.
 */
export function failTimer(match: RulesMatch, eventAtMs: number, nowMs: number): Match {
  const failure = match.timerFailure ?? { sinceMs: nowMs, eventAtMs }
  const elapsedMs = nowMs - failure.sinceMs
  // Only an attempt that fails after the limit ends the match, so a rollback just before the limit is in time.
  if (elapsedMs >= policyOf(match).timerFailure.maxMs) return closeMatch(match, 'rules_failed', nowMs)

  return { ...match, timerFailure: { ...failure, retryAtMs: nowMs + retryDelayMs(match, elapsedMs) } }
}

/**
 * Returns the match as the failed event saw it.
 * A retry gets the same input, so that it tests the rules and not the time.
 */
export function matchAtFailure(match: RulesMatch, { eventAtMs }: TimerFailure): RulesMatch {
  // A `leave` during the pause may have postponed the timer, and the rules must never get that event early.
  const settledAtMs = Math.max(eventAtMs, match.timerAtMs ?? eventAtMs)
  return { ...match, timerAtMs: undefined, clock: { ...match.clock, pausedMs: 0, settledAtMs } }
}

/**
 * The jitter comes from the match ID, because a change must have the same outcome when it is repeated after a conflict.
 */
function retryDelayMs(match: RulesMatch, elapsedMs: number): number {
  const delayMs = Math.min(Math.max(elapsedMs, FIRST_RETRY_MS), policyOf(match).timerFailure.maxRetryMs)
  return Math.round(delayMs * (1 + (fnv1a(match.matchId) % 500) / 1_000))
}
