import { type Runtime, withDeadline, within } from '../../../base/runtime-port.ts'
import type { RegistryContent, ServerLease, ServerRegistry } from '../discovery/server-registry.ts'

export const MAX_CLOCK_SKEW_MS = 5_000
/** Enough to outvote one node. */
const COMPARED_NODES = 3
const READ_TIMEOUT_MS = 2_000

/** How far a clock of the store is ahead of this server's time. */
export interface ClockReading {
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
  if (readings.length <= nodes.length / 2) return undefined

  // Two readings have no median, so every server takes the node that the store lists first.
  const median =
    readings.length === COMPARED_NODES ? readings.toSorted((a, b) => a.leadMs - b.leadMs)[1] : readings[0]
  if (!median) return undefined
  return {
    ...median,
    isConfirmed: readings.filter(({ leadMs }) => !isSkewed(leadMs - median.leadMs)).length > 1,
  }
}

/** Returns how far a clock is ahead of the store's, minus the measurement error. It is negative for a clock that is behind. */
export function skewMs(clockLeadMs: number, store: ClockReading): number {
  const differenceMs = clockLeadMs - store.leadMs
  return Math.round(Math.sign(differenceMs) * Math.max(0, Math.abs(differenceMs) - store.errorMs))
}

export function isSkewed(skew = 0): boolean {
  return Math.abs(skew) > MAX_CLOCK_SKEW_MS
}

/**
 * Gives a starting server the time of the running servers, or else the store's, if its own clock is far from that.
 * Call this before anything uses the time.
 */
export function setInitialTime(
  runtime: Runtime,
  store: ClockReading,
  { servers, lastRenewal }: Pick<RegistryContent, 'servers' | 'lastRenewal'>,
): void {
  const leases = servers.toSorted((a, b) => b.renewedAt - a.renewedAt)
  const peer = leases.find(({ timeSkewMs, descriptor }) => timeSkewMs !== undefined && !descriptor.draining)
  const leadMs = store.leadMs + (peer?.timeSkewMs ?? 0)
  const isOwnClockConfirmed = store.isConfirmed && !isSkewed(store.leadMs)
  if (!isSkewed(leadMs) || isOwnClockConfirmed) return

  // A single node can be wrong too, so the last lease renewal breaks the tie. A new cluster has only its first lease.
  const ageMs = runtime.wallNowMs() - ((peer ?? lastRenewal ?? leases[0])?.renewedAt ?? runtime.wallNowMs())
  if (store.isConfirmed || Math.abs(ageMs + leadMs) < Math.abs(ageMs)) runtime.clock.correct(leadMs)
}

/**
 * Keeps this server's time right. The time is what `wallNowMs` returns, and it differs from the system clock after a jump.
 * A running server changes its time only if the store and the other servers agree.
 */
export class ClockCheck {
  leaseFields: Pick<ServerLease, 'clockSkewMs' | 'timeSkewMs'> = {}
  /** The most by which this server's time can differ from the store's. */
  timeErrorMs = 0
  readonly #clocks: StoreClocks
  readonly #runtime: Runtime
  /** True once the store or a peer has shown the same time. Only such a time is passed on to new servers. */
  #isTimeVerified = false
  #isAnyPeerSkewed = false
  #checkedLeadMs: number | undefined

  constructor(clocks: StoreClocks, runtime: Runtime) {
    this.#clocks = clocks
    this.#runtime = runtime
  }

  get isSystemSkewed(): boolean {
    return isSkewed(this.leaseFields.clockSkewMs)
  }

  /** True from a forward jump until the next check. The jump can be right, because a paused virtual machine loses time. */
  get hasUncheckedJump(): boolean {
    return this.#runtime.clock.systemLeadMs() - (this.#checkedLeadMs ?? Infinity) > MAX_CLOCK_SKEW_MS
  }

  /** Takes the leases that were just renewed, and returns those that show this server's system clock to be wrong. */
  async run(peers: readonly ServerLease[]): Promise<ServerLease[]> {
    const { clock } = this.#runtime
    const startedAtMs = this.#runtime.wallNowMs()
    const store = await readStoreClock(this.#clocks, this.#runtime)
    if (!store) clock.distrustSystem()

    const opposed = store ? this.#compare(store, startedAtMs + store.leadMs, peers) : []
    this.#checkedLeadMs = clock.systemLeadMs()
    return opposed
  }

  #compare(store: ClockReading, storeNowMs: number, peers: readonly ServerLease[]): ServerLease[] {
    const { clock } = this.#runtime
    const clockSkewMs = skewMs(clock.systemLeadMs(), store)
    let timeSkewMs = skewMs(0, store)

    // The store's clock may have jumped since a peer measured it, so the lease's time must also be nearer to the store's than to ours.
    const sidingWithStore = (skew: number) =>
      peers.filter(
        (peer) =>
          !isSkewed(peer.timeSkewMs ?? Infinity) &&
          Math.abs(peer.renewedAt - storeNowMs) < Math.abs(skew) / 2,
      )

    this.timeErrorMs = Math.max(Math.abs(timeSkewMs), this.#runtime.clockUncertaintyMs())
    if (isSkewed(this.timeErrorMs) && sidingWithStore(this.timeErrorMs).length > 0) {
      clock.correct(store.leadMs)
      this.timeErrorMs = timeSkewMs = 0
    }

    // The store can share this machine's clock, so the peers must also agree. A peer's objection outlasts its restart.
    if (peers.length > 0) this.#isAnyPeerSkewed = peers.some((peer) => isSkewed(peer.clockSkewMs))
    const isSystemCloser = !isSkewed(clockSkewMs) && Math.abs(clockSkewMs) <= this.timeErrorMs
    if (isSystemCloser && !this.#isAnyPeerSkewed) clock.trustSystem()
    else clock.distrustSystem()

    this.#isTimeVerified ||=
      !isSkewed(timeSkewMs) || peers.some((peer) => !isSkewed((peer.timeSkewMs ?? Infinity) - timeSkewMs))
    const isCertain = this.#isTimeVerified && !isSkewed(this.#runtime.clockUncertaintyMs())
    this.leaseFields = { clockSkewMs, ...(isCertain && { timeSkewMs }) }

    return isSkewed(clockSkewMs)
      ? sidingWithStore(clockSkewMs).filter((peer) => !isSkewed(peer.clockSkewMs))
      : []
  }
}
