import type { Runtime } from '../../../../base/runtime-port.ts'
import type { MatchConfigs } from '../../../matches/match-config.ts'
import type { Match, Member } from '../../../matches/match.ts'
import {
  canRecordConnection,
  DEFAULT_AWAY_MS,
  hasPresence,
  type PresenceChange,
} from '../../../matches/presence/presence.ts'
import { currentMembers } from '../../../matches/roster.ts'
import type { PeerMonitor } from '../../../regions/outages/peer-monitor.ts'
import type { FollowedPlayer } from '../followed-player.ts'

/** A reload takes less time, and therefore causes no write. */
const DISCONNECTED_AFTER_MS = 3_000

export interface MatchPresenceDeps {
  readonly runId: string
  readonly queues: MatchConfigs
  readonly peers: Pick<PeerMonitor, 'isGone' | 'check' | 'failures' | 'surges' | 'isSurging'>
  readonly runtime: Runtime
}

/** Compares one match's row with this server's sockets, and decides what the row should say instead. */
export class MatchPresence {
  readonly #deps: MatchPresenceDeps
  readonly #players: ReadonlyMap<string, FollowedPlayer>
  /** How long each member has had no socket. A new connection in the row restarts the count. */
  readonly #absences = new Map<string, { readonly sinceMs: number; readonly ms: number }>()
  #match: Match

  constructor(deps: MatchPresenceDeps, players: ReadonlyMap<string, FollowedPlayer>, match: Match) {
    this.#deps = deps
    this.#players = players
    this.#match = match
  }

  /** The latest row that this server has seen. */
  get match(): Match {
    return this.#match
  }

  get followers(): FollowedPlayer[] {
    return currentMembers(this.#match).flatMap(({ userId }) => this.#follower(userId) ?? [])
  }

  /** True if this server may still have to mark a member as away. */
  get hasLocalMembers(): boolean {
    return currentMembers(this.#match).some(({ server, away }) => server === this.#deps.runId && !away)
  }

  get hasAbsences(): boolean {
    return this.#absences.size > 0
  }

  update(match: Match): void {
    if (match.version > this.#match.version) this.#match = match
  }

  /** Marks the players for whom the row names this server, so that they do not claim it again from a newer tab. */
  markRecordedSockets(): void {
    for (const { userId, server } of currentMembers(this.#match)) {
      const follower = server === this.#deps.runId ? this.#follower(userId) : undefined
      if (follower) follower.recordedMatchId = this.#match.matchId
    }
  }

  resetAbsence(userId: string): void {
    this.#absences.delete(userId)
  }

  /** Counts match time toward the members' absences. */
  advance(elapsedMs: number): void {
    for (const member of currentMembers(this.#match)) {
      const { userId } = member
      if (!this.#isAbsent(member)) this.resetAbsence(userId)
      // The count stops until `disconnected` is written, so that another tab's server has time to respond to it.
      else if (!this.#absenceChange(member))
        this.#absences.set(userId, {
          sinceMs: connectedSinceMs(member),
          ms: this.#absentMs(member) + elapsedMs,
        })
    }
  }

  pendingChanges(match: Match): PresenceChange[] {
    if (!hasPresence(match)) return []
    return currentMembers(match).flatMap(
      (member) =>
        (this.#isAbsent(member) ? this.#absenceChange(member) : this.#connectionChange(member)) ?? [],
    )
  }

  #connectionChange(member: Member): PresenceChange | undefined {
    const { runId, peers, runtime } = this.#deps
    const { userId, server, isDisconnected } = member
    const follower = this.#follower(userId)
    if (!follower) return undefined

    // A socket replaces a working server only once. Otherwise, two tabs would take turns forever.
    const isNewSocket = server !== runId && follower.recordedMatchId !== this.#match.matchId
    const isVacant = server === undefined || isDisconnected || peers.isGone(server)
    if (!isNewSocket && !isVacant) return undefined

    const isReady = canRecordConnection(member, runtime.wallNowMs()) && follower.feeds.confirmAlive()
    return isReady ? { type: 'connected', userId, server: runId } : undefined
  }

  #absenceChange(member: Member): PresenceChange | undefined {
    const { runId, queues } = this.#deps
    const { userId, server, isDisconnected } = member
    const absentMs = this.#absentMs(member)

    if (absentMs > (queues.get(this.#match.queue)?.awayMs ?? DEFAULT_AWAY_MS)) return { type: 'away', userId }
    if (absentMs > DISCONNECTED_AFTER_MS && server === runId && !isDisconnected)
      return { type: 'disconnected', userId }
    return undefined
  }

  /** Returns true if the member has no socket, and this server is the one to record that. */
  #isAbsent(member: Member): boolean {
    const { runId, peers } = this.#deps
    const { server, away } = member
    if (server === undefined || away || this.#hasSocket(member)) return false
    return server === runId || peers.isGone(server)
  }

  /** A socket counts even before its ticket has been read, but not once the player has a later ticket. */
  #hasSocket({ userId, ticketVersion }: Member): boolean {
    const player = this.#players.get(userId)
    return player !== undefined && player.feeds.size > 0 && player.position[0] <= ticketVersion
  }

  #absentMs(member: Member): number {
    const absence = this.#absences.get(member.userId)
    return absence?.sinceMs === connectedSinceMs(member) ? absence.ms : 0
  }

  #follower(userId: string): FollowedPlayer | undefined {
    const player = this.#players.get(userId)
    return player?.playing?.match.matchId === this.#match.matchId ? player : undefined
  }
}

function connectedSinceMs({ connectedAtMs, joinedAtMs }: Member): number {
  return connectedAtMs ?? joinedAtMs
}
