/** A larger change of the system clock is a jump. Routine time synchronization makes smaller changes. */
const JUMP_THRESHOLD_MS = 1_000
/** A jump is ignored until it has lasted this long. */
export const JUMP_DELAY_MS = 30_000
/**
 * How fast the uncertainty shrinks, as a fraction of elapsed time. The uncertainty from a one-hour jump reaches zero
 * after ten hours.
 */
const DECAY_RATE = 0.1

interface ClockSources {
  /** The system's wall clock, which can jump. */
  readonly wallMs: () => number
  /** A monotonic clock. */
  readonly elapsedMs: () => number
  readonly onJump: (jumpMs: number) => void
}

/**
 * A wall clock that ignores a jump of the system clock at first, and forgets a jump that is reversed.
 *
 * If the jump lasts, either the old time or the new time could be wrong, so the clock keeps both as bounds. Timestamps
 * use the upper bound, so they do not go back. Expiry checks use the lower bound, so nothing expires early. The gap
 * between the bounds is the uncertainty. It shrinks as both bounds converge on the system time.
 */
export class SteadyClock {
  readonly #sources: ClockSources
  readonly #jumpDelayMs: number
  /** An offset is a wall time minus the monotonic time. */
  #systemOffset: number
  #maxOffset: number
  #minOffset: number
  #offsetBeforeJump = Infinity
  #followsSystemFromMs = -Infinity
  #readAtMs: number
  #lastNowMs = 0

  constructor(sources: ClockSources, jumpDelayMs = JUMP_DELAY_MS) {
    this.#sources = sources
    this.#jumpDelayMs = jumpDelayMs
    this.#readAtMs = sources.elapsedMs()
    this.#systemOffset = sources.wallMs() - this.#readAtMs
    this.#maxOffset = this.#systemOffset
    this.#minOffset = this.#systemOffset
  }

  /** Returns whole milliseconds since the Unix epoch. The value decreases only when a wrong time is corrected. */
  nowMs(): number {
    const elapsedMs = this.#read()
    this.#lastNowMs = Math.max(this.#lastNowMs, Math.floor(elapsedMs + this.#maxOffset))
    return this.#lastNowMs
  }

  uncertaintyMs(): number {
    const elapsedMs = this.#read()
    return Math.max(
      0,
      Math.ceil(Math.max(this.#lastNowMs, elapsedMs + this.#maxOffset) - (elapsedMs + this.#minOffset)),
    )
  }

  /** Returns how far the system clock is ahead of this clock. */
  systemLeadMs(): number {
    this.#read()
    return this.#systemOffset - this.#maxOffset
  }

  /** Ignores the system clock's jump until `trustSystem` is called, however long the jump lasts. */
  distrustSystem(): void {
    this.#followsSystemFromMs = Infinity
  }

  trustSystem(): void {
    this.#followsSystemFromMs = Math.min(this.#followsSystemFromMs, this.#read() + this.#jumpDelayMs)
  }

  /** Moves the clock to a time that is known to be right, which leaves no uncertainty. */
  correct(byMs: number): void {
    this.distrustSystem()
    this.#reset(this.#maxOffset + byMs)
  }

  #reset(offset: number): void {
    this.#maxOffset = offset
    this.#minOffset = offset
    this.#lastNowMs = 0
  }

  #read(): number {
    const elapsedMs = this.#sources.elapsedMs()
    const offset = this.#sources.wallMs() - elapsedMs
    const change = offset - this.#systemOffset
    this.#systemOffset = offset
    if (Math.abs(change) > JUMP_THRESHOLD_MS) {
      this.#followsSystemFromMs = Math.max(this.#followsSystemFromMs, elapsedMs + this.#jumpDelayMs)
      // If the bounds are apart, the clock has followed an earlier jump, and this one may reverse it.
      if (this.#maxOffset - this.#minOffset < JUMP_THRESHOLD_MS) this.#offsetBeforeJump = this.#maxOffset
      else if (Math.abs(offset - this.#offsetBeforeJump) < JUMP_THRESHOLD_MS) this.#reset(offset)
      this.#sources.onJump(change)
    } else {
      // A small change is normal clock drift, so apply it to both bounds.
      this.#maxOffset += change
      this.#minOffset += change
    }

    if (elapsedMs >= this.#followsSystemFromMs) {
      const decay = (elapsedMs - Math.max(this.#readAtMs, this.#followsSystemFromMs)) * DECAY_RATE
      this.#maxOffset = Math.max(offset, this.#maxOffset - decay)
      this.#minOffset = Math.min(offset, this.#minOffset + decay)
    }
    this.#readAtMs = elapsedMs
    return elapsedMs
  }
}
