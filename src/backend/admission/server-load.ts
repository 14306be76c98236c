import type { Runtime } from '../../base/runtime-port.ts'

/** Clients reconnect once a pong is a second late, so a server must notice a sudden overload much sooner. */
const MIN_SAMPLE_MS = 250
/** The event loop is saturated if it works for this share of a sample. */
const SATURATED_UTILIZATION = 0.9
/** Bridges a short lull. A longer memory would delay the failover from a server that has already caught up. */
const MEMORY_MS = 2_000
/** The time constant of the moving average. */
const AVERAGE_MS = 10_000

export interface SaturationDeps {
  readonly storeLimit: { readonly inFlight: number; readonly current: number; readonly isOverloaded: boolean }
  /** Returns the total time that the event loop has been idle. */
  readonly idleMs?: () => number
  readonly runtime: Pick<Runtime, 'monotonicNowMs'>
}

/**
 * Measures how close this server is to its two bottlenecks, the event loop and the store. It has no timer, because an
 * overloaded event loop runs timers late. Each read takes a sample if one is due, and `LiveFeeds` reads every second.
 *
 * Players can cause saturation, so it never makes a server unhealthy, and never pauses all of its matches.
 */
export class Saturation {
  readonly #deps: SaturationDeps
  readonly #idleMs: () => number
  #lastSample: { readonly atMs: number; readonly idleMs: number }
  #saturatedAtMs = -Infinity
  #average = 0

  constructor(deps: SaturationDeps) {
    const { runtime, idleMs = () => runtime.monotonicNowMs() } = deps
    this.#deps = deps
    this.#idleMs = idleMs
    this.#lastSample = { atMs: runtime.monotonicNowMs(), idleMs: idleMs() }
  }

  /** The recent utilization of the event loop or of the store limit, whichever is higher, from 0 to 1. */
  get ratio(): number {
    this.#sample()
    return this.#average
  }

  /** True if the event loop has recently had almost no idle time. */
  get isLoopSaturated(): boolean {
    this.#sample()
    return this.#deps.runtime.monotonicNowMs() - this.#saturatedAtMs < MEMORY_MS
  }

  get isSaturated(): boolean {
    return this.isLoopSaturated || this.#deps.storeLimit.isOverloaded
  }

  #sample(): void {
    const { runtime, storeLimit } = this.#deps
    const atMs = runtime.monotonicNowMs()
    const elapsedMs = atMs - this.#lastSample.atMs
    if (elapsedMs < MIN_SAMPLE_MS) return

    const idleMs = this.#idleMs()
    const loopUtilization = 1 - (idleMs - this.#lastSample.idleMs) / elapsedMs
    this.#lastSample = { atMs, idleMs }
    if (loopUtilization >= SATURATED_UTILIZATION) this.#saturatedAtMs = atMs

    const utilization = Math.min(1, Math.max(loopUtilization, storeLimit.inFlight / storeLimit.current))
    this.#average += (utilization - this.#average) * (1 - Math.exp(-elapsedMs / AVERAGE_MS))
  }
}
