import { errorMessage, OperatingError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import {
  type Deadline,
  type Priority,
  runGuarded,
  type Runtime,
  withDeadline,
} from '../../../base/runtime-port.ts'
import type { Match } from '../../matches/match.ts'
import type { MatchReadLevel } from '../../matches/ports.ts'
import { currentMembers } from '../../matches/roster.ts'
import type { TicketService } from '../../matchmaking/ticket-service.ts'
import { positionOf, isPlaying, type TicketState } from '../../matchmaking/ticket.ts'
import type { FollowedPlayer } from './followed-player.ts'
import { isBefore } from '../../matches/routing/ticket-position.ts'

const CALL_TIMEOUT_MS = 5_000

export interface TicketPollerDeps {
  readonly tickets: Pick<TicketService, 'read' | 'readMatch' | 'recover'>
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Reads the tickets of followed players, and lets `TicketService` finish the work that another server abandoned. While a
 * match runs, a poll reads only the match's row, and serves all of the match's players on this server.
 */
export class TicketPoller {
  /** The time from which other servers send their change events to this server. */
  #notifiedFromMs = 0
  readonly #deps: TicketPollerDeps
  readonly #players: ReadonlyMap<string, FollowedPlayer>
  readonly #stopped: AbortSignal
  readonly #inFlight = new Set<FollowedPlayer>()

  constructor(deps: TicketPollerDeps, players: ReadonlyMap<string, FollowedPlayer>, stopped: AbortSignal) {
    this.#deps = deps
    this.#players = players
    this.#stopped = stopped
  }

  expectChangeEventsFrom(atMs: number): void {
    this.#notifiedFromMs = atMs
  }

  /** Starts a poll, unless one is in flight for the player. */
  request(userId: string): void {
    const player = this.#players.get(userId)
    if (!player || this.#inFlight.has(player) || this.#stopped.aborted) return
    runGuarded(this.#deps.runtime, () => this.#poll(player))
  }

  async #poll(player: FollowedPlayer): Promise<void> {
    const { runtime, log } = this.#deps
    const others = this.#othersInMatch(player)
    const polled = [player, ...others]

    for (const one of polled) this.#inFlight.add(one)
    try {
      await withDeadline(runtime, CALL_TIMEOUT_MS, async (deadline) => {
        deadline.priority = pollPriority(player)
        const state = await this.#refresh(player, others, deadline)
        if (state) await this.#recover(player, state, deadline)
      })
    } catch (error) {
      const delayMs = player.schedule.backOff(player.hasOpenTicket || player.isResuming)
      for (const { schedule } of polled) schedule.pollIn(delayMs)
      if (!(error instanceof OperatingError)) throw error
      log.debug('failed to poll a ticket', { error: errorMessage(error) })
    } finally {
      for (const one of polled) this.#inFlight.delete(one)
    }

    for (const { userId, notified } of polled) if (notified) this.request(userId)
  }

  /** Returns the player's new state, or undefined if there is no ticket or the read was discarded. */
  async #refresh(
    player: FollowedPlayer,
    others: readonly FollowedPlayer[],
    deadline: Deadline,
  ): Promise<TicketState | undefined> {
    const { schedule, state: previous } = player
    const startedAtMs = this.#deps.runtime.monotonicNowMs()
    const state = await this.#read(player, deadline)
    schedule.resetBackoff()

    if (state?.match) this.#shareMatch(state.match, player, others)
    if (!this.#isFollowed(player)) return undefined
    // Discard the result if an HTTP request delivered a newer state during the read.
    if (player.state !== previous && isBefore(positionOf(state), player.position)) return undefined

    // While peers may not be sending change events yet, keep the scheduled poll.
    if (schedule.isDue(startedAtMs) || startedAtMs >= this.#notifiedFromMs) schedule.postpone(startedAtMs)
    player.update(state)
    return state
  }

  /** Reads from the local replicas, unless a serial read is due or those replicas are known to be stale. */
  async #read(player: FollowedPlayer, deadline: Deadline): Promise<TicketState | undefined> {
    const { tickets, runtime } = this.#deps
    const { userId, schedule, playing, position, notified = position } = player
    const read = async (level: MatchReadLevel) => {
      const match = playing && (await tickets.readMatch(playing.match.matchId, level, deadline))
      return match ? { ...playing, match } : tickets.read(userId, level, deadline)
    }
    player.notified = undefined

    const nowMs = runtime.monotonicNowMs()
    // A serial read of the match would wait for the store's limit a second time, and could be shed halfway.
    if (player.isResuming) {
      const state = await read('local')
      if (state && isPlaying(state) && !isBefore(positionOf(state), notified)) return state
    } else if (!schedule.needsSerialRead(nowMs)) {
      const state = await read('local')
      const isStale = [position, notified].some((known) => isBefore(positionOf(state), known))
      if (!isStale) return state
      schedule.requireSerialRead()
    }

    const state = await read('serial')
    schedule.recordSerialRead(nowMs)
    return state
  }

  async #recover(
    { progress, schedule }: FollowedPlayer,
    state: TicketState,
    deadline: Deadline,
  ): Promise<void> {
    const { tickets, runtime } = this.#deps
    const unchangedMs = progress.unchangedMs(runtime.monotonicNowMs())
    const hasRecovered = await tickets.recover(state, unchangedMs, deadline)
    if (!hasRecovered) return

    schedule.pollIn(0)
    schedule.requireSerialRead()
  }

  /** Returns the other players on this server who can share a read of the player's match. */
  #othersInMatch(player: FollowedPlayer): FollowedPlayer[] {
    const match = player.playing?.match
    if (!match) return []

    return currentMembers(match)
      .flatMap(({ userId }) => this.#players.get(userId) ?? [])
      .filter((other) => other !== player && !this.#inFlight.has(other))
      .filter((other) => other.playing?.match.matchId === match.matchId)
  }

  #shareMatch(match: Match, reader: FollowedPlayer, others: readonly FollowedPlayer[]): void {
    for (const other of others) {
      if (!this.#isFollowed(other)) continue
      const isApplied = other.updateMatch(match)
      if (isApplied) other.schedule.recordSharedRead(reader.schedule)
    }
  }

  /** A player can disconnect, and even reconnect, during a read. */
  #isFollowed(player: FollowedPlayer): boolean {
    return this.#players.get(player.userId) === player
  }
}

/** A poll after a change event to a match delivers a move, and a poll of a waiting ticket keeps it in the queue. */
function pollPriority(player: FollowedPlayer): Priority {
  if (player.isResuming) return 'high'
  if (player.notified) return player.playing ? 'high' : 'normal'
  return player.hasOpenTicket ? 'normal' : 'low'
}
