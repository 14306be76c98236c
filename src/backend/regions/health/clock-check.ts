import type { Logger } from '../../../base/logger-port.ts'
import { type Runtime, withDeadline, within } from '../../../base/runtime-port.ts'
import type { RegistryContent, ServerLease, ServerRegistry } from '../discovery/server-registry.ts'
import type { Outage } from '../outages/outages.ts'

export const MAX_CLOCK_SKEW_MS = 5_000
/** A skew within the limit shrinks by this much per check, so that players hardly notice. */
const SLEW_MS = 200
/** All clocks must agree for this long before the cluster's time jumps. */
const CONFIRMATION_MS = 20_000
/** All servers follow a jump within this time of each other. */
const SWITCH_MS = 10_000
/** Enough to outvote one node. */
const COMPARED_NODES = 3
const READ_TIMEOUT_MS = 2_000

/** How far a clock of the store is ahead of this server's time. */
interface ClockReading {
  readonly leadMs: number
  /** Half of the round trip. */
  readonly errorMs: number
  /** True if at least two nodes show this time. */
  readonly isConfirmed?: boolean
}

type StoreClocks = Pick<ServerRegistry, 'readClocks'>

/** Reads the clocks of up to `limit` nodes of the store. A node that does not respond has no reading. */
export function readNodeClocks(store: StoreClocks, runtime: Runtime, limit: number) {
  return withDeadline(runtime, READ_TIMEOUT_MS, (deadline) => {
    const sentAtMs = runtime.wallNowMs()
    const toReading = (nodeMs: number): ClockReading => {
      const errorMs = (runtime.wallNowMs() - sentAtMs) / 2
      return { leadMs: nodeMs - sentAtMs - errorMs, errorMs }
    }
    const nodes = (store.readClocks?.(limit) ?? []).map(async ({ node, nowMs }) => ({
      node,
      reading: await within(deadline, 'reading the clock', nowMs).then(toReading, () => undefined),
    }))
    return Promise.all(nodes)
  })
}

/** The store's clock is the median of its nodes' clocks. Returns undefined unless most of those nodes respond. */
export async function readStoreClock(
  store: StoreClocks,
  runtime: Runtime,
): Promise<ClockReading | undefined> {
  if (!store.readClocks) return { leadMs: runtime.clock.systemLeadMs(), errorMs: 0 }

  const nodes = await readNodeClocks(store, runtime, COMPARED_NODES)
  const readings = nodes.flatMap(({ reading }) => reading ?? [])

  // Two readings have no median, so every server takes the node that the store lists first.
  const median =
    readings.length === COMPARED_NODES ? readings.toSorted((a, b) => a.leadMs - b.leadMs)[1] : readings[0]
  if (!median || readings.length <= nodes.length / 2) return undefined
  const agreeing = readings.filter(({ leadMs }) => !isSkewed(leadMs - median.leadMs))
  return { ...median, isConfirmed: agreeing.length > 1 }
}

/** Returns how far a clock is ahead of the store's, minus the measurement error. It is negative for a clock that is behind. */
export function skewMs(clockLeadMs: number, store: ClockReading): number {
  const differenceMs = clockLeadMs - store.leadMs
  return Math.round(Math.sign(differenceMs) * Math.max(0, Math.abs(differenceMs) - store.errorMs))
}

export function isSkewed(skew = 0): boolean {
  return Math.abs(skew) > MAX_CLOCK_SKEW_MS
}

/** Gives a starting server the time of the running servers, or else the store's. Call this before anything uses the time. */
export function setInitialTime(
  runtime: Runtime,
  store: ClockReading,
  { servers, lastRenewal }: Pick<RegistryContent, 'servers' | 'lastRenewal'>,
): void {
  const leases = servers.toSorted((a, b) => b.renewedAt - a.renewedAt)
  const peer = leases.find(({ timeSkewMs, descriptor }) => timeSkewMs !== undefined && !descriptor.draining)
  const leadMs = store.leadMs + (peer?.timeSkewMs ?? 0)
  if (Math.abs(leadMs) <= store.errorMs + SLEW_MS) return

  // A single node can be wrong too, so the last lease renewal breaks the tie. A new cluster has only its first lease.
  const ageMs = runtime.wallNowMs() - ((peer ?? lastRenewal ?? leases[0])?.renewedAt ?? runtime.wallNowMs())
  const isCloser = Math.abs(ageMs + leadMs) < Math.abs(ageMs)
  if (store.isConfirmed || !isSkewed(leadMs) || isCloser) runtime.clock.correct(leadMs)
}

export interface ClockCheckDeps {
  readonly registry: StoreClocks
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Keeps `wallNowMs` on the cluster's time, which is the store's clock. If that clock jumps, the servers keep the old time
 * until all of their system clocks agree with it. They then follow, and treat the jump like an outage.
 */
export class ClockCheck {
  leaseFields: Pick<ServerLease, 'clockSkewMs' | 'timeSkewMs' | 'clockUncertaintyMs'> = {}
  /** The latest time that this server has used. It starts as the time of the cluster's last lease renewal. */
  latestMs = 0
  /** The pause around the last jump. It spans both times, because a peer that follows first writes with the new one. */
  pause: Outage | undefined
  readonly #deps: ClockCheckDeps
  #agreedSinceMs: number | undefined
  #checkedLeadMs = Infinity

  constructor(deps: ClockCheckDeps) {
    this.#deps = deps
  }

  /** True while the servers may be using different times. */
  get isSwitching(): boolean {
    return this.#deps.runtime.wallNowMs() - (this.pause?.endMs ?? -Infinity) < SWITCH_MS
  }

  /** True from a forward jump until the next check. The jump can be right, because a paused virtual machine loses time. */
  get hasUncheckedJump(): boolean {
    return this.#deps.runtime.clock.systemLeadMs() - this.#checkedLeadMs > MAX_CLOCK_SKEW_MS
  }

  /** `renewed` lists the peers' leases that have changed since the last read. */
  async run(peers: readonly ServerLease[], renewed: readonly ServerLease[]): Promise<void> {
    const { registry, runtime } = this.#deps
    const store = await readStoreClock(registry, runtime)
    this.latestMs = Math.max(this.latestMs, runtime.wallNowMs())
    if (store) {
      const clockSkewMs = skewMs(runtime.clock.systemLeadMs(), store)
      const allAgree = [{ clockSkewMs }, ...peers].every((lease) => !isSkewed(lease.clockSkewMs ?? Infinity))
      const timeSkewMs = this.#follow(store, allAgree, renewed)
      this.#publish(clockSkewMs, timeSkewMs, renewed)
    }
    this.#checkedLeadMs = runtime.clock.systemLeadMs()
  }

  /** Moves this server's time toward the store's clock, and returns the skew that remains. */
  #follow(store: ClockReading, allAgree: boolean, renewed: readonly ServerLease[]): number {
    const { runtime, log } = this.#deps
    const skew = skewMs(0, store)
    if (!isSkewed(skew)) {
      this.#agreedSinceMs = undefined
      if (Math.abs(skew) > SLEW_MS) runtime.clock.correct(-Math.sign(skew) * SLEW_MS)
      return skew
    }

    // The store's clock may have jumped since a peer measured it, so the lease's time must also be nearer to the store's than to ours.
    const storeNowMs = runtime.wallNowMs() + store.leadMs
    const hasPeerFollowed = renewed.some(
      ({ timeSkewMs = Infinity, renewedAt }) =>
        !isSkewed(timeSkewMs) && Math.abs(renewedAt - storeNowMs) < Math.abs(skew) / 2,
    )
    const agreedForMs = runtime.monotonicNowMs() - (this.#agreedSinceMs ?? Infinity)
    const pausedMs = agreedForMs - (CONFIRMATION_MS - SWITCH_MS)
    const startMs = Math.floor(Math.min(runtime.wallNowMs(), storeNowMs) - Math.max(0, pausedMs))
    if (!hasPeerFollowed && !(allAgree && agreedForMs >= CONFIRMATION_MS)) {
      if (pausedMs >= 0) this.pause = { startMs, endMs: runtime.wallNowMs() }
      this.#agreedSinceMs = allAgree ? (this.#agreedSinceMs ?? runtime.monotonicNowMs()) : undefined
      return skew
    }

    // If this server was not waiting for a jump, only its own time was wrong.
    const isClusterJump = this.#agreedSinceMs !== undefined || this.isSwitching
    if (isClusterJump) runtime.clock.followJump(store.leadMs)
    else runtime.clock.correct(store.leadMs)
    this.pause = isClusterJump ? { startMs, endMs: runtime.wallNowMs() } : undefined
    this.#agreedSinceMs = undefined
    log.warn("this server has set its time to the store's clock", { change_ms: -skew })
    return 0
  }

  #publish(clockSkewMs: number, timeSkewMs: number, renewed: readonly ServerLease[]): void {
    const { runtime, log } = this.#deps
    if (isSkewed(clockSkewMs) && !isSkewed(this.leaseFields.clockSkewMs))
      log.warn("this machine's clock differs from the store's; the server keeps using the cluster's time", {
        skew_ms: clockSkewMs,
        remedy: "synchronize both clocks with NTP; run 'gamemesh doctor' to compare all of them",
      })

    // New servers take over this server's time only if the store or a peer has confirmed it.
    const isVerified =
      'timeSkewMs' in this.leaseFields ||
      !isSkewed(timeSkewMs) ||
      renewed.some((peer) => !isSkewed((peer.timeSkewMs ?? Infinity) - timeSkewMs))
    const clockUncertaintyMs =
      Math.min(0, runtime.wallNowMs() - this.latestMs) || runtime.clockUncertaintyMs()
    this.leaseFields = { clockSkewMs, clockUncertaintyMs, ...(isVerified && { timeSkewMs }) }
  }
}
