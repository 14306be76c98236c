/**
 * A wall clock change above this threshold counts as a jump. Routine time synchronization makes smaller
 * changes.
 */
const JUMP_THRESHOLD_MS = 1_000
/** How fast the uncertainty shrinks, as a fraction of elapsed time. A one-hour jump decays in ten hours. */
const DECAY_RATE = 0.1

interface ClockSources {
  /** The system's wall clock, which can jump. */
  readonly wallMs: () => number
  /** A monotonic clock. */
  readonly elapsedMs: () => number
  readonly onJump: (jumpMs: number) => void
}

/**
 * A wall clock that tolerates jumps. After a jump, either the old time or the new time could be wrong, so the
 * clock tracks both.
 *
 * Timestamps use the later time, so they never decrease. Expiry uses the earlier time, so a jump never
 * expires anything early. The difference between the two is the uncertainty, and it shrinks as both converge
 * on the system's wall clock.
 */
export class SteadyClock {
  readonly #sources: ClockSources
  /** Offsets from the monotonic clock: the one last observed, and the upper and lower bounds. */
  #lastOffset: number
  #maxOffset: number
  #minOffset: number
  #readAtMs: number
  #lastNowMs = 0

  constructor(sources: ClockSources) {
    this.#sources = sources
    this.#readAtMs = sources.elapsedMs()
    this.#lastOffset = sources.wallMs() - this.#readAtMs
    this.#maxOffset = this.#lastOffset
    this.#minOffset = this.#lastOffset
  }

  /** Returns whole milliseconds since the Unix epoch. The value never decreases. */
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

  #read(): number {
    const elapsedMs = this.#sources.elapsedMs()
    const offset = this.#sources.wallMs() - elapsedMs
    const change = offset - this.#lastOffset
    const isJump = Math.abs(change) > JUMP_THRESHOLD_MS
    // Time that passed before a jump does not count toward its decay.
    const decay = isJump ? 0 : (elapsedMs - this.#readAtMs) * DECAY_RATE
    this.#readAtMs = elapsedMs
    this.#lastOffset = offset
    if (isJump) this.#sources.onJump(change)
    else {
      // Small changes are normal drift, so both bounds follow them.
      this.#maxOffset += change
      this.#minOffset += change
    }
    this.#maxOffset = Math.max(offset, this.#maxOffset - decay)
    this.#minOffset = Math.min(offset, this.#minOffset + decay)
    return elapsedMs
  }
}
