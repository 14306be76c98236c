import { errorMessage, OperatingError, OverloadedError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import { between } from '../../base/rng.ts'
import {
  type Deadline,
  every,
  type Priority,
  runGuarded,
  type Runtime,
  withDeadline,
} from '../../base/runtime-port.ts'
import { stringifyJson } from '../../base/serialized-json.ts'
import { isReadOnly } from '../../platform/http/callers.ts'
import { guardSocket } from '../../platform/http/sockets.ts'
import { ticketView } from '../schemas/match-views.ts'
import type { Match } from '../matches/match.ts'
import { isVacancy, offerKey, type OfferSender } from '../matches/offers.ts'
import type { MatchReadLevel } from '../matches/ports.ts'
import { currentMembers } from '../matches/roster.ts'
import type { ViewState } from '../matches/rules/rules-engine.ts'
import type { TicketLeases, TicketService } from '../matches/ticket-service.ts'
import {
  claimStatus,
  isClaimable,
  isOpen,
  isPlaying,
  type Offer,
  type TicketState,
} from '../matches/ticket.ts'
import { toVacancy, type Vacancy } from '../matches/vacancy.ts'
import type { Feed } from './feed.ts'
import { SECOND_POLL_MS } from './followed-sessions.ts'

const TICK_MS = 500
/** The poll interval for a player who is in a queue or a match, unless a game server runs that match and it offers no seats. */
const ACTIVE_POLL_MS = 2_000
const IDLE_POLL_MS = 30_000
/** A match's free seats are offered on every poll, but not on every move. */
const VACANCY_INTERVAL_MS = 1_500
/**
 * The interval between serial reads. Other polls use local reads, which can miss a write from another site until the
 * store is repaired. A serial read sees every write.
 */
const SERIAL_POLL_MS = 10_000
/**
 * If a player has no WebSocket on this server, each HTTP request for the ticket keeps it in the queue for this long.
 */
const REQUEST_LEASE_MS = 10_000
/** How many tickets a server follows in addition to those of its live feeds, which have their own limit. */
const MAX_WITHOUT_FEED = 20_000
const CALL_TIMEOUT_MS = 5_000

/** The versions of a ticket and its match. Comparing two positions shows which snapshot is newer. */
export type TicketPosition = readonly [ticketVersion: number, matchVersion: number]

export interface FollowedTicketsDeps {
  readonly tickets: Pick<TicketService, 'read' | 'readMatch' | 'recover'>
  readonly offers: Pick<OfferSender, 'add'>
  readonly viewState: ViewState
  readonly runtime: Runtime
  readonly log: Logger
}

interface Followed {
  /** Maps each of the player's feeds to the position that the feed last received. */
  readonly feeds: Map<Feed, string | undefined>
  leaseEndsAtMs: number
  state?: TicketState | undefined
  changedAtMs: number
  /** The ticket and match versions from the latest change event. The field is reset when a poll starts. */
  notified?: TicketPosition | undefined
  offer?: Offer | Vacancy | undefined
  offeredAtMs: number
  nextPollAtMs: number
  nextSerialPollAtMs: number
  /** The longest delay after a failed poll. */
  retryMs: number
  isPolling: boolean
}

/**
 * Polls the tickets of the players who are connected to this server. Each poll updates the player's feeds and sends a
 * waiting ticket or the match's free seats to the matcher. A poll also fires the match's timer, and finishes any claim or
 * allocation that another server abandoned.
 *
 * While a match runs, a poll reads only the match's row, and serves all of the match's players on this server.
 */
export class FollowedTickets implements TicketLeases {
  readonly #deps: FollowedTicketsDeps
  readonly #byUser = new Map<string, Followed>()
  readonly #userIds = new Map<Feed, string>()
  readonly #stop = new AbortController()
  /** The time from which other servers send their change events to this server. */
  #notifiedFromMs = 0

  constructor(deps: FollowedTicketsDeps) {
    this.#deps = deps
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
    const followed = this.#follow(userId)
    this.#userIds.set(feed, userId)
    followed.feeds.set(feed, undefined)
    this.#sendState(followed)
    if (!followed.state) this.#requestPoll(userId)
  }

  remove(feed: Feed): void {
    const userId = this.#userIds.get(feed)
    if (userId === undefined) return
    this.#userIds.delete(feed)
    const followed = this.#byUser.get(userId)
    followed?.feeds.delete(feed)
    if (followed?.feeds.size === 0) this.#unfollow(userId, followed)
  }

  checkCapacity(userId: string): void {
    if (!this.#hasRoomFor(userId))
      throw new OverloadedError(`this server already follows ${this.size} tickets`)
  }

  renew(state: TicketState): void {
    const { userId } = state.ticket
    if (!this.#hasRoomFor(userId)) return
    const nowMs = this.#deps.runtime.monotonicNowMs()
    const followed = this.#follow(userId)
    followed.nextSerialPollAtMs = nowMs + SERIAL_POLL_MS
    followed.leaseEndsAtMs = nowMs + REQUEST_LEASE_MS
    if (!isBefore(positionOf(state), positionOf(followed.state))) this.#update(followed, state)
  }

  /** Handles a change event from any server. If this server changed a match, `match` is the row that it wrote. */
  changed(userId: string, position: TicketPosition, match?: Match): void {
    const followed = this.#byUser.get(userId)
    if (match && followed) this.#updateMatch(followed, match)
    if (!followed || !isBefore(positionOf(followed.state), position)) return
    if (!followed.notified || isBefore(followed.notified, position)) followed.notified = position
    this.#requestPoll(userId)
  }

  #hasRoomFor(userId: string): boolean {
    return this.#byUser.size < this.#userIds.size + MAX_WITHOUT_FEED || this.#byUser.has(userId)
  }

  #follow(userId: string): Followed {
    const nowMs = this.#deps.runtime.monotonicNowMs()
    if (this.#byUser.size === 0) this.#notifiedFromMs = nowMs + SECOND_POLL_MS
    const followed = this.#byUser.get(userId) ?? {
      feeds: new Map(),
      leaseEndsAtMs: 0,
      changedAtMs: 0,
      offeredAtMs: 0,
      nextPollAtMs: nowMs + SECOND_POLL_MS,
      nextSerialPollAtMs: 0,
      retryMs: ACTIVE_POLL_MS,
      isPolling: false,
    }
    this.#byUser.set(userId, followed)
    return followed
  }

  #unfollow(userId: string, { offer }: Followed): void {
    this.#byUser.delete(userId)
    // A match's free seats stay on offer, because its other members may still be connected.
    if (offer && !isVacancy(offer)) this.#deps.offers.add({ offer, isWithdrawn: true })
  }

  #tick(): void {
    const nowMs = this.#deps.runtime.monotonicNowMs()
    for (const [userId, followed] of this.#byUser) {
      if (followed.feeds.size === 0 && followed.leaseEndsAtMs <= nowMs) this.#unfollow(userId, followed)
      else if (followed.nextPollAtMs <= nowMs) this.#requestPoll(userId)
    }
  }

  #requestPoll(userId: string): void {
    const followed = this.#byUser.get(userId)
    if (followed && !followed.isPolling && !this.#stop.signal.aborted)
      runGuarded(this.#deps.runtime, () => this.#poll(userId, followed))
  }

  async #poll(userId: string, followed: Followed): Promise<void> {
    const { tickets, runtime, log } = this.#deps
    let hasRecovered = false
    const startedAtMs = runtime.monotonicNowMs()
    const others = this.#othersInMatch(followed)
    const polled = new Map([[userId, followed], ...others])
    for (const player of polled.values()) player.isPolling = true
    try {
      await withDeadline(runtime, CALL_TIMEOUT_MS, async (deadline) => {
        deadline.priority = pollPriority(followed)
        const previous = followed.state
        const state = await this.#read(userId, followed, deadline)
        followed.retryMs = ACTIVE_POLL_MS
        for (const [otherId, other] of others) {
          if (!state?.match || this.#byUser.get(otherId) !== other || !this.#updateMatch(other, state.match))
            continue
          other.nextSerialPollAtMs = followed.nextSerialPollAtMs
        }
        if (this.#byUser.get(userId) !== followed) return
        // Discard the result if an HTTP request delivered a newer state during the read.
        if (followed.state !== previous && isBefore(positionOf(state), positionOf(followed.state))) return
        if (startedAtMs >= Math.min(followed.nextPollAtMs, this.#notifiedFromMs))
          followed.nextPollAtMs = startedAtMs + IDLE_POLL_MS
        this.#update(followed, state)
        const unchangedMs = runtime.monotonicNowMs() - followed.changedAtMs
        if (state) hasRecovered = await tickets.recover(state, unchangedMs, deadline)
      })
    } catch (error) {
      // Most players have no open ticket. Without backoff, their polls would multiply while the store is slow.
      if (!hasOpenTicket(followed)) followed.retryMs = Math.min(IDLE_POLL_MS, 2 * followed.retryMs)
      const delayMs = between(runtime.random('ticket-polls'), followed.retryMs / 2, followed.retryMs)
      for (const player of polled.values()) player.nextPollAtMs = runtime.monotonicNowMs() + delayMs
      if (!(error instanceof OperatingError)) throw error
      log.debug('failed to poll a ticket', { error: errorMessage(error) })
    } finally {
      for (const player of polled.values()) player.isPolling = false
    }
    if (hasRecovered) followed.nextPollAtMs = followed.nextSerialPollAtMs = 0
    for (const [id, { notified }] of polled) if (notified) this.#requestPoll(id)
  }

  /** Returns the other players on this server who can share a read of the player's match. */
  #othersInMatch(followed: Followed): [userId: string, Followed][] {
    const match = playingState(followed)?.match
    return (match ? currentMembers(match) : []).flatMap(({ userId }) => {
      const other = this.#byUser.get(userId)
      if (!other || other === followed || other.isPolling) return []
      return playingState(other)?.match.matchId === match?.matchId ? [[userId, other]] : []
    })
  }

  /** Reads from the local replicas, unless a serial read is due or those replicas are known to be stale. */
  async #read(userId: string, followed: Followed, deadline: Deadline): Promise<TicketState | undefined> {
    const { tickets, runtime } = this.#deps
    const known = [positionOf(followed.state), followed.notified ?? positionOf(undefined)]
    const playing = playingState(followed)
    const read = async (level: MatchReadLevel) => {
      const match = playing && (await tickets.readMatch(playing.match.matchId, level, deadline))
      return match ? { ...playing, match } : tickets.read(userId, level, deadline)
    }
    followed.notified = undefined
    const nowMs = runtime.monotonicNowMs()
    if (nowMs < followed.nextSerialPollAtMs) {
      const state = await read('local')
      if (!known.some((position) => isBefore(positionOf(state), position))) return state
      followed.nextSerialPollAtMs = 0
    }
    const state = await read('serial')
    followed.nextSerialPollAtMs = nowMs + SERIAL_POLL_MS
    return state
  }

  /** Applies a match row in place of a poll. Returns false if the row is stale or the player is not in that match. */
  #updateMatch(followed: Followed, match: Match): boolean {
    const playing = playingState(followed)
    if (playing?.match.matchId !== match.matchId || match.version < playing.match.version) return false
    followed.nextPollAtMs = this.#deps.runtime.monotonicNowMs() + IDLE_POLL_MS
    this.#update(followed, { ...playing, match })
    return true
  }

  #update(followed: Followed, state: TicketState | undefined): void {
    const { offers, runtime } = this.#deps
    const nowMs = runtime.monotonicNowMs()
    if (progressOf(state) !== progressOf(followed.state)) followed.changedAtMs = nowMs
    followed.state = state
    if (followed.notified && !isBefore(positionOf(state), followed.notified)) followed.notified = undefined
    const offer = state && toOffer(state)
    if (state && isOpen(state))
      followed.nextPollAtMs = Math.min(
        followed.nextPollAtMs,
        nowMs + this.#pollDelayMs(state, offer !== undefined),
      )
    const isSameOffer = offer && followed.offer && offerKey(offer) === offerKey(followed.offer)
    if (followed.offer && !isSameOffer) offers.add({ offer: followed.offer, isWithdrawn: true })
    if (offer && !(isSameOffer && isVacancy(offer) && nowMs < followed.offeredAtMs + VACANCY_INTERVAL_MS)) {
      offers.add({ offer, isWithdrawn: false })
      followed.offeredAtMs = nowMs
    }
    followed.offer = offer
    this.#sendState(followed)
  }

  #pollDelayMs(state: TicketState, hasOffer: boolean): number {
    const { runtime } = this.#deps
    if (!isPlaying(state) || state.match.status !== 'running') return ACTIVE_POLL_MS
    if (state.match.hosting && !hasOffer) return IDLE_POLL_MS
    const timerInMs = (state.match.timerAtMs ?? Infinity) - runtime.wallNowMs()
    // If a timer is long overdue, this server lacks the rules to fire it.
    return timerInMs > -ACTIVE_POLL_MS ? Math.min(timerInMs, ACTIVE_POLL_MS) : ACTIVE_POLL_MS
  }

  /** Builds a message only if something has changed, because building it runs the rules' `view`. */
  #sendState({ feeds, state }: Followed): void {
    const { viewState, runtime } = this.#deps
    if (!state) return
    const position = `${state.ticket.version} ${state.status === 'matched' && state.match?.version}`
    const outdated = [...feeds].flatMap(([feed, sent]) => (sent === position ? [] : feed))
    if (outdated.length === 0) return
    const message = stringifyJson({ type: 'ticket', ...ticketView(state, viewState) })
    for (const feed of outdated) {
      feeds.set(feed, position)
      guardSocket(runtime, feed, () => feed.send('ticket', message))
    }
  }
}

/** Returns the player's state if the player is in a match, so that only the match's row can have changed. */
function playingState({ state, notified }: Followed): (TicketState & { readonly match: Match }) | undefined {
  const hasNewTicket = state && notified && notified[0] > state.ticket.version
  return state && isPlaying(state) && !hasNewTicket ? state : undefined
}

function hasOpenTicket({ state }: Followed): boolean {
  return state !== undefined && isOpen(state)
}

/** A poll after a change event to a match delivers a move, and a poll of a waiting ticket keeps it in the queue. */
function pollPriority(followed: Followed): Priority {
  if (followed.notified) return playingState(followed) ? 'high' : 'normal'
  return hasOpenTicket(followed) ? 'normal' : 'low'
}

function toOffer(state: TicketState): Offer | Vacancy | undefined {
  if (isPlaying(state)) return toVacancy(state.match)
  const { request } = state.ticket
  return request && request.lobby === undefined && isClaimable(state)
    ? { ...state.ticket, request }
    : undefined
}

/** Changes whenever the ticket makes progress. Moves do not reset the timeout of a pending claim. */
function progressOf(state: TicketState | undefined): string {
  const claim = state && claimStatus(state)
  return `${state?.ticket.version} ${claim === 'succeeded' ? state?.match?.version : claim}`
}

function positionOf(state: TicketState | undefined): TicketPosition {
  return [state?.ticket.version ?? 0, state?.match?.version ?? 0]
}

function isBefore([ticketA, matchA]: TicketPosition, [ticketB, matchB]: TicketPosition): boolean {
  return ticketA < ticketB || (ticketA === ticketB && matchA < matchB)
}
