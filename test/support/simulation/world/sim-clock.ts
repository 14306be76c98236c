import { EPOCH_MS, type Scheduler } from '../../../../src/lab/simulator/world/scheduler.ts'

/** A machine's wall clock, with an offset and a drift. A fault can make the clock jump. */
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

  /** Whether the clock has jumped since the last call to `synchronize`. */
  get wasSet(): boolean {
    return this.#wasSet
  }

  jump(ms: number): void {
    this.#jumpedMs += ms
    this.#wasSet = true
  }

  /** Moves the clock for good, so a reboot does not correct it. A running process sees a clock jump. */
  skip(ms: number): void {
    this.#offsetMs += ms
  }

  correct(): void {
    this.#jumpedMs = 0
  }

  /** Corrects the clock and clears `wasSet`, as a reboot does. */
  synchronize(): void {
    this.correct()
    this.#wasSet = false
  }
}
