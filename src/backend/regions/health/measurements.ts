import type { Runtime } from '../../../base/runtime-port.ts'
import { REGISTRY_INTERVAL_MS } from '../discovery/intervals.ts'
import type { OutageMonitor } from '../outages/outage-monitor.ts'
import type { HealthProblem } from './health-problems.ts'

export const TICK_MS = 1_000
export const RECENT_MS = 3 * REGISTRY_INTERVAL_MS
/** A server with less idle time in a tick is busy, and its checks can fail for that reason alone. */
const MIN_IDLE_MS = 50
/** Returning players come in waves, so a shorter lull does not end a busy period. */
const MAX_LULL_MS = 8_000
/** A registry call that waits this long counts as a failure, and so does a pause of the process. */
const SLOW_MS = 1_000
/** A reliable peer must be clearly faster, so that a store that is slow for everyone makes no server unhealthy. */
const RELIABLE_SLOW_MS = SLOW_MS / 2
/** A reliable peer has run without a failure for this long. A newer server may have missed the store's outage. */
const RELIABLE_AFTER_MS = 10_000

export type StoreProbes = Pick<OutageMonitor, 'isInOutage' | 'isFlapping'>

/** What a server observes about its event loop and the store. `server-health.ts` decides what follows from it. */
export class Measurements {
  /** The failures that the rule has not yet counted. */
  readonly failures: HealthProblem[] = []
  hasLastCallFailed = true
  readonly #runtime: Runtime
  readonly #idleMs: () => number
  #callStartedAtMs = Infinity
  #slowOrFailedAtMs: number
  #pausedAtMs = -Infinity
  #idleTicks = Infinity
  #busySinceMs = 0
  #idleAtTickMs: number | undefined
  #outageTicks = 0

  constructor(runtime: Runtime, idleMs = () => runtime.monotonicNowMs()) {
    this.#runtime = runtime
    this.#idleMs = idleMs
    this.#slowOrFailedAtMs = runtime.monotonicNowMs()
  }

  /** The wall time at which the busy period began, or undefined while the event loop has idle time. */
  get busySinceMs(): number | undefined {
    return this.#idleTicks < 2 ? this.#busySinceMs : undefined
  }

  get wasPaused(): boolean {
    return this.#ageMs(this.#pausedAtMs) < RECENT_MS
  }

  /** True if this server's own load can explain a failed check. Load delays probes, but cannot make all of them fail for long. */
  get isTooBusyToCheck(): boolean {
    return Math.max(this.#idleTicks, this.#outageTicks) * TICK_MS < RECENT_MS
  }

  get hasStoreWorkedWell(): boolean {
    const isWaiting = this.#ageMs(this.#callStartedAtMs) > RELIABLE_SLOW_MS
    return !isWaiting && !this.hasLastCallFailed && this.#ageMs(this.#slowOrFailedAtMs) >= RELIABLE_AFTER_MS
  }

  tick({ isInOutage, isFlapping }: StoreProbes): void {
    const idleMs = this.#idleMs() - (this.#idleAtTickMs ?? this.#idleMs())
    this.#idleAtTickMs = this.#idleMs()
    this.#outageTicks = isInOutage ? this.#outageTicks + 1 : 0

    if (this.#idleTicks * TICK_MS >= MAX_LULL_MS) this.#busySinceMs = this.#runtime.wallNowMs() - TICK_MS
    // A pause of the process skips ticks.
    this.#idleTicks = idleMs < MIN_IDLE_MS ? 0 : this.#idleTicks + Math.max(1, Math.round(idleMs / TICK_MS))

    if (idleMs > TICK_MS + SLOW_MS) {
      this.#pausedAtMs = this.#runtime.monotonicNowMs()
      this.#recordFailure('slow')
    }
    // A pause also looks like an outage, and must not count twice.
    if ((isInOutage || isFlapping) && !this.wasPaused) this.#recordFailure('store')
  }

  /** Resolves to true if the call was fast. */
  async timeCall(call: () => Promise<void>): Promise<boolean> {
    const idleBeforeMs = this.#idleMs()
    this.#callStartedAtMs = this.#runtime.monotonicNowMs()
    try {
      await call()
      this.hasLastCallFailed = false
      const wasSlow = this.#idleMs() - idleBeforeMs > SLOW_MS
      if (wasSlow) this.#recordFailure('slow')
      return !wasSlow
    } catch (error) {
      this.hasLastCallFailed = true
      this.#recordFailure('store')
      throw error
    } finally {
      const nowMs = this.#runtime.monotonicNowMs()
      if (nowMs - this.#callStartedAtMs > RELIABLE_SLOW_MS) this.#slowOrFailedAtMs = nowMs
      this.#callStartedAtMs = Infinity
    }
  }

  #recordFailure(problem: HealthProblem): void {
    if (!this.isTooBusyToCheck) this.failures.push(problem)
    this.#slowOrFailedAtMs = this.#runtime.monotonicNowMs()
  }

  #ageMs(atMs: number): number {
    return this.#runtime.monotonicNowMs() - atMs
  }
}
