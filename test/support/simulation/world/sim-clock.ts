import { EPOCH_MS, type Scheduler } from '#src/lab/simulator/world/scheduler.ts'

/** About the fastest rate at which a time daemon adjusts a clock. */
export const FAULTY_DRIFT_RATE = 0.08

/** A machine's wall clock, with an offset and a drift. A fault can make the clock jump, or drift much faster. */
export class SimClock {
  readonly #scheduler: Scheduler
  readonly #offsetMs: number
  #skippedMs = 0
  readonly #rate: number
  #jumpedMs = 0
  #drift = { startMs: 0, totalMs: 0 }

  constructor(scheduler: Scheduler, offsetMs = 0, rate = 1) {
    this.#scheduler = scheduler
    this.#offsetMs = offsetMs
    this.#rate = rate
  }

  wallMs(): number {
    return EPOCH_MS + this.#skippedMs + this.#offsetMs + this.errorMs + this.#scheduler.nowMs * this.#rate
  }

  /** How far faults have moved the clock. */
  get errorMs(): number {
    const { startMs, totalMs } = this.#drift
    const driftedMs = Math.min(Math.abs(totalMs), (this.#scheduler.nowMs - startMs) * FAULTY_DRIFT_RATE)
    return this.#jumpedMs + Math.sign(totalMs) * driftedMs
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

  /** Moves the clock gradually, so that no process sees a jump. */
  drift(totalMs: number): void {
    this.#drift = { startMs: this.#scheduler.nowMs, totalMs }
  }

  /** Moves the clock for good, so a reboot does not correct it. A running process sees a clock jump. */
  skip(ms: number): void {
    this.#skippedMs += ms
  }

  correct(): void {
    this.#jumpedMs = 0
  }
}
