import { errorMessage } from '../../../base/errors.ts'
import type { RequestContext } from '../../../base/request-context.ts'
import { type Runtime, withDeadline, within } from '../../../base/runtime-port.ts'
import type { SessionService } from '../../sessions/session-service.ts'
import type { Breakers } from '../breakers.ts'
import type { PlacedStartRequest } from '../ports.ts'
import type { RegionInstance } from '../region.ts'
import { type Placement, place, type RankedServer } from './place.ts'
import { PLACEMENT_POLICIES, type PlacementPolicyName } from './policies.ts'
import { RecentStarts } from './recent-starts.ts'

/** A start waits no longer for the region of the user's last session. */
const LOOK_UP_MS = 50

const RESTING = 'did not answer the last starts; main tries it again within half a minute'

interface PlacerDeps {
  readonly regions: { list(): readonly RegionInstance[] }
  readonly policy: PlacementPolicyName
  readonly sessions: Pick<SessionService, 'listOfUser'>
  readonly breakers: Pick<Breakers, 'wouldPass'>
  readonly runtime: Runtime
}

export interface Explanation extends Pick<Placement, 'ranked' | 'excluded'> {
  readonly policy: PlacementPolicyName
}

/** The placements of one main server: gives the policy what it looks at, and remembers what was sent where. */
export class Placer {
  readonly #parts: PlacerDeps
  readonly #starts = new RecentStarts()
  #turn = 0

  constructor(parts: PlacerDeps) {
    this.#parts = parts
  }

  /** Where the user's last session ran, if the policy asks for that and the store answers in time. */
  async lastRegionOf(userId: string, context: RequestContext): Promise<string | undefined> {
    const { policy, sessions, runtime } = this.#parts
    if (!PLACEMENT_POLICIES[policy].usesLastRegion) return undefined
    try {
      // The store has the time of the request: a call that is only too late for this is no failure of the store.
      const lookUp = sessions.listOfUser({ userId, limit: 1 }, context)
      const page = await withDeadline(runtime, LOOK_UP_MS, (deadline) =>
        within(deadline, 'the look-up of the last region', lookUp),
      )
      return page.sessions[0]?.region
    } catch (error) {
      context.log.debug('placed without the last region', { error: errorMessage(error) })
      return undefined
    }
  }

  /** Synchronous, as is everything until `sent`: in a burst each start sees those before it. */
  place(request: PlacedStartRequest, lastRegion: string | undefined): Placement {
    const placement = this.#place(request, lastRegion)
    this.#turn += 1
    return placement
  }

  /** What would happen to the start now. Sends nothing. */
  async explain(request: PlacedStartRequest, context: RequestContext): Promise<Explanation> {
    const { policy } = this.#parts
    const lastRegion = await this.lastRegionOf(request.userId, context)
    const { ranked, excluded } = this.#place(request, lastRegion)
    const resting = ranked.filter(({ instance }) => !this.isReachable(instance))
    return {
      policy,
      ranked: ranked.filter((server) => !resting.includes(server)),
      excluded: [...excluded, ...resting.map(({ instance }) => ({ instance, why: RESTING }))],
    }
  }

  /** False while the server's circuit breaker is open. */
  isReachable(instance: RankedServer['instance']): boolean {
    return this.#parts.breakers.wouldPass(instance)
  }

  /** Counts a start that is sent to the server. Call the returned function if no session began there. */
  sent({ instance, siblings }: RankedServer): () => void {
    return this.#starts.add(instance, siblings)
  }

  #place(start: PlacedStartRequest, lastRegion: string | undefined): Placement {
    const { regions, policy } = this.#parts
    const request = { ...start, lastRegion, turn: this.#turn }
    return place(regions.list(), PLACEMENT_POLICIES[policy], request, this.#starts)
  }
}
