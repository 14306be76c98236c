/** A larger change of the system clock is a jump. Routine time synchronization makes smaller changes. */
const JUMP_THRESHOLD_MS = 1_000
/** The uncertainty from a jump of one hour shrinks to zero in ten hours. */
const UNCERTAINTY_DECAY = 10

interface ClockSources {
  /** The system's wall clock, which can jump. */
  readonly wallMs: () => number
  /** A monotonic clock. */
  readonly elapsedMs: () => number
  /** True for a server, whose clock check decides whether to follow a jump. */
  readonly ignoresJumps: boolean
}

/** A wall clock that runs on through a jump of the system clock, so a jump that is reversed leaves no trace. */
export class SteadyClock {
  readonly #sources: ClockSources
  /** The system time minus the monotonic time. */
  #systemOffsetMs: number
  #systemLeadMs = 0
  #lastNowMs = 0
  /** The sum of the jumps that this clock has followed, and when it forgets them. */
  #jumps = { totalMs: 0, untilMs: 0 }

  constructor(sources: ClockSources) {
    this.#sources = sources
    this.#systemOffsetMs = sources.wallMs() - sources.elapsedMs()
  }

  /** Returns whole milliseconds since the Unix epoch. Only a correction of over a second makes the value decrease. */
  nowMs(): number {
    const { wallMs, elapsedMs, ignoresJumps } = this.#sources
    const systemMs = wallMs()
    const changeMs = systemMs - elapsedMs() - this.#systemOffsetMs
    this.#systemOffsetMs += changeMs
    if (Math.abs(changeMs) > JUMP_THRESHOLD_MS) {
      this.#systemLeadMs += changeMs
      if (!ignoresJumps) this.followJump(changeMs)
    }

    this.#lastNowMs = Math.max(this.#lastNowMs, Math.floor(systemMs - this.#systemLeadMs))
    return this.#lastNowMs
  }

  /** Returns how far the system clock is ahead of this clock. */
  systemLeadMs(): number {
    this.nowMs()
    return this.#systemLeadMs
  }

  uncertaintyMs(): number {
    const remainingMs = (this.#jumps.untilMs - this.#sources.elapsedMs()) / UNCERTAINTY_DECAY
    return Math.max(0, Math.ceil(Math.min(this.#jumps.totalMs, remainingMs)))
  }

  correct(byMs: number): void {
    this.#systemLeadMs -= byMs
    if (byMs < -JUMP_THRESHOLD_MS) this.#lastNowMs = 0
  }

  /** Like `correct`, but the old time may have been the right one, so a jump ahead adds to the uncertainty. */
  followJump(byMs: number): void {
    this.correct(byMs)
    const atMs = this.#sources.elapsedMs()
    const totalMs =
      byMs + Math.min(atMs < this.#jumps.untilMs ? this.#jumps.totalMs : 0, this.uncertaintyMs())
    this.#jumps = { totalMs, untilMs: atMs + Math.abs(totalMs) * UNCERTAINTY_DECAY }
  }
}
