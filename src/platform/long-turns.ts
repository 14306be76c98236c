import { performance } from 'node:perf_hooks'

const SAMPLE_INTERVAL_MS = 250
/** A shorter freeze causes no outage, so it need not be distinguished from work. */
const MIN_FREEZE_MS = 2_000
/** The process's share of a core varies, so work may take this many times longer than the recent share suggests. */
const SHARE_MARGIN = 2
/** A longer sample counts only this much toward the share of a core, because it can contain a freeze. */
const MAX_SAMPLE_WEIGHT_MS = 1_000
/** The weight of the earlier samples. It is low, because a quota that is used up slows the process down at once. */
const DECAY = 0.5

/** Running totals. */
export interface LoopTimes {
  /** The time for which the event loop has not been idle. */
  readonly activeMs: number
  /** The CPU time of all threads, because the event loop can wait for the rules or the garbage collector. */
  readonly cpuMs: number
}

function readLoopTimes(): LoopTimes {
  const { user, system } = process.cpuUsage()
  return { activeMs: performance.now() - performance.nodeTiming.idleTime, cpuMs: (user + system) / 1_000 }
}

/**
 * Measures the time that the event loop has spent working in long turns. A frozen process uses no CPU time, so a freeze
 * does not count. Neither does a saturated loop with short turns, which still handles I/O promptly.
 *
 * Work takes longer in a process that gets only part of a core. With a tenth of a core, a garbage collection of 400 ms
 * takes a turn of 4 seconds. That is overload, and must not stop the match clocks as a freeze does. A long turn
 * therefore counts as a freeze only if its CPU time, at the recent share of a core, is far too little to explain it.
 */
export class LongTurns {
  readonly #read: () => LoopTimes
  readonly #timer = setInterval(() => this.#sample(), SAMPLE_INTERVAL_MS).unref()
  #sampledMs = 0
  #lastSample: LoopTimes
  /** Starts with a whole core. */
  #recent: LoopTimes = { activeMs: SAMPLE_INTERVAL_MS, cpuMs: SAMPLE_INTERVAL_MS }

  constructor(read = readLoopTimes) {
    this.#read = read
    this.#lastSample = read()
  }

  get totalMs(): number {
    return this.#sampledMs + this.#longTurnMs(this.#since(this.#read()))
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  #since({ activeMs, cpuMs }: LoopTimes): LoopTimes {
    return { activeMs: activeMs - this.#lastSample.activeMs, cpuMs: cpuMs - this.#lastSample.cpuMs }
  }

  #longTurnMs({ activeMs, cpuMs }: LoopTimes): number {
    const share = Math.min(1, this.#recent.cpuMs / this.#recent.activeMs)
    const wasFrozen = activeMs - (SHARE_MARGIN * cpuMs) / share >= MIN_FREEZE_MS
    return Math.max(0, (wasFrozen ? cpuMs : activeMs) - SAMPLE_INTERVAL_MS)
  }

  #sample(): void {
    const now = this.#read()
    const sample = this.#since(now)
    this.#lastSample = now
    this.#sampledMs += this.#longTurnMs(sample)

    const weight = MAX_SAMPLE_WEIGHT_MS / Math.max(MAX_SAMPLE_WEIGHT_MS, sample.activeMs)
    this.#recent = {
      activeMs: DECAY * this.#recent.activeMs + weight * sample.activeMs,
      cpuMs: DECAY * this.#recent.cpuMs + weight * sample.cpuMs,
    }
  }
}
