import type { Runtime } from '../../../base/runtime-port.ts'
import type { PeerMonitor } from '../../regions/outages/peer-monitor.ts'
import { expireMatch } from '../life-cycle.ts'
import { isRunningWithRules, type Match } from '../match.ts'
import { connectedMembers, hasPresence } from '../presence/presence.ts'
import type { RulesEngine } from '../rules/rules-engine.ts'
import { isTakeoverDue, type TakeoverDeps, takeOverIfDue } from '../tasks/task.ts'

/** A timer fires this long after its deadline, so that a last move from another site can land. */
export const TIMER_GRACE_MS = 400

export interface CatchUpDeps extends TakeoverDeps {
  readonly rules: Pick<RulesEngine, 'fireTimer' | 'isTimerDue'>
  readonly peers: TakeoverDeps['peers'] & Pick<PeerMonitor, 'isUnconfirmed'>
  readonly runtime: Runtime
}

/**
 * Commits the schedule's deadlines that were due at `atMs`: fires the timer, ends a match that has exceeded its maximum
 * duration, and takes over its task.
 */
export function catchUp(deps: CatchUpDeps, match: Match, atMs: number): Match {
  return takeOverIfDue(deps, expire(deps, deps.rules.fireTimer(match, atMs), atMs), atMs)
}

/** Returns true if `catchUp` has work to do. It does not run the rules. */
export function needsCatchUp(deps: CatchUpDeps, match: Match, atMs: number): boolean {
  return hasPassedDeadline(deps, match, atMs) || isTakeoverDue(deps, match, atMs)
}

/** Returns true if `catchUp` has work that could cut off a move. Taking over a task cannot. */
export function hasPassedDeadline(deps: CatchUpDeps, match: Match, atMs: number): boolean {
  return deps.rules.isTimerDue(match, atMs) || expire(deps, match, atMs) !== match
}

/**
 * Returns how much longer a due timer must wait.
 * Otherwise, a player could cut off an opponent's last move with any request.
 *
 * The timer also waits for a member's server that is slow, which may not have read the move yet, or may have crashed.
 * The length of that wait is unknown, so the caller must check again after the returned time.
 */
export function remainingGraceMs({ runId, clock, peers, runtime }: CatchUpDeps, match: Match): number {
  if (!isRunningWithRules(match)) return 0
  if (hasPresence(match) && connectedMembers(match).every(({ server }) => server === runId)) return 0

  const nowMs = runtime.wallNowMs()
  const overdueMs = nowMs - clock.timerDueAtMs(match, nowMs)
  if (overdueMs < 0) return 0
  if (overdueMs < TIMER_GRACE_MS) return TIMER_GRACE_MS - overdueMs
  return connectedMembers(match).some(({ server }) => peers.isUnconfirmed(server, overdueMs))
    ? TIMER_GRACE_MS
    : 0
}

/** A lobby or a match without rules cannot pause for a jump of the cluster's time, so it expires by the old time. */
function expire({ clock, runtime }: CatchUpDeps, match: Match, atMs: number): Match {
  if (!clock.ensureCurrent(match)) return match
  const delayMs = isRunningWithRules(match) ? 0 : runtime.clockUncertaintyMs()
  return expireMatch(clock.settleIfUrgent(match, atMs), atMs - delayMs)
}
