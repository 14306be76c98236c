import { isRunningWithRules, type RulesMatch } from '../../../matches/match.ts'
import { failoverPauses, memberConnections } from '../../../matches/rules/failover-pauses.ts'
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
  readonly #notices = new WeakMap<MatchPresence, string | undefined>()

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
    const isTimerNear = Math.abs(clock.timerDelayMs(match)) <= NEAR_TIMER_MS

    for (const { server, endMs } of memberConnections(match))
      if (endMs === Infinity ? isTimerNear : nowMs - endMs < RECENT_SWITCH_MS) peers.check(server)
  }

  /** A pause can begin and end without a write. */
  #notifyIfChanged(presence: MatchPresence, match: RulesMatch): void {
    const { peers } = this.#deps
    const surges = peers.surges.filter(({ endMs }) => endMs > match.startedAtMs)
    // Clients resend their moves when a message reports no outage, which must wait until the surge is over.
    const { isSurging } = peers
    const pauses = [...failoverPauses(match, peers), ...surges]
    const notice = pauses.length > 0 ? JSON.stringify([pauses, isSurging]) : undefined
    if (notice === this.#notices.get(presence)) return

    this.#notices.set(presence, notice)
    for (const player of presence.followers) {
      // The poll that fires the timer may now be due earlier.
      player.update(player.state)
      player.feeds.pushClock(match, isSurging)
    }
  }
}
