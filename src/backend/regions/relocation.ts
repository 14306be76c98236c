import type { RequestContext } from '../../base/request-context.ts'
import type { Session } from '../sessions/session.ts'
import type { Admission } from './admission.ts'
import type { RegionHealth } from './region-health.ts'
import { place, type RankedServer } from './placement/place.ts'
import type { Placer } from './placement/placer.ts'
import { PLACEMENT_POLICIES } from './placement/policies.ts'
import { RecentStarts } from './placement/recent-starts.ts'
import type { RegionInstance } from './region.ts'

/**
 * Chooses a new region for a connected player whose region is draining or unavailable, or returns undefined
 * if the session should stay where it is for now.
 *
 * The first choice is the first region in `nearest` that has room. `Evacuation` gives these moves a head start
 * during a drain. Any other move into a region with a session limit is left to `Evacuation`, because the two
 * together could exceed the limit.
 */
export type Relocate = (
  session: Session,
  nearest: readonly string[],
  context: RequestContext,
) => Promise<string | undefined>

type Regions = Pick<RegionHealth, 'drained' | 'availableServers' | 'isUnavailable'>

/**
 * Falls back to the main server's placement policy. `localRegion` is the main server's region, or undefined if
 * the main server runs no sessions.
 */
export function relocateOnMain(placer: Placer, regions: Regions, localRegion: string | undefined): Relocate {
  return async ({ sessionId, userId, region }, nearest, context) => {
    const lastRegion = await placer.findLastRegion(userId, context)
    const { ranked } = placer.place({ sessionId, userId, idFrom: 'here', mayRepeat: true }, lastRegion)
    const candidates = ranked.filter(
      ({ instance, freeSlots }) =>
        instance.region !== region && freeSlots > 0 && placer.isReachable(instance),
    )
    const nearestServer = nearest.map((name) => findServer(candidates, name, regions)).find(Boolean)
    const targetServer = nearestServer ?? candidates[0]
    // Prefer the main server to an unauthenticated server, because a move never checks that its target works.
    if (!targetServer?.instance.isProven && localRegion !== undefined && localRegion !== region)
      return localRegion
    if (!targetServer) return undefined
    if (!nearestServer && targetServer.freeSlots !== Infinity && regions.drained.includes(region))
      return undefined
    placer.recordStart(targetServer)
    return targetServer.instance.region
  }
}

/** Falls back to the local region, or to the main server's region if the local region is full. */
export function relocateOnRegional(
  admission: Pick<Admission, 'isLimited' | 'tryReserve'>,
  servers: { list(): readonly RegionInstance[] },
  regions: Regions,
  localRegion: string,
): Relocate {
  const moves = new RecentStarts()
  return async ({ region }, nearest) => {
    const { drained } = regions
    const { ranked } = place(servers.list(), PLACEMENT_POLICIES.first, { turn: 0 }, moves)
    for (const name of nearest) {
      if (name === region || drained.includes(name)) continue
      if (name === localRegion) {
        if (admission.tryReserve()) return name
        continue
      }
      const server = findServer(ranked, name, regions)
      if (!server) continue
      moves.add(server.instance, server.siblings)
      return name
    }
    if (drained.includes(localRegion) || (admission.isLimited && drained.includes(region))) return undefined
    if (admission.tryReserve()) return localRegion
    return regions
      .availableServers()
      .find(({ metadata }) => metadata.role === 'main' && metadata.capacity !== 0)?.metadata.region
  }
}

/** Returns an authenticated server of the region, if the region is available and has room. */
function findServer(
  ranked: readonly RankedServer[],
  region: string,
  regions: Regions,
): RankedServer | undefined {
  const server = ranked.find(
    ({ instance, freeSlots }) => instance.region === region && instance.isProven && freeSlots > 0,
  )
  return server && !regions.isUnavailable(region) ? server : undefined
}
