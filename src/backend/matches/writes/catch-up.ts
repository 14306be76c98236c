import type { Runtime } from '../../../base/runtime-port.ts'
import { expireMatch } from '../life-cycle.ts'
import { isRunningWithRules, type Match } from '../match.ts'
import { connectedMembers } from '../presence/presence.ts'
import type { MatchClock } from '../rules/match-clock.ts'
import type { RulesEngine } from '../rules/rules-engine.ts'

/** A timer fires this long after its deadline, so that a last move from another site can land. */
export const TIMER_GRACE_MS = 400

export interface CatchUpDeps {
  readonly runId: string
  readonly rules: Pick<RulesEngine, 'fireTimer' | 'isTimerDue'>
  readonly clock: MatchClock
  readonly runtime: Runtime
}

/** Fires the match's timer if it was due at `atMs`, and ends the match if it had exceeded its maximum duration. */
export function catchUp(deps: CatchUpDeps, match: Match, atMs: number): Match {
  return expire(deps, deps.rules.fireTimer(match, atMs), atMs)
}

/** Returns true if `catchUp` has work to do. It does not run the rules. */
export function needsCatchUp(deps: CatchUpDeps, match: Match, atMs: number): boolean {
  return deps.rules.isTimerDue(match, atMs) || expire(deps, match, atMs) !== match
}

/** Returns how much longer a due timer must wait. Otherwise, a player could cut off an opponent's last move with any request. */
export function remainingGraceMs({ runId, clock }: CatchUpDeps, match: Match): number {
  if (!isRunningWithRules(match)) return 0
  if (!match.isAsync && connectedMembers(match).every(({ server }) => server === runId)) return 0

  const delayMs = clock.timerDelayMs(match)
  return delayMs > 0 ? 0 : Math.max(0, delayMs + TIMER_GRACE_MS)
}

/** Only the expiry allows for the clock's uncertainty. If timers did, a clock jump would stall them for minutes. */
function expire({ clock, runtime }: CatchUpDeps, match: Match, atMs: number): Match {
  if (!clock.ensureCurrent(match)) return match
  return expireMatch(clock.settleIfUrgent(match, atMs), atMs - runtime.clockUncertaintyMs())
}
