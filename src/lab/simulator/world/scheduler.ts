import { EventHeap } from '../../../base/event-heap.ts'

/**
 * Virtual time. It stands still while anything runs and jumps to the next event when nothing does: one event fires, all
 * promises it settled run to completion, then the next event fires.
 */
export class Scheduler {
  #nowMs = 0
  readonly #events = new EventHeap()

  get nowMs(): number {
    return this.#nowMs
  }

  /** Runs `fire` after `delayMs` of virtual time; returns a function that cancels it. */
  after(delayMs: number, fire: () => void): () => void {
    return this.at(this.#nowMs + delayMs, fire)
  }

  /** A moment in the past counts as now. */
  at(atMs: number, fire: () => void): () => void {
    return this.#events.add(Math.max(this.#nowMs, atMs), fire)
  }

  /** Fires all events up to `endMs`; virtual time is then `endMs`. */
  async runUntil(endMs: number): Promise<void> {
    await drainMicrotasks()
    while (this.#fireNext(endMs)) await drainMicrotasks()
    this.#nowMs = endMs
  }

  /** The same for a world without promises. */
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

/** Node begins the next tick when no microtask is left. Turns of the event loop would take a fifth of a run's time. */
function drainMicrotasks(): Promise<void> {
  return new Promise((resolve) => {
    process.nextTick(resolve)
  })
}

/** A fixed day, so that one seed always gives the same timestamps. */
export const EPOCH_MS = Date.UTC(2026, 0, 1)

/** The wall clock of one machine: it has an offset and a drift, and may be set wrong. */
export class SimClock {
  readonly #scheduler: Scheduler
  #offsetMs: number
  readonly #rate: number
  #jumpedMs = 0
  #wasSet = false

  constructor(scheduler: Scheduler, offsetMs = 0, rate = 1) {
    this.#scheduler = scheduler
    this.#offsetMs = offsetMs
    this.#rate = rate
  }

  wallMs(): number {
    return EPOCH_MS + this.#offsetMs + this.#jumpedMs + this.#scheduler.nowMs * this.#rate
  }

  get isWrong(): boolean {
    return this.#jumpedMs !== 0
  }

  /** Whether it was set since the last `synchronize`. */
  get wasSet(): boolean {
    return this.#wasSet
  }

  jump(ms: number): void {
    this.#jumpedMs += ms
    this.#wasSet = true
  }

  /** Advances the clock. Call it only while the machine is off, or its process would see a clock jump. */
  skip(ms: number): void {
    this.#offsetMs += ms
  }

  correct(): void {
    this.#jumpedMs = 0
  }

  /** As a machine does when it starts. */
  synchronize(): void {
    this.correct()
    this.#wasSet = false
  }
}
