import { REGISTRY_INTERVAL_MS } from '../discovery/intervals.ts'

/** A shorter interruption is not an outage. */
export const MIN_OUTAGE_MS = 3_000
/** Match clocks stay paused for this long after a recovery, so that players can reconnect. */
export const GRACE_MS = 5_000
/** A server that stops sooner after its start may be in a crash loop, so the time for which it ran is not uptime. */
export const MIN_UPTIME_MS = 30_000
/** Every server reads every other server's outages with the registry, so the list is short. */
export const MAX_OUTAGES = 8
/** The lease of a healthy server is never older than this. */
export const MAX_LEASE_AGE_MS = 2 * REGISTRY_INTERVAL_MS

/** An interval of wall time in which a server was frozen or could not use the store. */
export interface Outage {
  readonly startMs: number
  readonly endMs: number
  /** True once it is known that another server kept working. */
  readonly isLocal?: true
  /** True for the pause around a jump of the cluster's time. */
  readonly isJump?: true
}

/** The part of another server's lease that lists its outages up to the time of the renewal. */
export interface PeerOutages {
  readonly renewedAt: number
  /** Never includes a local outage, because servers do not publish those. */
  readonly outages: readonly Outage[]
}

/** A flapping store counts as one outage, so that it cannot push earlier outages out of the list. */
export function addOutage(outages: readonly Outage[], outage: Outage): readonly Outage[] {
  const last = outages.at(-1)
  if (last && !last.isLocal && !outage.isLocal && outage.startMs <= last.endMs + GRACE_MS)
    return [...outages.slice(0, -1), { startMs: last.startMs, endMs: outage.endMs }]
  return [...outages, outage].slice(-MAX_OUTAGES)
}

/**
 * Returns the outages with which a new server starts. If a peer is running, its lease lists them. Otherwise, no server
 * has worked since the last renewal, however recent that is.
 */
export function inheritOutages(
  peers: readonly PeerOutages[],
  lastRenewal: PeerOutages | undefined,
  nowMs: number,
): readonly Outage[] {
  // A server whose clock has jumped ahead writes times in the future.
  const isPlausible = (atMs: number) => atMs <= nowMs + GRACE_MS
  const [peer] = peers.toSorted((a, b) => b.renewedAt - a.renewedAt)
  if (peer && nowMs - peer.renewedAt < MAX_LEASE_AGE_MS)
    return peer.outages.filter(({ endMs }) => isPlausible(endMs))

  if (!lastRenewal) return [{ startMs: 0, endMs: nowMs }]
  if (!isPlausible(lastRenewal.renewedAt)) return [{ startMs: 0, endMs: nowMs, isJump: true }]

  const { renewedAt, outages } = lastRenewal
  const last = outages.at(-1)
  // If the previous server stopped soon after an outage, it may be in a crash loop, so extend that outage.
  // Never extend an outage that starts at 0. It only stands for the time before the cluster's first start.
  if (last && last.startMs > 0 && renewedAt - last.endMs < MIN_UPTIME_MS)
    return [...outages.slice(0, -1), { startMs: last.startMs, endMs: nowMs }]
  return addOutage(outages, { startMs: Math.min(renewedAt, nowMs), endMs: nowMs })
}

/** Returns true if the peer's lease shows that the peer kept working through the outage. */
export function wasUnaffected({ renewedAt, outages }: PeerOutages, { startMs, endMs }: Outage): boolean {
  // An earlier lease may have been written before the peer noticed the outage.
  if (renewedAt < Math.max(startMs + 2 * MIN_OUTAGE_MS, endMs - MAX_LEASE_AGE_MS)) return false
  return outages.every((other) => other.endMs < startMs || other.startMs > endMs)
}
