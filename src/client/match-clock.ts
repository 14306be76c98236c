/** A server's reading of the match clock. Only a running match with rules has one. */
export interface ClockReading {
  readonly now_ms?: number
  /** How much longer the clock stands still. */
  readonly resumes_in_ms?: number
}

/** A response that took longer may have spent that time on its way back, so the age of its reading is unknown. */
const MAX_ROUND_TRIP_MS = 1_000
/** A reading that is behind by less than this was only delayed. Adopting it would make a countdown flicker. */
const MAX_JITTER_MS = 250
/** If the device's two clocks disagree by more than this, the device has slept or its clock was changed. */
const MAX_DRIFT_MS = 1_000
/** A shorter pause can be only the difference between two servers' clocks. */
const MIN_PAUSE_MS = 1_000

const wallOffsetMs = () => Date.now() - performance.now()

/** Estimates match time from the last reading and the device's monotonic clock. */
export class MatchClock {
  readonly #requestReading: () => void
  #last: { readonly nowMs: number; readonly resumesInMs: number; readonly atMs: number } | undefined
  #stoppedAtMs: number | undefined
  #wallOffsetMs = wallOffsetMs()

  constructor(requestReading: () => void) {
    this.#requestReading = requestReading
  }

  nowMs(): number | undefined {
    if (this.#last && this.#stoppedAtMs === undefined) this.#detectSleep()
    return this.#estimate(this.#stoppedAtMs ?? performance.now())
  }

  isPaused(): boolean {
    if (!this.#last || this.#stoppedAtMs !== undefined) return false

    const { resumesInMs, atMs } = this.#last
    return resumesInMs >= MIN_PAUSE_MS && performance.now() < atMs + resumesInMs
  }

  /**
   * `requestedAtMs` is the monotonic time of the HTTP request. Socket messages have none, because they arrive in order.
   */
  apply({ now_ms: nowMs, resumes_in_ms: resumesInMs = 0 }: ClockReading, requestedAtMs?: number): void {
    if (nowMs === undefined || this.#stoppedAtMs !== undefined) return

    const atMs = performance.now()
    if (this.#last && requestedAtMs !== undefined) {
      const wasOvertaken = this.#last.atMs > requestedAtMs
      if (wasOvertaken || atMs - requestedAtMs > MAX_ROUND_TRIP_MS) return
    }

    const estimateMs = this.#estimate(atMs) ?? nowMs
    const isJitter = nowMs < estimateMs && estimateMs - nowMs < MAX_JITTER_MS
    this.#last = { nowMs: isJitter ? estimateMs : nowMs, resumesInMs, atMs }
  }

  stop(): void {
    this.#stoppedAtMs ??= performance.now()
  }

  #estimate(atMs: number): number | undefined {
    const last = this.#last
    return last && Math.round(last.nowMs + Math.max(0, atMs - last.atMs - last.resumesInMs))
  }

  /** The monotonic clock can stand still during sleep. Only a server can distinguish that from a changed wall clock. */
  #detectSleep(): void {
    if (Math.abs(wallOffsetMs() - this.#wallOffsetMs) <= MAX_DRIFT_MS) return
    this.#wallOffsetMs = wallOffsetMs()
    this.#requestReading()
  }
}
