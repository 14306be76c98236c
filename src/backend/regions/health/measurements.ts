import type { Runtime } from '../../../base/runtime-port.ts'
import { REGISTRY_INTERVAL_MS } from '../discovery/intervals.ts'
import type { OutageMonitor } from '../outages/outage-monitor.ts'
import type { HealthProblem } from './health-problems.ts'

export const TICK_MS = 1_000
/** How long a busy tick, a freeze or a read of the leases counts as recent. */
export const RECENT_MS = 3 * REGISTRY_INTERVAL_MS
/** A tick is busy if the event loop was idle for less than this. */
const MIN_IDLE_MS = 50
/** Returning players come in waves, so a shorter lull does not end a busy period. */
const MAX_LULL_MS = 8_000
/** A registry call that waits this long counts as a failure, and so does a freeze that delays a tick this much. */
const SLOW_MS = 1_000
/**
 * A reliable server must be clearly faster than a slow one. Suppose that the store takes about a second for everyone.
 * With only one limit, `eu` at 1,050 ms would find `us` at 950 ms reliable, and send its players there for nothing.
 */
const RELIABLE_SLOW_MS = SLOW_MS / 2
/**
 * A reliable server has run without trouble for this long. When the store recovers, `us` can notice that a few seconds
 * before `eu`, and a new server has not seen the outage at all. Neither shows that something is wrong with `eu`.
 */
const RELIABLE_AFTER_MS = 10_000

export type StoreProbes = Pick<OutageMonitor, 'isInOutage' | 'isFlapping'>

/**
 * Measures this server's own trouble with the store and with its machine. `ServerHealth` decides what follows from it.
 *
 * Suppose that a lease renewal on `eu` takes 3 s. The link to the store may be bad, the machine may have frozen, or a
 * flood of requests may have kept the event loop from reading the response. The flood must not count. Otherwise, anyone
 * could make `eu` unhealthy, and its players would then overload the next server.
 *
 * The event loop's idle time separates these cases. A server that waits for the store is idle, and a process that is
 * frozen while it waits looks idle too. A flooded server is not idle. Each of these events is therefore one failure:
 *
 * - A registry call, which is a lease renewal or a read of the leases, fails (`store`).
 * - The event loop is idle for over a second during a registry call (`slow`).
 * - A tick comes over a second late although the event loop was idle, so the process was frozen (`slow`). A freeze
 *   counts once, however long it lasts, so only a server that keeps freezing becomes unhealthy.
 * - At a tick, the store's probes show an outage or keep failing (`store`). Probes are conditional writes, so they
 *   also catch a store that still accepts lease renewals, but cannot start a session.
 *
 * A busy server drops these failures (see `canLoadExplainFailures`), but they still keep it from being reliable.
 */
export class Measurements {
  hasLastCallFailed = true
  readonly #runtime: Runtime
  /** Returns the total time for which the event loop has been idle. */
  readonly #idleMs: () => number
  readonly #failures: HealthProblem[] = []
  /** Infinity while no registry call is in flight. */
  #callStartedAtMs = Infinity
  #slowOrFailedAtMs: number
  #frozenAtMs = -Infinity
  #ticksSinceBusy = Infinity
  #ticksInOutage = 0
  #busySinceMs = 0
  #idleAtLastTickMs: number | undefined

  constructor(runtime: Runtime, idleMs = () => runtime.monotonicNowMs()) {
    this.#runtime = runtime
    this.#idleMs = idleMs
    this.#slowOrFailedAtMs = runtime.monotonicNowMs()
  }

  /** The wall time at which the busy period began, or undefined if neither of the last two ticks was busy. */
  get busySinceMs(): number | undefined {
    return this.#ticksSinceBusy < 2 ? this.#busySinceMs : undefined
  }

  get wasRecentlyFrozen(): boolean {
    return this.#ageMs(this.#frozenAtMs) < RECENT_MS
  }

  /**
   * True if this server's own load can explain a failure, which it can for 6 s after a busy tick. But load only delays
   * probes, and cannot make all of them fail for long. Once an outage has lasted for six ticks, failures count again.
   */
  get canLoadExplainFailures(): boolean {
    const wasRecentlyBusy = this.#ticksSinceBusy * TICK_MS < RECENT_MS
    const isOutageLasting = this.#ticksInOutage * TICK_MS >= RECENT_MS
    return wasRecentlyBusy && !isOutageLasting
  }

  /** True after 10 s without a failure, and without a registry call that took over half a second for any reason. */
  get hasStoreWorkedWell(): boolean {
    const isWaiting = this.#ageMs(this.#callStartedAtMs) > RELIABLE_SLOW_MS
    return !isWaiting && !this.hasLastCallFailed && this.#ageMs(this.#slowOrFailedAtMs) >= RELIABLE_AFTER_MS
  }

  /** Returns the failures since the last call, oldest first. */
  takeFailures(): HealthProblem[] {
    return this.#failures.splice(0)
  }

  /** Call this every `TICK_MS`. The first tick has no idle time to measure, so a new server starts out as busy. */
  tick({ isInOutage, isFlapping }: StoreProbes): void {
    const totalIdleMs = this.#idleMs()
    const idleMs = totalIdleMs - (this.#idleAtLastTickMs ?? totalIdleMs)
    this.#idleAtLastTickMs = totalIdleMs
    this.#ticksInOutage = isInOutage ? this.#ticksInOutage + 1 : 0
    this.#trackBusyPeriod(idleMs)

    if (idleMs > TICK_MS + SLOW_MS) {
      this.#frozenAtMs = this.#runtime.monotonicNowMs()
      this.#recordFailure('slow')
    }
    // A frozen process sends no probes, so a freeze also looks like an outage. It must not count twice.
    if ((isInOutage || isFlapping) && !this.wasRecentlyFrozen) this.#recordFailure('store')
  }

  /** Runs a registry call, and resolves with true if it was fast. */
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

  #trackBusyPeriod(idleMs: number): void {
    if (idleMs >= MIN_IDLE_MS) {
      // A freeze skips ticks, so count those too.
      this.#ticksSinceBusy += Math.max(1, Math.round(idleMs / TICK_MS))
      return
    }
    const isNewPeriod = this.#ticksSinceBusy * TICK_MS >= MAX_LULL_MS
    if (isNewPeriod) this.#busySinceMs = this.#runtime.wallNowMs() - TICK_MS
    this.#ticksSinceBusy = 0
  }

  #recordFailure(problem: HealthProblem): void {
    if (!this.canLoadExplainFailures) this.#failures.push(problem)
    this.#slowOrFailedAtMs = this.#runtime.monotonicNowMs()
  }

  #ageMs(atMs: number): number {
    return this.#runtime.monotonicNowMs() - atMs
  }
}
