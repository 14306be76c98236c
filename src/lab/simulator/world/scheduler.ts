import { EventHeap } from '../../../base/event-heap.ts'

/**
 * An event loop on virtual time. Time advances only between events. After an event fires, all resulting promise
 * callbacks run to completion, and then the clock jumps to the next event.
 */
export class Scheduler {
  #nowMs = 0
  readonly #events = new EventHeap()

  get nowMs(): number {
    return this.#nowMs
  }

  /** Runs `fire` after `delayMs` of virtual time. Returns a function that cancels the timer. */
  after(delayMs: number, fire: () => void): () => void {
    return this.at(this.#nowMs + delayMs, fire)
  }

  /** Runs `fire` at `atMs`. A time in the past is treated as the current time. */
  at(atMs: number, fire: () => void): () => void {
    return this.#events.add(Math.max(this.#nowMs, atMs), fire)
  }

  /** Fires all events up to `endMs`, and advances the clock to `endMs`. */
  async runUntil(endMs: number): Promise<void> {
    await drainMicrotasks()
    while (this.#fireNext(endMs)) await drainMicrotasks()
    this.#nowMs = endMs
  }

  /** A synchronous version of `runUntil`, for simulations that use no promises. */
  playUntil(endMs: number): void {
    let fired = true
    while (fired) fired = this.#fireNext(endMs)
    this.#nowMs = endMs
  }

  #fireNext(endMs: number): boolean {
    const event = this.#events.take(endMs)
    if (!event) return false
    this.#nowMs = event.atMs
    event.fire()
    return true
  }
}

/**
 * `nextTick` fires once the microtask queue is empty. Waiting for a full event loop turn instead would make runs about
 * 20% slower.
 */
function drainMicrotasks(): Promise<void> {
  return new Promise((resolve) => {
    // oxlint-disable-next-line no-restricted-globals -- the order of ticks is deterministic
    process.nextTick(resolve)
  })
}

/** A fixed start date, so that a seed always produces the same timestamps. */
export const EPOCH_MS = Date.UTC(2026, 0, 1)
