import type { ServerDescriptor } from '../discovery/server-registry.ts'
import { totalCapacity } from '../region-load.ts'

const FIRST_WAIT_MS = 30_000
const MAX_WAIT_MS = 8 * 60_000
/** The limit for each server that sends players to a region, and for each server of that region. */
const RETURNS_PER_SECOND = 20
/** Failback bypasses `RegionCapacity`, so it leaves a margin. */
const MAX_CAPACITY_SHARE = 0.9
/** Failback fills a region's free slots over this period, because the region's session count is several seconds old. */
const FILL_SECONDS = 60

/**
 * Returns how long a region must stay available before a session returns to it. The wait doubles with each round trip,
 * so that a region that keeps failing does not keep interrupting the same players.
 */
export function returnWaitMs(relocationCount: number): number {
  const roundTrips = Math.floor((relocationCount - 1) / 2)
  return Math.min(MAX_WAIT_MS, FIRST_WAIT_MS * 2 ** roundTrips)
}

/** Returns one server's share of the sessions that can return to a region each second. It can be a fraction. */
export function returnsPerSecond(region: string, available: readonly ServerDescriptor[]): number {
  const receivers = available.filter((server) => server.region === region)
  const senders = available.filter((server) => server.region !== region && server.hasFeeds)

  const total = Math.min(receivers.length * RETURNS_PER_SECOND, freeSlots(receivers) / FILL_SECONDS)
  return Math.min(RETURNS_PER_SECOND, total / Math.max(1, senders.length))
}

function freeSlots(servers: readonly ServerDescriptor[]): number {
  const capacity = totalCapacity(servers)
  if (capacity === undefined) return Infinity

  const counts = servers.flatMap(({ activeSessions }) => activeSessions ?? [])
  if (counts.length === 0) return 0
  return Math.max(0, Math.floor(capacity * MAX_CAPACITY_SHARE) - Math.max(...counts))
}
