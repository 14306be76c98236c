import { errorMessage } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { between } from '../../../base/rng.ts'
import { type Deadline, every, type Runtime, withDeadline } from '../../../base/runtime-port.ts'
import type { ServerLoad } from '../../admission/server-load.ts'
import {
  addOutage,
  GRACE_MS,
  inheritOutages,
  MIN_OUTAGE_MS,
  type Outage,
  type PeerOutages,
  wasUnaffected,
} from './outages.ts'

const MIN_PROBE_INTERVAL_MS = 500
const MAX_PROBE_INTERVAL_MS = 1_000
const MAX_PROBE_TIMEOUT_MS = 30_000
/** Short enough that a success from before a stall has expired by the time that any server declares the outage. */
const RECENT_SUCCESS_MS = 1_200
/** Players get a message in each phase. It pauses their clocks for the grace period, so the next must arrive sooner. */
const PHASE_MS = GRACE_MS - 2_000
/** A probe takes about this many turns of the event loop. */
const TURNS_PER_PROBE = 4
const MAX_PROBES_WITHOUT_SUCCESS = TURNS_PER_PROBE + 2
/** A frozen Cassandra node fails fewer probes in this time, because the driver soon stops using it. */
const FLAPPING_FAILURES = 6
const FLAPPING_WINDOW_MS = 30_000

export interface OutageMonitorDeps {
  readonly store: { check(deadline: Deadline): Promise<void> }
  readonly load: Pick<ServerLoad, 'isLoopSaturated' | 'longTurnMs'>
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Probes the store, and remembers this server's recent outages. An outage is a gap between two successful probes, so it
 * also covers a frozen process. The gap is measured in wall time, which keeps running while a machine is suspended.
 *
 * Clients must not be able to cause an outage, so probes bypass the store's limit, and the time that the server spends
 * working in long turns does not count. Short turns do count, because a probe's response is still read promptly.
 */
export class OutageMonitor {
  /** When the cluster last came back from an outage, as of this server's start. */
  restartedAtMs = -Infinity
  /** The last lease renewal of any server. Unless it is set before `start`, all earlier time is an outage at first. */
  lastRenewal: PeerOutages | undefined
  readonly #deps: OutageMonitorDeps
  readonly #stop = new AbortController()
  #ended: readonly Outage[] = []
  /** Undefined until the monitor starts. */
  #lastSuccess: { readonly atMs: number; readonly longTurnMs: number } | undefined
  #probesSinceSuccess = 0
  /** The time in long turns since the last success, as last measured. */
  #knownLongTurnMs = 0
  /** When the latest probes failed, newest first. */
  #failedAtMs: readonly number[] = []
  /** Undefined until the registry has been read. */
  #peers: readonly PeerOutages[] | undefined

  constructor(deps: OutageMonitorDeps) {
    this.#deps = deps
  }

  /** Includes the current outage. A stuck store call can return before the probe does, and must see it too. */
  get outages(): readonly Outage[] {
    const current = this.#current()
    return current ? addOutage(this.#ended, this.#classify(current)) : this.#ended
  }

  /** The outages for this server's lease, or undefined until this server has read the other leases. */
  get published(): readonly Outage[] | undefined {
    return this.#peers ? this.outages.filter(({ isLocal }) => !isLocal) : undefined
  }

  /** True if the match clocks must stop, because no probe has succeeded for 3 s. */
  get isInOutage(): boolean {
    return this.#current() !== undefined
  }

  /**
   * True if the players should try another server. On a saturated server, a probe takes several long turns, so even a
   * healthy store can be silent for seconds. Such a server counts its probes instead of the time.
   */
  get hasLostStore(): boolean {
    return this.#deps.load.isLoopSaturated
      ? this.#probesSinceSuccess > MAX_PROBES_WITHOUT_SUCCESS
      : this.isInOutage
  }

  /** True while probes keep failing, even if the successes between them prevent an outage. */
  get isFlapping(): boolean {
    const ageMs = (index: number) =>
      this.#deps.runtime.monotonicNowMs() - (this.#failedAtMs[index] ?? -Infinity)
    return ageMs(0) < 2 * MAX_PROBE_INTERVAL_MS && ageMs(FLAPPING_FAILURES - 1) < FLAPPING_WINDOW_MS
  }

  /** Changes when an outage begins or ends, and every few seconds in between. */
  get phase(): string {
    const { startMs = 0, endMs = 0 } = this.outages.at(-1) ?? {}
    return this.isInOutage ? `${startMs} ${Math.floor((endMs - startMs) / PHASE_MS)}` : String(endMs)
  }

  /** True if a probe has just succeeded. It is false well before a stall becomes an outage. */
  get isStoreResponding(): boolean {
    return this.#deps.runtime.wallNowMs() - (this.#lastSuccess?.atMs ?? -Infinity) < RECENT_SUCCESS_MS
  }

  start(): void {
    const { runtime } = this.#deps
    this.#recordSuccess()
    // Until the registry shows a running peer, assume that there is none.
    this.#ended = inheritOutages([], this.lastRenewal, runtime.wallNowMs())

    const intervalMs = () =>
      between(runtime.random('outage-probes'), MIN_PROBE_INTERVAL_MS, MAX_PROBE_INTERVAL_MS)
    // Probes overlap, so that a slow store is no outage, and a lost probe does not hide a recovery.
    void every(runtime, this.#stop.signal, async () => void this.#probe(), intervalMs)
  }

  stop(): void {
    this.#stop.abort()
  }

  /** Handles the other servers' leases after each read of the registry. */
  recordPeers(peers: readonly PeerOutages[], lastRenewal?: PeerOutages): void {
    if (!this.#lastSuccess) return
    if (!this.#peers) {
      this.#recordSuccess()
      this.#ended = inheritOutages(peers, lastRenewal, this.#deps.runtime.wallNowMs())
      // An outage that starts at 0 is only the time before the cluster's first start.
      this.restartedAtMs = this.#ended.findLast(({ startMs }) => startMs > 0)?.endMs ?? -Infinity
    }
    this.#peers = peers

    const last = this.#ended.at(-1)
    if (last) this.#ended = [...this.#ended.slice(0, -1), this.#classify(last)]
  }

  async #probe(): Promise<void> {
    const { store, runtime, log } = this.#deps
    // Long turns would otherwise let every probe time out before its response is read.
    const timeoutMs = Math.min(
      MIN_OUTAGE_MS + TURNS_PER_PROBE * this.#longTurnsSinceSuccessMs(),
      MAX_PROBE_TIMEOUT_MS,
    )
    this.#probesSinceSuccess += 1
    try {
      await withDeadline(runtime, timeoutMs, (deadline) => store.check(deadline))
      this.#recordSuccess()
    } catch (error) {
      this.#failedAtMs = [runtime.monotonicNowMs(), ...this.#failedAtMs].slice(0, FLAPPING_FAILURES)
      log.debug('failed to probe the store', { error: errorMessage(error) })
    }
  }

  #recordSuccess(): void {
    const { load, runtime, log } = this.#deps
    const outage = this.#current()
    this.#lastSuccess = { atMs: runtime.wallNowMs(), longTurnMs: load.longTurnMs() }
    this.#probesSinceSuccess = 0
    this.#knownLongTurnMs = 0
    // After this server's clock has been set back, an outage in the future would pause its matches.
    this.#ended = this.#ended.filter(({ endMs }) => endMs <= runtime.wallNowMs() + GRACE_MS)
    if (!outage) return

    this.#ended = addOutage(this.#ended, this.#classify(outage))
    log.info('this server was frozen or could not use the store; any match clocks were paused', {
      outage_ms: outage.endMs - outage.startMs,
    })
  }

  #classify(outage: Outage): Outage {
    return this.#peers?.some((peer) => wasUnaffected(peer, outage)) ? { ...outage, isLocal: true } : outage
  }

  #current(): Outage | undefined {
    if (!this.#lastSuccess) return undefined

    const startMs = this.#lastSuccess.atMs
    const endMs = this.#deps.runtime.wallNowMs()
    // Every reading of a match clock comes here, and measuring the long turns takes a system call.
    if (endMs - startMs - this.#knownLongTurnMs < MIN_OUTAGE_MS) return undefined

    this.#knownLongTurnMs = this.#longTurnsSinceSuccessMs()
    return endMs - startMs - this.#knownLongTurnMs >= MIN_OUTAGE_MS ? { startMs, endMs } : undefined
  }

  #longTurnsSinceSuccessMs(): number {
    return this.#deps.load.longTurnMs() - (this.#lastSuccess?.longTurnMs ?? 0)
  }
}
