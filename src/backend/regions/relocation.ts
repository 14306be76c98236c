import type { RequestContext } from '../../base/request-context.ts'
import type { Session } from '../sessions/session.ts'
import type { Admission } from './admission.ts'
import type { GoneRegions } from './unavailable-regions.ts'
import type { Placer } from './placement/placer.ts'

/**
 * Chooses the next region for a connected player whose region is gone; undefined leaves the session where it is for now. During a
 * drain, regions with a capacity are left to the evacuation, because two movers would use the same free slots twice.
 */
export type Relocate = (session: Session, context: RequestContext) => Promise<string | undefined>

type Regions = Pick<GoneRegions, 'drained' | 'takingServers'>

/** Main applies its placement policy. `ownRegion` is undefined if it accepts no sessions. */
export function relocateOnMain(placer: Placer, regions: Regions, ownRegion: string | undefined): Relocate {
  return async ({ sessionId, userId, region }, context) => {
    const lastRegion = await placer.lastRegionOf(userId, context)
    const { ranked } = placer.place({ sessionId, userId, idFrom: 'here', mayRepeat: true }, lastRegion)
    const best = ranked.find(
      ({ instance, freeSlots }) =>
        instance.region !== region && freeSlots > 0 && placer.isReachable(instance),
    )
    // A move does not contact its target, so unauthenticated servers rank below main.
    if (!best?.instance.isProven && ownRegion !== undefined && ownRegion !== region) return ownRegion
    if (!best || (best.freeSlots !== Infinity && regions.drained.includes(region))) return undefined
    placer.sent(best)
    return best.instance.region
  }
}

/** A regional server takes the session itself, and passes it to main's region when it is full. */
export function relocateOnRegional(admission: Admission, regions: Regions, ownRegion: string): Relocate {
  return async ({ region }) => {
    const { drained } = regions
    if (drained.includes(ownRegion) || (admission.isLimited && drained.includes(region))) return undefined
    if (admission.tryReserve()) return ownRegion
    return regions.takingServers().find(({ facts }) => facts.role === 'main' && facts.capacity !== 0)?.facts
      .region
  }
}
