import { errorMessage, OperatingError, OverloadedError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import { type Deadline, every, runGuarded, type Runtime, withDeadline } from '../../base/runtime-port.ts'
import { stringifyJson } from '../../base/serialized-json.ts'
import { isReadOnly } from '../../platform/http/callers.ts'
import { guardSocket } from '../../platform/http/sockets.ts'
import { ticketView } from '../api/schemas/match-views.ts'
import type { OfferSender } from '../matches/offers.ts'
import type { TicketLeases, TicketService } from '../matches/ticket-service.ts'
import { isClaimable, isOpen, type Offer, type TicketState } from '../matches/ticket.ts'
import { type CallOutcome, ConcurrencyLimit } from '../sessions/concurrency-limit.ts'
import type { Feed } from './feed.ts'

const TICK_MS = 500
/** The poll interval for a player who is in a queue, is in a shared-state match, or is waiting for a game server. */
const ACTIVE_POLL_MS = 2_000
const IDLE_POLL_MS = 30_000
/**
 * The interval between serial reads. Other polls use local reads, which can miss a write from another site until the
 * store is repaired. A serial read sees every write.
 */
const SERIAL_POLL_MS = 10_000
/**
 * If a player has no WebSocket on this server, each HTTP request for the ticket keeps it in the queue for this long.
 */
const REQUEST_LEASE_MS = 10_000
/** Twice the maximum number of live feeds. */
const MAX_FOLLOWED = 20_000
const CALL_TIMEOUT_MS = 5_000

/** The versions of a ticket and its match. Comparing two positions shows which snapshot is newer. */
export type TicketPosition = readonly [ticketVersion: number, matchVersion: number]

export interface FollowedTicketsDeps {
  readonly tickets: Pick<TicketService, 'read' | 'recover'>
  readonly offers: Pick<OfferSender, 'add'>
  readonly runtime: Runtime
  readonly log: Logger
}

interface Followed {
  /** Maps each of the player's feeds to the last ticket message that the feed received. */
  readonly feeds: Map<Feed, string | undefined>
  leaseEndsAtMs: number
  state?: TicketState | undefined
  changedAtMs: number
  /** The ticket and match versions from the latest change event. The field is reset when a poll starts. */
  notified?: TicketPosition | undefined
  offer?: Offer | undefined
  nextPollAtMs: number
  nextSerialPollAtMs: number
  isPolling: boolean
}

/**
 * Polls the tickets of the players who are connected to this server. Each poll updates the player's feeds and sends a
 * waiting ticket to the matcher. A poll also finishes any claim or allocation that another server abandoned.
 */
export class FollowedTickets implements TicketLeases {
  readonly #deps: FollowedTicketsDeps
  readonly #byUser = new Map<string, Followed>()
  readonly #userIds = new Map<Feed, string>()
  readonly #dueUserIds = new Set<string>()
  readonly #concurrency: ConcurrencyLimit
  readonly #stop = new AbortController()

  constructor(deps: FollowedTicketsDeps) {
    this.#deps = deps
    this.#concurrency = new ConcurrencyLimit(() => deps.runtime.monotonicNowMs())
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
      throw new OverloadedError(`this server already follows ${MAX_FOLLOWED} tickets`)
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

  /** Handles a change event from any server. */
  changed(userId: string, position: TicketPosition): void {
    const followed = this.#byUser.get(userId)
    if (!followed || !isBefore(positionOf(followed.state), position)) return
    if (!followed.notified || isBefore(followed.notified, position)) followed.notified = position
    this.#requestPoll(userId)
  }

  #hasRoomFor(userId: string): boolean {
    return this.#byUser.size < MAX_FOLLOWED || this.#byUser.has(userId)
  }

  #follow(userId: string): Followed {
    const followed = this.#byUser.get(userId) ?? {
      feeds: new Map(),
      leaseEndsAtMs: 0,
      changedAtMs: 0,
      // Poll again soon. Other servers send change events only after they learn that this server follows tickets, so an
      // early change could be missed.
      nextPollAtMs: this.#deps.runtime.monotonicNowMs() + ACTIVE_POLL_MS,
      nextSerialPollAtMs: 0,
      isPolling: false,
    }
    this.#byUser.set(userId, followed)
    return followed
  }

  #unfollow(userId: string, { offer }: Followed): void {
    this.#byUser.delete(userId)
    if (offer) this.#deps.offers.add({ offer, isWithdrawn: true })
  }

  #tick(): void {
    const nowMs = this.#deps.runtime.monotonicNowMs()
    for (const [userId, followed] of this.#byUser) {
      if (followed.feeds.size === 0 && followed.leaseEndsAtMs <= nowMs) this.#unfollow(userId, followed)
      else if (followed.nextPollAtMs <= nowMs) this.#dueUserIds.add(userId)
    }
    this.#startPolls()
  }

  #requestPoll(userId: string): void {
    this.#dueUserIds.add(userId)
    this.#startPolls()
  }

  #startPolls(): void {
    for (const userId of this.#dueUserIds) {
      if (this.#stop.signal.aborted || !this.#concurrency.hasCapacity(this.#byUser.size)) return
      this.#dueUserIds.delete(userId)
      const followed = this.#byUser.get(userId)
      if (followed && !followed.isPolling) runGuarded(this.#deps.runtime, () => this.#poll(userId, followed))
    }
  }

  async #poll(userId: string, followed: Followed): Promise<void> {
    const { tickets, runtime, log } = this.#deps
    const release = this.#concurrency.acquire()
    let outcome: CallOutcome = 'failed'
    let hasRecovered = false
    const startedAtMs = runtime.monotonicNowMs()
    followed.isPolling = true
    try {
      await withDeadline(runtime, CALL_TIMEOUT_MS, async (deadline) => {
        const previous = followed.state
        const state = await this.#read(userId, followed, deadline)
        if (this.#byUser.get(userId) !== followed) return
        // Discard the result if an HTTP request delivered a newer state during the read.
        if (followed.state !== previous && isBefore(positionOf(state), positionOf(followed.state))) return
        if (followed.nextPollAtMs <= startedAtMs) followed.nextPollAtMs = startedAtMs + IDLE_POLL_MS
        this.#update(followed, state)
        const unchangedMs = runtime.monotonicNowMs() - followed.changedAtMs
        if (state) hasRecovered = await tickets.recover(state, unchangedMs, deadline)
      })
      outcome = 'succeeded'
    } catch (error) {
      followed.nextPollAtMs = startedAtMs + ACTIVE_POLL_MS
      if (!(error instanceof OperatingError)) throw error
      log.debug('failed to poll a ticket', { error: errorMessage(error) })
    } finally {
      followed.isPolling = false
      release(outcome)
    }
    if (hasRecovered) followed.nextPollAtMs = followed.nextSerialPollAtMs = 0
    if (followed.notified) this.#dueUserIds.add(userId)
    this.#startPolls()
  }

  /** Reads from the local replicas, unless a serial read is due or those replicas are known to be stale. */
  async #read(userId: string, followed: Followed, deadline: Deadline): Promise<TicketState | undefined> {
    const { tickets, runtime } = this.#deps
    const known = [positionOf(followed.state), followed.notified ?? positionOf(undefined)]
    followed.notified = undefined
    const nowMs = runtime.monotonicNowMs()
    if (nowMs < followed.nextSerialPollAtMs) {
      const state = await tickets.read(userId, 'local', deadline)
      if (!known.some((position) => isBefore(positionOf(state), position))) return state
      followed.nextSerialPollAtMs = 0
    }
    const state = await tickets.read(userId, 'serial', deadline)
    followed.nextSerialPollAtMs = nowMs + SERIAL_POLL_MS
    return state
  }

  #update(followed: Followed, state: TicketState | undefined): void {
    const { offers, runtime } = this.#deps
    const nowMs = runtime.monotonicNowMs()
    if (String(positionOf(state)) !== String(positionOf(followed.state))) followed.changedAtMs = nowMs
    followed.state = state
    if (state && isOpen(state) && !(state.match?.hosting && state.match.status === 'running'))
      followed.nextPollAtMs = Math.min(followed.nextPollAtMs, nowMs + ACTIVE_POLL_MS)
    const offer = state && toOffer(state)
    if (followed.offer && followed.offer.version !== offer?.version)
      offers.add({ offer: followed.offer, isWithdrawn: true })
    if (offer) offers.add({ offer, isWithdrawn: false })
    followed.offer = offer
    this.#sendState(followed)
  }

  #sendState({ feeds, state }: Followed): void {
    if (!state || feeds.size === 0) return
    const message = stringifyJson({ type: 'ticket', ...ticketView(state) })
    for (const [feed, sent] of feeds) {
      if (sent === message) continue
      feeds.set(feed, message)
      guardSocket(this.#deps.runtime, feed, () => feed.send('ticket', message))
    }
  }
}

function toOffer(state: TicketState): Offer | undefined {
  const { request } = state.ticket
  return request && isClaimable(state) ? { ...state.ticket, request } : undefined
}

function positionOf(state: TicketState | undefined): TicketPosition {
  return [state?.ticket.version ?? 0, state?.match?.version ?? 0]
}

function isBefore([ticketA, matchA]: TicketPosition, [ticketB, matchB]: TicketPosition): boolean {
  return ticketA < ticketB || (ticketA === ticketB && matchA < matchB)
}
