import { EventHeap } from '../../../base/event-heap.ts'

/** Time of a run, virtual or real. Zero is the start of the run. */
export interface BenchClock {
  nowMs(): number
  /** Never fires within the same call. Returns a function that cancels the timer. */
  after(delayMs: number, fire: () => void): () => void
}

/** Jumps from event to event. Nothing in a virtual run waits, and nothing in it is asynchronous. */
export class VirtualClock implements BenchClock {
  #nowMs = 0
  readonly #events = new EventHeap()

  nowMs(): number {
    return this.#nowMs
  }

  after(delayMs: number, fire: () => void): () => void {
    return this.#events.add(this.#nowMs + Math.max(0, delayMs), fire)
  }

  /** Plays the next event. Returns false if there is none. */
  step(): boolean {
    const event = this.#events.take()
    if (!event) return false
    this.#nowMs = event.atMs
    event.fire()
    return true
  }
}

export class RealClock implements BenchClock {
  readonly #startMs = performance.now()
  readonly #timers = new Set<() => void>()
  #isStopped = false

  nowMs(): number {
    return performance.now() - this.#startMs
  }

  after(delayMs: number, fire: () => void): () => void {
    if (this.#isStopped) return () => {}
    const run = () => {
      this.#timers.delete(cancel)
      fire()
    }
    const timer = delayMs > 0 ? setTimeout(run, delayMs) : undefined
    const immediate = delayMs > 0 ? undefined : setImmediate(run)
    const cancel = () => {
      clearTimeout(timer)
      clearImmediate(immediate)
      this.#timers.delete(cancel)
    }
    this.#timers.add(cancel)
    return cancel
  }

  /** Cancels all timers and accepts no new ones, so that the run does not keep the process alive. */
  stop(): void {
    this.#isStopped = true
    for (const cancel of this.#timers) cancel()
  }
}
