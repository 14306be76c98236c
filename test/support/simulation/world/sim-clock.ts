import { EPOCH_MS, type Scheduler } from '#src/lab/simulator/world/scheduler.ts'

/** A machine's wall clock, with an offset and a drift. A fault can make the clock jump. */
export class SimClock {
  readonly #scheduler: Scheduler
  readonly #offsetMs: number
  #skippedMs = 0
  readonly #rate: number
  #jumpedMs = 0

  constructor(scheduler: Scheduler, offsetMs = 0, rate = 1) {
    this.#scheduler = scheduler
    this.#offsetMs = offsetMs
    this.#rate = rate
  }

  wallMs(): number {
    return EPOCH_MS + this.#skippedMs + this.#offsetMs + this.#jumpedMs + this.#scheduler.nowMs * this.#rate
  }

  /** What a correct clock shows. */
  trueMs(): number {
    return EPOCH_MS + this.#skippedMs + this.#scheduler.nowMs
  }

  get isWrong(): boolean {
    return this.#jumpedMs !== 0
  }

  jump(ms: number): void {
    this.#jumpedMs += ms
  }

  /** Moves the clock for good, so a reboot does not correct it. A running process sees a clock jump. */
  skip(ms: number): void {
    this.#skippedMs += ms
  }

  correct(): void {
    this.#jumpedMs = 0
  }
}
