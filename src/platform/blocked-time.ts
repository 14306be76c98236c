import { startCpuTimer } from './cpu-timer.ts'

const SAMPLE_INTERVAL_MS = 250

/**
 * Measures how long the event loop has been blocked by its own work. A frozen process uses no CPU time, so a freeze does
 * not count. Neither does a busy loop with short turns, which still handles I/O promptly.
 */
export class BlockedTime {
  readonly #timer = setInterval(() => this.#sample(), SAMPLE_INTERVAL_MS).unref()
  #sampledMs = 0
  #cpuMsSinceSample = startCpuTimer()

  get totalMs(): number {
    return this.#sampledMs + Math.max(0, this.#cpuMsSinceSample() - SAMPLE_INTERVAL_MS)
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  #sample(): void {
    this.#sampledMs = this.totalMs
    this.#cpuMsSinceSample = startCpuTimer()
  }
}
