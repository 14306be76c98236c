import { type Runtime, withDeadline, within } from '../../../base/runtime-port.ts'
import type { ServerLease, ServerRegistry } from '../discovery/server-registry.ts'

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

  // This server breaks a tie between two nodes.
  if (readings.length % 2 === 0) readings.push({ leadMs: 0, errorMs: 0 })
  return readings.sort((a, b) => a.leadMs - b.leadMs)[Math.floor(readings.length / 2)]
}

/** Returns the least by which a clock is ahead of the store's, or behind it if negative. A slow response is no skew. */
export function skewMs(clockLeadMs: number, store: ClockReading): number {
  const differenceMs = clockLeadMs - store.leadMs
  return Math.round(Math.sign(differenceMs) * Math.max(0, Math.abs(differenceMs) - store.errorMs))
}

export function isSkewed(skew: number): boolean {
  return Math.abs(skew) > MAX_CLOCK_SKEW_MS
}

/**
 * A starting server has no earlier time to keep. If its clock is wrong, it takes the store's time, unless the servers that
 * are running agree with its own. Call this before anything uses the time.
 */
export function setInitialTime(runtime: Runtime, store: ClockReading, leases: readonly ServerLease[]): void {
  const skew = skewMs(0, store)
  if (!isSkewed(skew)) return

  const newestMs = Math.max(...leases.map(({ renewedAt }) => renewedAt))
  if (!agrees(newestMs, runtime.wallNowMs(), skew)) runtime.clock.correct(store.leadMs)
}

/** A lease is a few seconds old, so it shows only which of two clocks, `skew` apart, its server is closer to. */
function agrees(renewedAt: number, clockMs: number, skew: number): boolean {
  return Math.abs(renewedAt - clockMs) < Math.abs(skew) / 2
}

/**
 * Compares this server's clock with the store's, and keeps the server's time right. If they disagree, the clock is
 * wrong only if one of the `witnesses`, whose leases were just renewed, agrees with the store.
 */
export async function checkClock(clocks: StoreClocks, runtime: Runtime, witnesses: readonly ServerLease[]) {
  const { clock } = runtime
  const startedAtMs = runtime.wallNowMs()
  const store = await readStoreClock(clocks, runtime)
  if (!store) return void clock.distrustSystem()

  // The system clock differs from the server's own time only after a jump.
  const systemSkew = skewMs(clock.systemLeadMs(), store)
  const ownSkew = largest(skewMs(0, store), skewMs(-runtime.clockUncertaintyMs(), store))
  if (!isSkewed(systemSkew) && Math.abs(systemSkew) <= Math.abs(ownSkew)) clock.trustSystem()
  else clock.distrustSystem()

  const skew = largest(systemSkew, ownSkew)
  const isWrong =
    isSkewed(skew) && witnesses.some(({ renewedAt }) => agrees(renewedAt, startedAtMs + store.leadMs, skew))
  if (isWrong && isSkewed(ownSkew)) clock.correct(store.leadMs)
  return { skewMs: skew, isWrong }
}

function largest(a: number, b: number): number {
  return Math.abs(a) >= Math.abs(b) ? a : b
}
