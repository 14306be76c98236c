import { errorMessage } from '../../../base/errors.ts'
import type { RequestContext } from '../../../base/request-context.ts'
import { type Runtime, withDeadline, within } from '../../../base/runtime-port.ts'
import type { SessionService } from '../../sessions/session-service.ts'
import type { Breakers } from '../dispatch/breakers.ts'
import type { PlacedStartRequest, PlacementHints } from '../ports.ts'
import type { RegionInstance } from '../region.ts'
import { type Placement, place, type RankedServer } from './place.ts'
import { PLACEMENT_POLICIES, type PlacementPolicyName } from './policies.ts'
import { RecentStarts } from './recent-starts.ts'

/** How long a start request waits for the lookup of the user's last region. */
const LOOKUP_TIMEOUT_MS = 50

export const BREAKER_OPEN_REASON =
  'circuit breaker is open after repeated failures; the main server will retry within 30 seconds'

interface PlacerDeps {
  readonly regions: { list(): readonly RegionInstance[] }
  readonly policy: PlacementPolicyName
  readonly sessions: Pick<SessionService, 'listByUser'>
  readonly breakers: Pick<Breakers, 'canAcquire'>
  readonly runtime: Runtime
}

export interface Explanation extends Pick<Placement, 'ranked' | 'excluded'> {
  readonly policy: PlacementPolicyName
}

/** Chooses regions for new sessions, based on the configured policy and recent placements. Runs on a main server. */
export class Placer {
  readonly #deps: PlacerDeps
  readonly #starts = new RecentStarts()
  #turn = 0

  constructor(deps: PlacerDeps) {
    this.#deps = deps
  }

  /**
   * Returns the region of the user's last session. Returns undefined if the policy does not use that region, or if the
   * lookup finds nothing, fails or times out.
   */
  async findLastRegion(userId: string, context: RequestContext): Promise<string | undefined> {
    const { policy, sessions, runtime } = this.#deps
    if (!PLACEMENT_POLICIES[policy].usesLastRegion) return undefined
    try {
      // Pass the full request deadline to the store and apply the short timeout separately, so that a slow lookup is
      // not recorded as a store failure.
      const lookup = sessions.listByUser({ userId, limit: 1 }, context)
      const page = await withDeadline(runtime, LOOKUP_TIMEOUT_MS, (deadline) =>
        within(deadline, "looking up the player's last region", lookup),
      )
      return page.sessions[0]?.region
    } catch (error) {
      context.log.debug(
        "failed to look up the player's last region; placing the session without region affinity",
        { error: errorMessage(error) },
      )
      return undefined
    }
  }

  /**
   * Ranks the servers for a start request. Call `recordStart` next, with no `await` in between. Otherwise, concurrent
   * requests would be placed based on outdated load.
   */
  place(request: PlacementHints, lastRegion: string | undefined): Placement {
    const placement = this.#rankServers(request, lastRegion)
    this.#turn += 1
    return placement
  }

  /** Returns the placement that the request would get now, without starting a session. */
  async explain(request: PlacedStartRequest, context: RequestContext): Promise<Explanation> {
    const { policy } = this.#deps
    const lastRegion = await this.findLastRegion(request.userId, context)
    const { ranked, excluded } = this.#rankServers(request, lastRegion)
    const blockedServers = ranked.filter(({ instance }) => !this.isReachable(instance))
    return {
      policy,
      ranked: ranked.filter((server) => !blockedServers.includes(server)),
      excluded: [
        ...excluded,
        ...blockedServers.map(({ instance }) => ({ instance, reason: BREAKER_OPEN_REASON })),
      ],
    }
  }

  /** Returns false while the server's circuit breaker is open. */
  isReachable(instance: RankedServer['instance']): boolean {
    return this.#deps.breakers.canAcquire(instance)
  }

  /**
   * Counts a forwarded start request toward the server's load. Returns an undo function. Call it if no session was
   * created.
   */
  recordStart({ instance, siblings }: RankedServer): () => void {
    return this.#starts.add(instance, siblings)
  }

  #rankServers(start: PlacementHints, lastRegion: string | undefined): Placement {
    const { regions, policy } = this.#deps
    const request = { ...start, lastRegion, turn: this.#turn }
    return place(regions.list(), PLACEMENT_POLICIES[policy], request, this.#starts)
  }
}
