import { isRunningWithRules, type Match } from '../../../matches/match.ts'
import { hasPresence } from '../../../matches/presence/presence.ts'
import { isPlaying } from '../../../matchmaking/ticket.ts'
import type { OutageMonitor } from '../../../regions/outages/outage-monitor.ts'
import { GRACE_MS } from '../../../regions/outages/outages.ts'
import type { FollowedPlayer } from '../followed-player.ts'
import { FailoverWatch, type FailoverWatchDeps } from './failover-watch.ts'
import { MatchPresence, type MatchPresenceDeps } from './match-presence.ts'
import { PresenceWriter, type PresenceWriterDeps } from './presence-writer.ts'
import { UnattendedTickets, type UnattendedTicketsDeps } from './unattended-tickets.ts'

/** A match without players on this server is dropped after this many failed writes in a row, which take about 10 minutes. */
const MAX_FAILURES = 50

export interface PresenceTrackerDeps
  extends MatchPresenceDeps, PresenceWriterDeps, FailoverWatchDeps, UnattendedTicketsDeps {
  readonly tasks: PresenceWriterDeps['tasks']
  readonly outageMonitor: Pick<OutageMonitor, 'isInOutage' | 'outages'>
}

/** Keeps presence up to date in the matches of this server's players, including players who have just disconnected. */
export class PresenceTracker {
  readonly #deps: PresenceTrackerDeps
  readonly #players: ReadonlyMap<string, FollowedPlayer>
  readonly #matches = new Map<string, MatchPresence>()
  readonly #writer: PresenceWriter
  readonly #failoverWatch: FailoverWatch
  readonly #unattended: UnattendedTickets

  constructor(deps: PresenceTrackerDeps, players: ReadonlyMap<string, FollowedPlayer>) {
    this.#deps = deps
    this.#players = players
    this.#writer = new PresenceWriter(deps)
    this.#failoverWatch = new FailoverWatch(deps)
    this.#unattended = new UnattendedTickets(deps, (match) => this.#track(match))
  }

  matches(): Match[] {
    return [...this.#matches.values()].map(({ match }) => match)
  }

  matchChanged(match: Match): void {
    this.#matches.get(match.matchId)?.update(match)
  }

  /** Even a socket that opened and closed between two ticks interrupts an absence. */
  socketClosed({ userId, playing }: FollowedPlayer): void {
    if (playing) this.#matches.get(playing.match.matchId)?.resetAbsence(userId)
  }

  unfollowed({ state }: FollowedPlayer): void {
    if (!state) return
    if (isPlaying(state)) this.#track(state.match)
    else this.#unattended.add(state)
  }

  /** Absences are counted in ticks, so that neither a freeze nor a jump of the clock makes anyone away. */
  tick(intervalMs: number): void {
    for (const { state } of this.#players.values()) {
      if (state && isPlaying(state)) this.#track(state.match)
      else if (state?.match) this.matchChanged(state.match)
    }
    if (this.#deps.outageMonitor.isInOutage) return

    this.#unattended.tick()
    for (const presence of this.#matches.values()) {
      if (this.#isNeeded(presence)) this.#advance(presence, intervalMs)
      else this.#drop(presence)
    }
  }

  #track(match: Match): void {
    if (this.#matches.has(match.matchId)) this.matchChanged(match)
    else if (hasPresence(match))
      this.#matches.set(match.matchId, new MatchPresence(this.#deps, this.#players, match))
  }

  #isNeeded(presence: MatchPresence): boolean {
    if (!hasPresence(presence.match)) return false

    const hasWork = presence.hasLocalMembers || this.#writer.isUnconfirmed(presence)
    return (hasWork && this.#writer.failures(presence) < MAX_FAILURES) || presence.followers.length > 0
  }

  #advance(presence: MatchPresence, intervalMs: number): void {
    presence.markRecordedSockets()
    presence.advance(presence.hasAbsences && this.#isPaused(presence.match) ? 0 : intervalMs)
    this.#failoverWatch.tick(presence)
    this.#writer.writeIfDue(presence)
  }

  #drop(presence: MatchPresence): void {
    this.#matches.delete(presence.match.matchId)
    this.#writer.cancel(presence)
  }

  #isPaused(match: Match): boolean {
    const { clock, outageMonitor, peers, runtime } = this.#deps
    if (isRunningWithRules(match)) return clock.read(match).resumesInMs > 0

    // Other matches have no clock, but their players also need time to reconnect after an outage or a surge.
    const recoveredAtMs = Math.max(...[...outageMonitor.outages, ...peers.surges].map(({ endMs }) => endMs))
    const isAffected = match.members.some(({ joinedAtMs }) => joinedAtMs < recoveredAtMs)
    return isAffected && Math.abs(runtime.wallNowMs() - recoveredAtMs) < GRACE_MS
  }
}
