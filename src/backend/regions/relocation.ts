import type { RequestContext } from '../../base/request-context.ts'
import type { Session } from '../sessions/session.ts'
import type { Admission } from './admission.ts'
import type { RegionHealth } from './region-health.ts'
import type { Placer } from './placement/placer.ts'

/**
 * Chooses a new region for a connected player whose region is draining or unavailable, or returns undefined
 * if the session should stay where it is for now.
 *
 * During a drain, this function skips regions that have a session limit and leaves those moves to
 * `Evacuation`. Otherwise, the two together could exceed the limit.
 */
export type Relocate = (session: Session, context: RequestContext) => Promise<string | undefined>

type Regions = Pick<RegionHealth, 'drained' | 'availableServers'>

/**
 * Relocates by the main server's placement policy. `localRegion` is the main server's region, or undefined if
 * the main server runs no sessions.
 */
export function relocateOnMain(placer: Placer, regions: Regions, localRegion: string | undefined): Relocate {
  return async ({ sessionId, userId, region }, context) => {
    const lastRegion = await placer.findLastRegion(userId, context)
    const { ranked } = placer.place({ sessionId, userId, idFrom: 'here', mayRepeat: true }, lastRegion)
    const targetServer = ranked.find(
      ({ instance, freeSlots }) =>
        instance.region !== region && freeSlots > 0 && placer.isReachable(instance),
    )
    // Prefer the main server to an unauthenticated server, because a move never checks that its target works.
    if (!targetServer?.instance.isProven && localRegion !== undefined && localRegion !== region)
      return localRegion
    if (!targetServer || (targetServer.freeSlots !== Infinity && regions.drained.includes(region)))
      return undefined
    placer.recordStart(targetServer)
    return targetServer.instance.region
  }
}

/** Relocates to the local region, or to the main server's region if the local region is full. */
export function relocateOnRegional(admission: Admission, regions: Regions, localRegion: string): Relocate {
  return async ({ region }) => {
    const { drained } = regions
    if (drained.includes(localRegion) || (admission.isLimited && drained.includes(region))) return undefined
    if (admission.tryReserve()) return localRegion
    return regions
      .availableServers()
      .find(({ metadata }) => metadata.role === 'main' && metadata.capacity !== 0)?.metadata.region
  }
}
