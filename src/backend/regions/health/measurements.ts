import type { Runtime } from '../../../base/runtime-port.ts'
import type { ServerLoad } from '../../admission/server-load.ts'
import { REGISTRY_INTERVAL_MS } from '../discovery/intervals.ts'
import type { OutageMonitor } from '../outages/outage-monitor.ts'
import type { HealthProblem } from './health-problems.ts'

export const TICK_MS = 1_000
/** How long sustained saturation, a freeze or a read of the leases counts as recent. */
export const RECENT_MS = 3 * REGISTRY_INTERVAL_MS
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
export type MeasuredLoad = Pick<ServerLoad, 'idleMs' | 'sustainedAtMs'>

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
 * A saturated server drops these failures (see `canLoadExplainFailures`), but they still keep it from being reliable.
 */
export class Measurements {
  hasLastCallFailed = true
  readonly #runtime: Runtime
  readonly #load: MeasuredLoad
  readonly #failures: HealthProblem[] = []
  /** Infinity while no registry call is in flight. */
  #callStartedAtMs = Infinity
  #slowOrFailedAtMs: number
  #frozenAtMs = -Infinity
  #ticksInOutage = 0
  #idleAtLastTickMs: number | undefined

  constructor(runtime: Runtime, load: MeasuredLoad) {
    this.#runtime = runtime
    this.#load = load
    this.#slowOrFailedAtMs = runtime.monotonicNowMs()
  }

  get wasRecentlyFrozen(): boolean {
    return this.#ageMs(this.#frozenAtMs) < RECENT_MS
  }

  /**
   * True for 6 s after the event loop was saturated for a whole second. But load only delays probes, and cannot make
   * all of them fail for long. Once an outage has lasted for six ticks, failures count again.
   */
  get canLoadExplainFailures(): boolean {
    const isOutageLasting = this.#ticksInOutage * TICK_MS >= RECENT_MS
    return this.#ageMs(this.#load.sustainedAtMs) < RECENT_MS && !isOutageLasting
  }

  /** True after 10 s without a failure, and without a registry call that took over half a second for any reason. */
  get hasRunWithoutTrouble(): boolean {
    const isWaiting = this.#ageMs(this.#callStartedAtMs) > RELIABLE_SLOW_MS
    return !isWaiting && !this.hasLastCallFailed && this.#ageMs(this.#slowOrFailedAtMs) >= RELIABLE_AFTER_MS
  }

  /** Returns the failures since the last call, oldest first. */
  takeFailures(): HealthProblem[] {
    return this.#failures.splice(0)
  }

  /** Call this every `TICK_MS`. */
  tick({ isInOutage, isFlapping }: StoreProbes): void {
    const totalIdleMs = this.#load.idleMs()
    const idleMs = totalIdleMs - (this.#idleAtLastTickMs ?? totalIdleMs)
    this.#idleAtLastTickMs = totalIdleMs
    this.#ticksInOutage = isInOutage ? this.#ticksInOutage + 1 : 0

    if (idleMs > TICK_MS + SLOW_MS) {
      this.#frozenAtMs = this.#runtime.monotonicNowMs()
      this.#recordFailure('slow')
    }
    // A frozen process sends no probes, so a freeze also looks like an outage. It must not count twice.
    if ((isInOutage || isFlapping) && !this.wasRecentlyFrozen) this.#recordFailure('store')
  }

  /** Runs a registry call, and resolves with true if it was fast. */
  async timeCall(call: () => Promise<void>): Promise<boolean> {
    const idleBeforeMs = this.#load.idleMs()
    this.#callStartedAtMs = this.#runtime.monotonicNowMs()
    try {
      await call()
      this.hasLastCallFailed = false
      const wasSlow = this.#load.idleMs() - idleBeforeMs > SLOW_MS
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
    if (!this.canLoadExplainFailures) this.#failures.push(problem)
    this.#slowOrFailedAtMs = this.#runtime.monotonicNowMs()
  }

  #ageMs(atMs: number): number {
    return this.#runtime.monotonicNowMs() - atMs
  }
}
