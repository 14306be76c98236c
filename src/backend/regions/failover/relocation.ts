import type { Session } from '../../sessions/session.ts'
import type { RegionCapacity } from '../dispatch/region-capacity.ts'
import type { RegionHealth } from './region-health.ts'
import { place, type RankedServer } from '../placement/place.ts'
import type { Placer } from '../placement/placer.ts'
import { PLACEMENT_POLICIES } from '../placement/policies.ts'
import { RecentStarts } from '../placement/recent-starts.ts'
import type { RegionInstance } from '../region.ts'

/**
 * Chooses a new region for a connected player whose region is draining or unavailable. Returns undefined if the session
 * should not relocate yet.
 *
 * The player's nearest region is preferred. However, concurrent relocations by several servers could exceed a region's
 * session limit, so relocations into a region with a limit are restricted. During a drain, only `Evacuation` makes such
 * relocations. During a failover, only a main server or the target region's own servers make them.
 */
export type Relocate = (session: Session, nearest: readonly string[]) => string | undefined

type Regions = Pick<RegionHealth, 'drained' | 'availableServers' | 'isUnavailable'>

/**
 * Prefers the player's nearest region, and falls back to the main server's placement policy. `localRegion` is the main
 * server's region, or undefined if the main server runs no sessions.
 */
export function relocateOnMain(placer: Placer, regions: Regions, localRegion: string | undefined): Relocate {
  return ({ region }, nearest) => {
    const { ranked } = placer.place({}, undefined)
    // A relocation never contacts its target, so a registration alone does not show that a region can host the session.
    const available = new Set(regions.availableServers().map(({ descriptor }) => descriptor.region))
    available.delete(region)
    const candidates = ranked.filter(
      ({ instance, freeSlots }) =>
        available.has(instance.region) && freeSlots > 0 && placer.isReachable(instance),
    )
    const allowed = regions.drained.includes(region) ? candidates.filter(isUnlimited) : candidates
    const targetServer =
      nearest.map((name) => findServer(allowed, name, regions)).find(Boolean) ?? candidates[0]
    // Prefer the main server to an unauthenticated server. An unauthenticated server may be fake, and a relocation
    // cannot detect that because it never contacts the target server.
    if (!targetServer?.instance.isAuthenticated && localRegion !== undefined && localRegion !== region)
      return localRegion
    if (!targetServer || !allowed.includes(targetServer)) return undefined
    placer.recordStart(targetServer)
    return targetServer.instance.region
  }
}

/**
 * Prefers the player's nearest region, and falls back to the local region. If the local region is full, uses the main
 * server's region.
 */
export function relocateOnRegional(
  capacity: Pick<RegionCapacity, 'isLimited' | 'tryReserve'>,
  servers: { list(): readonly RegionInstance[] },
  regions: Regions,
  localRegion: string,
): Relocate {
  return ({ region }, nearest) => {
    const { drained } = regions
    const mayUseLocal = !drained.includes(localRegion) && !(capacity.isLimited && drained.includes(region))
    const { ranked } = place(servers.list(), PLACEMENT_POLICIES.first, { turn: 0 }, new RecentStarts())
    const unlimited = ranked.filter(isUnlimited)
    for (const name of nearest) {
      if (name === region || drained.includes(name)) continue
      if (name === localRegion ? mayUseLocal && capacity.tryReserve() : findServer(unlimited, name, regions))
        return name
    }
    if (!mayUseLocal) return undefined
    if (capacity.tryReserve()) return localRegion
    return regions
      .availableServers()
      .find(({ descriptor }) => descriptor.role === 'main' && descriptor.capacity !== 0)?.descriptor.region
  }
}

function isUnlimited({ freeSlots }: RankedServer): boolean {
  return freeSlots === Infinity
}

/** Returns an authenticated server of the region, if the region is available. */
function findServer(
  ranked: readonly RankedServer[],
  region: string,
  regions: Regions,
): RankedServer | undefined {
  const server = ranked.find(({ instance }) => instance.region === region && instance.isAuthenticated)
  return server && !regions.isUnavailable(region) ? server : undefined
}
