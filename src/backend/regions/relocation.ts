import type { RequestContext } from '../../base/request-context.ts'
import type { Session } from '../sessions/session.ts'
import type { Admission } from './admission.ts'
import type { RegionHealth } from './region-health.ts'
import type { Placer } from './placement/placer.ts'

/**
 * Chooses a new region for a connected player whose region is draining or unavailable. Returns undefined to
 * leave the session where it is for now.
 *
 * During a drain, only `Evacuation` moves sessions into regions that have a capacity. Otherwise both could
 * claim the same free slots.
 */
export type Relocate = (session: Session, context: RequestContext) => Promise<string | undefined>

type Regions = Pick<RegionHealth, 'drained' | 'availableServers'>

/** The main server applies its placement policy. `localRegion` is undefined if main runs no sessions itself. */
export function relocateOnMain(placer: Placer, regions: Regions, localRegion: string | undefined): Relocate {
  return async ({ sessionId, userId, region }, context) => {
    const lastRegion = await placer.findLastRegion(userId, context)
    const { ranked } = placer.place({ sessionId, userId, idFrom: 'here', mayRepeat: true }, lastRegion)
    const best = ranked.find(
      ({ instance, freeSlots }) =>
        instance.region !== region && freeSlots > 0 && placer.isReachable(instance),
    )
    // A move does not contact the target server, so unauthenticated servers rank below the main server.
    if (!best?.instance.isProven && localRegion !== undefined && localRegion !== region) return localRegion
    if (!best || (best.freeSlots !== Infinity && regions.drained.includes(region))) return undefined
    placer.recordStart(best)
    return best.instance.region
  }
}

/** A regional server moves the session to its own region, or to the main server's region if its own is full. */
export function relocateOnRegional(admission: Admission, regions: Regions, localRegion: string): Relocate {
  return async ({ region }) => {
    const { drained } = regions
    if (drained.includes(localRegion) || (admission.isLimited && drained.includes(region))) return undefined
    if (admission.tryReserve()) return localRegion
    return regions.availableServers().find(({ facts }) => facts.role === 'main' && facts.capacity !== 0)
      ?.facts.region
  }
}
