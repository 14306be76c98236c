import { OverloadedError } from '../../../base/errors.ts'
import { type Deadline, every } from '../../../base/runtime-port.ts'
import { isReadOnly } from '../../../platform/http/callers.ts'
import { isRunningWithRules, type Match } from '../../matches/match.ts'
import type { TimerReminders } from '../../matches/reminders/timer-reminders.ts'
import type { TicketLeases } from '../../matchmaking/ticket-service.ts'
import { positionOf, isOpen, type TicketState } from '../../matchmaking/ticket.ts'
import type { Feed } from '../feed.ts'
import { SECOND_POLL_MS } from '../followed-sessions.ts'
import { FollowedPlayer, type FollowedPlayerDeps } from './followed-player.ts'
import { OutageNotifier, type OutageNotifierDeps } from './outage-notifier.ts'
import { PresenceTracker, type PresenceTrackerDeps } from './presence/presence-tracker.ts'
import { TicketPoller, type TicketPollerDeps } from './ticket-poller.ts'
import { isBefore, memberChange, type TicketPosition } from '../../matches/routing/ticket-position.ts'

const TICK_MS = 500
/**
 * If a player has no WebSocket on this server, each HTTP request for the ticket keeps it in the queue for this long.
 */
const REQUEST_LEASE_MS = 10_000
/** How many tickets a server follows in addition to those of its live feeds, which have their own limit. */
const MAX_WITHOUT_FEED = 20_000

export interface FollowedTicketsDeps extends FollowedPlayerDeps, TicketPollerDeps, OutageNotifierDeps {
  readonly presence: PresenceTrackerDeps
  readonly timerReminders: Pick<TimerReminders, 'add'>
}

/** Decides whose tickets this server follows: those of players who have a feed here or recently sent a request. */
export class FollowedTickets implements TicketLeases {
  readonly #deps: FollowedTicketsDeps
  readonly #byUser = new Map<string, FollowedPlayer>()
  readonly #byFeed = new Map<Feed, FollowedPlayer>()
  readonly #stop = new AbortController()
  readonly #poller: TicketPoller
  readonly #outageNotifier: OutageNotifier
  readonly #presence: PresenceTracker

  constructor(deps: FollowedTicketsDeps) {
    this.#deps = deps
    this.#poller = new TicketPoller(deps, this.#byUser, this.#stop.signal)
    this.#outageNotifier = new OutageNotifier(deps, this.#byUser)
    this.#presence = new PresenceTracker(deps.presence, this.#byUser)
  }

  get size(): number {
    return this.#byUser.size
  }

  start(): void {
    void every(
      this.#deps.runtime,
      this.#stop.signal,
      async () => this.#tick(),
      () => TICK_MS,
    )
  }

  stop(): void {
    this.#stop.abort()
  }

  add(feed: Feed, userId: string): void {
    // A read-only operator's feed must not receive join tokens or keep the ticket alive.
    if (!feed.isOpen || isReadOnly(feed.caller)) return

    const player = this.#follow(userId)
    this.#byFeed.set(feed, player)
    player.feeds.add(feed)
    player.recordedMatchId = undefined
    player.isResuming ||= feed.resumesMatch && !player.state

    if (player.state) player.feeds.push(player.state)
    else this.#poller.request(userId)
  }

  remove(feed: Feed): void {
    const player = this.#byFeed.get(feed)
    if (!player) return

    this.#byFeed.delete(feed)
    player.feeds.remove(feed)
    this.#presence.socketClosed(player)
    if (player.feeds.size === 0) this.#unfollow(player)
  }

  hasFeed(userId: string): boolean {
    return (this.#byUser.get(userId)?.feeds.size ?? 0) > 0
  }

  /** Returns true if the player is known to be in a queue, lobby or match. */
  hasOpenTicket(userId: string): boolean {
    return this.#byUser.get(userId)?.hasOpenTicket ?? false
  }

  /** Also finds a ticket that this server has not been notified of, such as one from the player's other device. */
  async readHasOpenTicket(userId: string, deadline: Deadline): Promise<boolean> {
    const state = await this.#deps.tickets.read(userId, 'local', deadline)
    return (state !== undefined && isOpen(state)) || this.hasOpenTicket(userId)
  }

  checkCapacity(userId: string): void {
    if (!this.#hasRoomFor(userId))
      throw new OverloadedError(`this server already follows ${this.size} tickets`)
  }

  renew(state: TicketState): void {
    const { userId } = state.ticket
    if (!this.#hasRoomFor(userId)) return

    const nowMs = this.#deps.runtime.monotonicNowMs()
    const player = this.#follow(userId)
    player.schedule.recordSerialRead(nowMs)
    player.leaseEndsAtMs = nowMs + REQUEST_LEASE_MS
    if (!isBefore(positionOf(state), player.position)) player.update(state)
  }

  /** Returns the player's match, unless this server has reason to doubt that its row is the latest. */
  followedMatch(userId: string): Match | undefined {
    const player = this.#byUser.get(userId)
    const match = player?.notified ? undefined : player?.playing?.match
    return match && this.#deps.router.isRoutedHere(match) ? match : undefined
  }

  /** Returns the matches of this server's players, including those who have just disconnected. A match can appear more than once. */
  matches(): Match[] {
    const followed = [...this.#byUser.values()].flatMap(({ playing }) => playing?.match ?? [])
    return [...followed, ...this.#presence.matches()]
  }

  /** A followed match needs no reminder, because this server's polls fire its timer. */
  remindUnlessFollowed(match: Match): void {
    const isFollowed = match.members.some(
      ({ userId }) => this.#byUser.get(userId)?.playing?.match.matchId === match.matchId,
    )
    if (!isFollowed || this.#stop.signal.aborted) this.#deps.timerReminders.add(match)
  }

  /** Handles a row that any server has written. */
  matchChanged(match: Match): void {
    this.#presence.matchChanged(match)
    for (const member of match.members) {
      const player = this.#byUser.get(member.userId)
      // A player who is known to have left must not cause a read on every move.
      if (!player || (member.departure && !player.hasOpenTicket)) continue
      player.updateMatch(match)
      this.changed(...memberChange(match, member))
    }
  }

  /** Handles a change event that has only the new versions. */
  changed(userId: string, position: TicketPosition): void {
    const player = this.#byUser.get(userId)
    if (!player || !isBefore(player.position, position)) return

    if (!player.notified || isBefore(player.notified, position)) player.notified = position
    this.#poller.request(userId)
  }

  #hasRoomFor(userId: string): boolean {
    return this.#byUser.size < this.#byFeed.size + MAX_WITHOUT_FEED || this.#byUser.has(userId)
  }

  #follow(userId: string): FollowedPlayer {
    const nowMs = this.#deps.runtime.monotonicNowMs()
    if (this.#byUser.size === 0) this.#poller.expectChangeEventsFrom(nowMs + SECOND_POLL_MS)

    const player = this.#byUser.get(userId) ?? new FollowedPlayer(userId, this.#deps)
    this.#byUser.set(userId, player)
    return player
  }

  #unfollow(player: FollowedPlayer): void {
    this.#byUser.delete(player.userId)
    player.offer.withdrawTicket()
    this.#presence.unfollowed(player)
    if (player.state?.match) this.remindUnlessFollowed(player.state.match)
  }

  /** During a surge, no timer fires, and polls of the stalled matches would keep the store overloaded. */
  #isPollDue({ schedule, playing }: FollowedPlayer, nowMs: number): boolean {
    const isPaused = this.#deps.presence.peers.isSurging && playing && isRunningWithRules(playing.match)
    return !isPaused && schedule.isDue(nowMs)
  }

  #tick(): void {
    this.#outageNotifier.tick()
    this.#presence.tick(TICK_MS)

    const nowMs = this.#deps.runtime.monotonicNowMs()
    for (const player of this.#byUser.values()) {
      if (player.feeds.size === 0 && player.leaseEndsAtMs <= nowMs) this.#unfollow(player)
      else if (this.#isPollDue(player, nowMs)) this.#poller.request(player.userId)
      else if (player.feeds.lacksView && player.state) player.feeds.push(player.state)
    }
  }
}
