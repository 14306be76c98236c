import { type Runtime, withDeadline, within } from '../../../base/runtime-port.ts'
import type { RegistryContent, ServerLease, ServerRegistry } from '../discovery/server-registry.ts'

const MAX_CLOCK_SKEW_MS = 5_000
/** Enough to outvote one node. */
const COMPARED_NODES = 3
const READ_TIMEOUT_MS = 2_000

/** How far a clock of the store is ahead of this server's time. */
export interface ClockReading {
  readonly leadMs: number
  /** Half of the round trip. */
  readonly errorMs: number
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

  // Of two nodes, every server must choose the same one.
  if (readings.length === 2) return readings[0]
  return readings.sort((a, b) => a.leadMs - b.leadMs)[Math.floor(readings.length / 2)]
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
 * A starting server takes the time of the running servers, if its own clock is far from that. If none is running, it
 * takes the store's time, but only if that is closer to the last lease renewal. Call this before anything uses the time.
 */
export function setInitialTime(
  runtime: Runtime,
  store: ClockReading,
  { servers, lastRenewal }: Pick<RegistryContent, 'servers' | 'lastRenewal'>,
): void {
  const [peer] = servers
    .filter(({ timeSkewMs, descriptor }) => timeSkewMs !== undefined && !descriptor.draining)
    .sort((a, b) => b.renewedAt - a.renewedAt)
  const renewal = peer ?? lastRenewal
  const leadMs = store.leadMs + (peer?.timeSkewMs ?? 0)
  if (!renewal || !isSkewed(leadMs)) return

  const ageMs = runtime.wallNowMs() - renewal.renewedAt
  if (Math.abs(ageMs + leadMs) < Math.abs(ageMs)) runtime.clock.correct(leadMs)
}

/**
 * Keeps this server's time right. The time is what `wallNowMs` returns, and it differs from the system clock after a jump.
 * No single clock is trusted: the time changes only if the store and the other servers support that.
 */
export class ClockCheck {
  leaseFields: Pick<ServerLease, 'clockSkewMs' | 'timeSkewMs'> = {}
  readonly #clocks: StoreClocks
  readonly #runtime: Runtime
  #isTimeVerified = false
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

    // The store's clock may have jumped since a peer measured it, so the time in the lease must also be near the store's.
    const sidingWithStore = (skew: number) =>
      peers.filter(
        (peer) =>
          !isSkewed(peer.timeSkewMs ?? Infinity) &&
          Math.abs(peer.renewedAt - storeNowMs) < Math.abs(skew) / 2,
      )

    const doubtMs = Math.max(Math.abs(timeSkewMs), this.#runtime.clockUncertaintyMs())
    if (isSkewed(doubtMs) && sidingWithStore(doubtMs).length > 0) {
      clock.correct(store.leadMs)
      timeSkewMs = 0
    }

    // The store can share this machine's clock, so a jump must also have reached the other servers.
    const isUnanimous = !isSkewed(clockSkewMs) && !peers.some((peer) => isSkewed(peer.clockSkewMs))
    if (isUnanimous && Math.abs(clockSkewMs) <= doubtMs) clock.trustSystem()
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
