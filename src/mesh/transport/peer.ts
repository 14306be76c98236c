import { between, type RandomStream } from '../../base/rng.ts'
import type { TcpLimits } from './limits.ts'
import type { Link, LinkEnd } from './link.ts'
import { SendQueue } from './send-queue.ts'
import type { Address, Priority } from './transport.ts'

/** The reconnect backoff resets once a link has stayed up for this long. */
const STABLE_AFTER_MS = 1_000

/** The transport services that a peer depends on. */
export interface PeerContext {
  readonly limits: TcpLimits
  readonly random: RandomStream
  /** False if this node cannot accept connections. Such a node keeps its outgoing links open. */
  readonly dialable: boolean
  /**
   * Starts a connection attempt, and later calls either `linkUp` or `dialFailed`. Returns a function that cancels the
   * attempt.
   */
  dial(peer: Peer): () => void
  unreachable(address: Address, reason: string): void
  dropped(count: number, reason: string): void
  /** Called when the peer's queue empties or its connection state changes. */
  changed(peer: Peer): void
}

/** Manages the connection to one address. A peer is connected, connecting, backing off or idle. */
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
  /** Until this time, a lost link is reopened even if no frames are queued. */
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

  /** True if frames are queued and the peer is not backing off. */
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

  /** Opens a new link while the current one keeps working. If the attempt succeeds, the new link takes over. */
  replaceLink(): void {
    this.#cancelDial ??= this.#context.dial(this)
  }

  /** Called when a connection attempt succeeds, but the new link is discarded in favor of an existing link. */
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
    // Also back off if the link closed soon after it opened, to avoid reconnecting in a tight loop.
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

  /** Takes over another peer's queue. Used when two addresses turn out to belong to the same node. */
  takeQueueFrom(other: Peer): void {
    this.#context.dropped(other.queue.moveTo(this.queue), 'queue_full')
    this.#link?.pump()
  }

  /** Discards the queue, closes the link and stops reconnecting. */
  drop(reason: string): void {
    this.#cancelDial?.()
    this.#cancelDial = undefined
    this.#cancelRetry()
    this.#reopenUntilMs = -Infinity
    const link = this.#link
    this.#link = undefined
    // Flush frames that were already queued, such as a rejection that explains why the link is closing.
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
      // Keep the frames for the next attempt, but notify the sender now that the peer is unreachable.
      if (this.#failed) this.#context.unreachable(this.address, 'waits_for_retry')
      return
    }
    this.#cancelDial = this.#context.dial(this)
  }

  #fail(reason: string): void {
    this.#context.dropped(this.queue.clear(), 'unreachable')
    this.#context.unreachable(this.address, reason)
  }

  /** Batches all frames from the current tick into one write. Probes are written first. */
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

/** Randomizes each delay so that the peers of a failed node do not all retry at the same time. */
const JITTER_RATIO = 0.25

/** Returns the delay before jitter. `attempt` counts consecutive failures, starting at 0. */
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
