import type { Runtime } from '../../../base/runtime-port.ts'
import type { ServerLease } from '../discovery/server-registry.ts'
import { MAX_OUTAGES, type Outage } from '../outages/outages.ts'
import { RECENT_MS } from './measurements.ts'

/**
 * A peer has stopped renewing after this many missed renewals, which is 4 to 6 s after its last one. That is enough to
 * pause its players' matches. One missed renewal is normal, because the servers' timers drift.
 */
export const STOPPED_AFTER_RENEWALS = 2
/**
 * A lease is stale after this many missed renewals, which is 6 to 8 s after its last one. Its server then loses its
 * background duties, and its region can become unavailable.
 */
export const STALE_AFTER_RENEWALS = 3
/** About an hour. A match without followers can be read long after its servers have failed. */
const FORGET_AFTER_RENEWALS = 1_800

/** What the leases have shown about one run of another server. A run lasts from a server's start until it stops. */
export interface PeerRun {
  /** The run's last lease that reported no problem. */
  lease: ServerLease
  /** When the run renewed that lease, on this server's clock. */
  aliveAtMs: number
  /** How often this server has renewed its own lease since then. */
  missedRenewals: number
  /** The earlier intervals in which the run did not renew its lease, oldest first. */
  endedFailures: readonly Outage[]
  /** True if the last renewal was the run's first, or ended a failure. */
  hasJustAppeared: boolean
}

/**
 * Tracks the other servers' lease renewals. `ServerHealth`, `PeerMonitor` and `RegionHealth` all read this one record.
 * A lease that reports a problem does not count as a renewal, so an unhealthy peer looks like one that has crashed.
 *
 * A lease's age counts in this server's own renewals, and not in seconds. Suppose that the store stalls for a minute.
 * Every lease is then a minute old, although no server has failed. But this server could not renew its lease either, so
 * no peer has missed a renewal.
 */
export class PeerLeases {
  readonly #runtime: Runtime
  readonly #runs = new Map<string, PeerRun>()
  #readAtMs = -Infinity
  #wasReadLate = false

  constructor(runtime: Runtime) {
    this.#runtime = runtime
  }

  /** The keys are run IDs. */
  get runs(): ReadonlyMap<string, Readonly<PeerRun>> {
    return this.#runs
  }

  /** The wall time of the last call to `record`. */
  get readAtMs(): number {
    return this.#readAtMs
  }

  /** The leases that the last read found renewed. There are none after a long gap, because they can be old by then. */
  get freshLeases(): ServerLease[] {
    return this.#wasReadLate ? [] : this.#renewedLeases()
  }

  /** True if a reliable peer renewed its lease between the last two reads. */
  get hasReliableLease(): boolean {
    return this.#renewedLeases().some((lease) => lease.isReliable)
  }

  hasStoppedRenewing(runId: string): boolean {
    return (this.#runs.get(runId)?.missedRenewals ?? 0) >= STOPPED_AFTER_RENEWALS
  }

  /** Returns how often this server has renewed its own lease while the peer's `lease` has stayed unchanged. */
  missedRenewals(lease: ServerLease): number {
    const run = this.#runs.get(runIdOf(lease))
    return run?.lease.renewedAt === lease.renewedAt ? run.missedRenewals : 0
  }

  /** Records the leases of the peers that report no problem. Call it once per renewal of this server's lease. */
  record(leases: readonly ServerLease[]): void {
    const nowMs = this.#runtime.wallNowMs()
    for (const run of this.#runs.values()) run.missedRenewals += 1
    for (const lease of leases) this.#recordLease(lease, nowMs)
    for (const [runId, { missedRenewals }] of this.#runs)
      if (missedRenewals >= FORGET_AFTER_RENEWALS) this.#runs.delete(runId)

    this.#wasReadLate = this.#readAtMs > -Infinity && nowMs - this.#readAtMs > RECENT_MS
    this.#readAtMs = nowMs
  }

  #recordLease(lease: ServerLease, nowMs: number): void {
    const run = this.#runs.get(runIdOf(lease))
    if (run?.lease.renewedAt === lease.renewedAt) return

    // Whatever the peer's clock says, the renewal arrived between the last two reads.
    const aliveAtMs = Math.min(Math.max(lease.renewedAt, this.#readAtMs), nowMs)
    const renewal = { lease, aliveAtMs, missedRenewals: 0 }
    if (!run) {
      this.#runs.set(runIdOf(lease), { ...renewal, endedFailures: [], hasJustAppeared: true })
      return
    }

    const hasRecovered = run.missedRenewals > STOPPED_AFTER_RENEWALS
    if (hasRecovered)
      run.endedFailures = [...run.endedFailures, { startMs: run.aliveAtMs, endMs: nowMs }].slice(-MAX_OUTAGES)
    Object.assign(run, renewal, { hasJustAppeared: hasRecovered })
  }

  #renewedLeases(): ServerLease[] {
    return [...this.#runs.values()].filter((run) => run.missedRenewals === 0).map(({ lease }) => lease)
  }
}

function runIdOf({ descriptor, name }: ServerLease): string {
  return descriptor.runId ?? name
}
