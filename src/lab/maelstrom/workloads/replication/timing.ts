import type { NodeHost } from '../../node/node-port.ts'

/** In periods. Timers are bounded because the clock may be set while one waits. */
const LONGEST_WAIT = 1.5

/** The wall clock cut into periods of equal length. They begin at all nodes together, as far as their clocks agree. */
export class Periods {
  readonly #host: NodeHost
  readonly #lengthMs: number

  constructor(host: NodeHost, lengthMs: number) {
    this.#host = host
    this.#lengthMs = lengthMs
  }

  get current(): number {
    return Math.floor(this.#host.nowMs() / this.#lengthMs)
  }

  /** Time since this period began. Negative if it is still to come. */
  sinceMs(period: number): number {
    return this.#host.nowMs() - period * this.#lengthMs
  }

  /** Calls once, `delayMs` after the next period has begun. */
  atNext(act: (period: number) => void, delayMs = 0): void {
    this.#at(Math.floor((this.#host.nowMs() - delayMs) / this.#lengthMs) + 1, act, delayMs)
  }

  /** Calls in each period, `delayMs` after it has begun. */
  forEach(act: (period: number) => void, delayMs = 0): void {
    const run = (period: number) => {
      this.#at(period + 1, run, delayMs)
      act(period)
    }
    this.atNext(run, delayMs)
  }

  /** `act` gets the period in which it runs: timers may fire early, and the clock may have been set. */
  #at(period: number, act: (period: number) => void, delayMs: number): void {
    const waitMs = delayMs - this.sinceMs(period)
    this.#host.after(Math.min(Math.max(waitMs, 1), LONGEST_WAIT * this.#lengthMs), () => {
      act(Math.round((this.#host.nowMs() - delayMs) / this.#lengthMs))
    })
  }
}

/** A timer that keeps only the earliest of the moments for which it was set. */
export class EarliestTimer {
  readonly #host: NodeHost
  readonly #act: () => void
  #planned: { readonly dueMs: number; readonly cancel: () => void } | undefined

  constructor(host: NodeHost, act: () => void) {
    this.#host = host
    this.#act = act
  }

  get isSet(): boolean {
    return this.#planned !== undefined
  }

  set(waitMs: number): void {
    const dueMs = this.#host.nowMs() + waitMs
    if (this.#planned && this.#planned.dueMs <= dueMs) return
    this.#planned?.cancel()
    const cancel = this.#host.after(waitMs, () => {
      this.#planned = undefined
      this.#act()
    })
    this.#planned = { dueMs, cancel }
  }
}
