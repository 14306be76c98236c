import { isRunningWithRules, type RulesMatch } from '../../../matches/match.ts'
import { failoverPauses } from '../../../matches/rules/failover-pauses.ts'
import type { MatchClock } from '../../../matches/rules/match-clock.ts'
import type { MatchPresence, MatchPresenceDeps } from './match-presence.ts'

/** Long enough for a ping to time out before the timer fires. */
const NEAR_TIMER_MS = 3_000
/** After this long, the leases show whether a member has switched servers because of a failure. */
const RECENT_SWITCH_MS = 6_000

export interface FailoverWatchDeps extends Pick<MatchPresenceDeps, 'peers' | 'runtime'> {
  readonly clock: MatchClock
}

/** Checks a match's other servers when a failure is likely or would cost a turn, and notifies the players of a pause. */
export class FailoverWatch {
  readonly #deps: FailoverWatchDeps
  readonly #lastSentPauses = new WeakMap<MatchPresence, string | undefined>()

  constructor(deps: FailoverWatchDeps) {
    this.#deps = deps
  }

  tick(presence: MatchPresence): void {
    const { match } = presence
    if (!isRunningWithRules(match)) return

    this.#checkServers(match)
    this.#notifyIfChanged(presence, match)
  }

  #checkServers(match: RulesMatch): void {
    const { clock, peers, runtime } = this.#deps
    const nowMs = runtime.wallNowMs()
    // A pause only postpones the timer, so most matches need no reading of the clock.
    const earliestTimerMs = (match.timerAtMs ?? Infinity) + match.clock.pausedMs
    const isTimerNear =
      earliestTimerMs - nowMs <= NEAR_TIMER_MS && Math.abs(clock.timerDelayMs(match)) <= NEAR_TIMER_MS

    for (const {
      server,
      previousConnection,
      connectedAtMs = 0,
      isDisconnected,
      departure,
    } of match.members) {
      if (server === undefined || isDisconnected || departure) continue
      if (isTimerNear) peers.check(server)
      if (previousConnection && nowMs - connectedAtMs < RECENT_SWITCH_MS)
        peers.check(previousConnection.server)
    }
  }

  /** A pause can begin and end without a write. */
  #notifyIfChanged(presence: MatchPresence, match: RulesMatch): void {
    const { peers } = this.#deps
    const surges = peers.surges.filter(({ endMs }) => endMs > match.startedAtMs)
    const { isSurging } = peers
    const pauses = [...failoverPauses(match, peers), ...surges]
    const notice = pauses.length > 0 ? JSON.stringify([pauses, isSurging]) : undefined
    if (notice === this.#lastSentPauses.get(presence)) return

    this.#lastSentPauses.set(presence, notice)
    for (const player of presence.followers) {
      // The poll that fires the timer may now be due earlier.
      player.update(player.state)
      if (isSurging) player.feeds.pushBusy()
      // A surge counts as an outage, because the end of an outage makes clients resend their moves.
      player.feeds.pushClock(match, isSurging)
    }
  }
}
