import { between, type RandomStream } from '../../base/rng.ts'
import type { TcpLimits } from './limits.ts'
import type { Link, LinkEnd } from './link.ts'
import { SendQueue } from './send-queue.ts'
import type { Address, Priority } from './transport.ts'

/** After a link has lasted this long, the next failure counts as the first. */
const STABLE_AFTER_MS = 1_000

/** What a peer uses of its transport. */
export interface PeerContext {
  readonly limits: TcpLimits
  readonly random: RandomStream
  /** false: other nodes cannot dial this one, so it keeps its links open. */
  readonly dialable: boolean
  /** Calls exactly one of `linkUp` and `dialFailed` later. Returns a function that cancels the attempt. */
  dial(peer: Peer): () => void
  unreachable(address: Address, reason: string): void
  dropped(count: number, reason: string): void
  /** The queue has become empty or the state has changed. */
  changed(peer: Peer): void
}

/** The connection to one address. A peer is linked, being dialled, waiting after a failure, or idle. */
export class Peer {
  readonly address: Address
  readonly queue: SendQueue
  readonly #context: PeerContext
  readonly #backoff: Backoff
  #link: Link | undefined
  #cancelDial: (() => void) | undefined
  #retry: NodeJS.Timeout | undefined
  #upSinceMs = 0
  #pumping = false
  #failed = false
  #dialable = true
  /** Until then a lost link is reopened even if no frames wait. */
  #reopenUntilMs = -Infinity

  constructor(address: Address, context: PeerContext) {
    this.address = address
    this.#context = context
    this.#backoff = new Backoff(context.random)
    this.queue = new SendQueue(context.limits)
  }

  get link(): Link | undefined {
    return this.#link
  }

  /** Frames wait and can be sent as soon as the socket takes them or the peer answers. */
  get isSending(): boolean {
    return this.queue.length > 0 && !this.#retry
  }

  get isIdle(): boolean {
    return !this.#link && !this.#cancelDial && !this.#retry && this.queue.length === 0
  }

  get shouldKeep(): boolean {
    return !this.isIdle || this.#backoff.failures > 0 || !this.#dialable
  }

  send(frame: Uint8Array, priority: Priority): void {
    this.#context.dropped(this.queue.push(frame, priority), 'queue_full')
    this.#sendQueued()
  }

  linkUp(link: Link, dialable: boolean): void {
    if (link.dialed !== undefined) this.#cancelDial = undefined
    this.#cancelRetry()
    this.#upSinceMs = performance.now()
    this.#failed = false
    this.#dialable = dialable
    this.#link = link
    link.serve(this.queue)
  }

  /** The attempt succeeded, but another link is used. */
  dialSettled(): void {
    this.#cancelDial = undefined
  }

  linkDown(link: Link, end: LinkEnd): void {
    if (this.#link !== link) return
    this.#link = undefined
    const nowMs = performance.now()
    const wasStable = nowMs - this.#upSinceMs >= STABLE_AFTER_MS
    if (wasStable) this.#backoff.reset()
    this.#failed = end.lost
    if (end.lost) this.#context.unreachable(this.address, end.reason)
    if (!this.#context.dialable && link.dialed !== undefined) {
      this.#reopenUntilMs = nowMs + this.#context.limits.reopenForMs
    }
    // A peer that accepts links and closes them at once must not be dialled in a tight loop.
    const shouldBackOff = end.lost || !wasStable || this.#keepsOpen
    if (this.#dialable && !this.#cancelDial && shouldBackOff) this.#retryLater()
    else if (this.queue.length > 0) this.#sendQueued()
    this.#context.changed(this)
  }

  dialFailed(reason: string): void {
    this.#cancelDial = undefined
    if (this.#link) return
    this.#failed = true
    this.#context.dropped(this.queue.clear(), 'unreachable')
    this.#retryLater()
    this.#context.unreachable(this.address, reason)
    this.#context.changed(this)
  }

  /** Takes over the queue of the same node under another name. */
  takeQueueFrom(other: Peer): void {
    this.#context.dropped(other.queue.moveTo(this.queue), 'queue_full')
    this.#link?.pump()
  }

  /** Discards the queue, closes the link and stops dialling. */
  drop(reason: string): void {
    this.#cancelDial?.()
    this.#cancelDial = undefined
    this.#cancelRetry()
    this.#reopenUntilMs = -Infinity
    const link = this.#link
    this.#link = undefined
    // Frames sent before the call, such as the reason for closing, are still sent.
    link?.pump()
    link?.finish(reason, { discardInput: true })
    this.#context.dropped(this.queue.clear(), 'dropped')
    this.#context.changed(this)
  }

  #sendQueued(): void {
    if (this.#link) return this.#pumpSoon()
    if (this.#cancelDial) return
    if (!this.#dialable) return this.#fail('not_dialable')
    if (this.#retry) {
      // Queued frames wait for the next attempt, but the sender learns now that the last one failed.
      if (this.#failed) this.#context.unreachable(this.address, 'waits_for_retry')
      return
    }
    this.#cancelDial = this.#context.dial(this)
  }

  #fail(reason: string): void {
    this.#context.dropped(this.queue.clear(), 'unreachable')
    this.#context.unreachable(this.address, reason)
  }

  /** Sends all frames of one turn together, probes first. */
  #pumpSoon(): void {
    if (this.#pumping) return
    this.#pumping = true
    process.nextTick(() => {
      this.#pumping = false
      this.#link?.pump()
      this.#context.changed(this)
    })
  }

  get #keepsOpen(): boolean {
    return performance.now() < this.#reopenUntilMs
  }

  #cancelRetry(): void {
    clearTimeout(this.#retry)
    this.#retry = undefined
  }

  #retryLater(): void {
    this.#cancelRetry()
    this.#retry = setTimeout(() => {
      this.#retry = undefined
      if (this.#link || this.#cancelDial) return
      if (this.#keepsOpen || this.queue.length > 0) this.#cancelDial = this.#context.dial(this)
      else this.#context.changed(this)
    }, this.#backoff.next())
  }
}

const INITIAL_BACKOFF_MS = 100
const MAX_BACKOFF_MS = 10_000

/** Random part of each wait, so that the peers of a failed node do not retry in step. */
const JITTER_RATIO = 0.25

/** The wait after the `attempt`-th consecutive failure, counted from 0, without jitter. */
export function backoffMs(attempt: number): number {
  return Math.min(INITIAL_BACKOFF_MS * 2 ** attempt, MAX_BACKOFF_MS)
}

/** Exponential backoff with jitter. */
export class Backoff {
  readonly #random: RandomStream
  #failures = 0

  constructor(random: RandomStream) {
    this.#random = random
  }

  get failures(): number {
    return this.#failures
  }

  next(): number {
    const full = backoffMs(this.#failures++)
    return Math.max(INITIAL_BACKOFF_MS, full * between(this.#random, 1 - JITTER_RATIO, 1))
  }

  reset(): void {
    this.#failures = 0
  }
}
