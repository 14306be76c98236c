// Ann's move reaches an overloaded server at 2 s, and waits there until 12 s: for the load shedder, for a transfer
// window and for the store limit. The rules get its arrival time, so the wait costs Ann nothing. But they also start
// Bob's turn of 15 seconds at 2 s, and he cannot see her move before it is stored. He would have only 5 seconds left.
//
// The match's clock therefore stands still from the event that starts a turn until its write is sent. Rules need not
// say whose turn it is, so any event that sets a new timer counts as starting one.
import type { Runtime } from '../../../base/runtime-port.ts'
import { isRunningWithRules, type Match } from '../match.ts'
import type { MatchClock } from '../rules/match-clock.ts'
import type { QueuedRequest } from './queued-request.ts'

/** A shorter wait is ordinary latency, and stops no clock. */
const MIN_WAIT_MS = 1_000

/**
 * Returns true if an event has set a new timer in a live match. A change of `turn` counts too, because an earlier
 * deadline, such as an absent player's forfeit, can keep the timer the same while the next player's clock starts.
 *
 * A player must not be able to buy time with events that are always possible. Chat changes neither, and `away` and
 * `back` never count.
 */
export function startsTurn(before: Match, after: Match): boolean {
  if (!isRunningWithRules(before) || !isRunningWithRules(after) || after.isAsync) return false
  if (after.timerAtMs === undefined || after.presenceEventCount !== before.presenceEventCount) return false

  return after.timerAtMs !== before.timerAtMs || JSON.stringify(after.turn) !== JSON.stringify(before.turn)
}

/** Stops the clock until now, if the request that started a turn has had to wait for long because of load. */
export function pauseWhileWaiting(
  { clock, runtime }: { readonly clock: Pick<MatchClock, 'pause'>; readonly runtime: Runtime },
  match: Match,
  starter: QueuedRequest | undefined,
): Match {
  if (!starter || starter.overloadWaitMs < MIN_WAIT_MS || !isRunningWithRules(match)) return match

  const waitedMs = Math.floor(runtime.monotonicNowMs() - starter.queuedAtMs)
  // The cluster's time can jump during the wait, and such a jump has its own pause.
  return clock.pause(match, Math.min(starter.arrivedAtMs + waitedMs, runtime.wallNowMs()))
}
