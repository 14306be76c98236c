import type { RequestContext } from '../../../base/request-context.ts'
import type { ActiveCount } from '../../sessions/active-count.ts'
import type { StartRequest, StartResult } from '../../sessions/decide.ts'
import { RegionFullError } from '../../sessions/errors.ts'
import { OutcomeUnknownError } from '../../storage/errors.ts'
import type { SessionService } from '../../sessions/session-service.ts'
import { RegionDrainingError } from '../errors.ts'
import type { RegionInstance } from '../region.ts'
import { totalCapacity, acceptsSessions } from '../region-load.ts'

interface RegionCapacityDeps {
  readonly region: string
  /** This server's session limit, or undefined if there is no limit. */
  readonly capacity: number | undefined
  readonly sessions: Pick<SessionService, 'start'>
  readonly activeCount: ActiveCount
  readonly servers: { list(): readonly RegionInstance[]; readonly drainedRegions: readonly string[] }
}

/**
 * Enforces a regional server's session limit (REGION_CAPACITY), and rejects new sessions while its region is drained. A
 * main server cannot enforce these rules alone, because other main servers and clients also call the region.
 *
 * A slot is the capacity for one session. Each time the region's sessions are counted, this server gets a share of the
 * free slots, so a start needs no store query. Each start request in flight uses one slot. So does each session that
 * was created or relocated here after the last count.
 */
export class RegionCapacity {
  readonly #deps: RegionCapacityDeps
  #inFlight = 0

  constructor(deps: RegionCapacityDeps) {
    this.#deps = deps
  }

  get isLimited(): boolean {
    return this.#deps.capacity !== undefined
  }

  /**
   * Starts a session. Throws `RegionFullError` if the server is full, or `RegionDrainingError` if its region is
   * drained. Even then, a client that connects directly can resume an existing session.
   */
  async start(request: StartRequest, isForwarded: boolean, context: RequestContext): Promise<StartResult> {
    const { region, sessions, activeCount, servers } = this.#deps
    // Forwarded requests skip the drain check, because the main server has already made that check. When a drain ends,
    // the main server also finds out sooner than this server.
    if (!isForwarded && servers.drainedRegions.includes(region))
      return sessions.start({ ...request, existingOnly: true }, context).catch((error: unknown) => {
        throw error instanceof RegionFullError ? new RegionDrainingError(region) : error
      })
    if (!this.#hasFreeSlot()) {
      // Reject a forwarded request without searching for an existing session. The main server then tries another
      // server, which shares the store and can find the session.
      if (isForwarded) throw new RegionFullError(region)
      return sessions.start({ ...request, existingOnly: true }, context)
    }
    this.#inFlight += 1
    try {
      const result = await sessions.start(request, context)
      if (result.outcome === 'created') activeCount.recordAdded()
      return result
    } catch (error) {
      if (error instanceof OutcomeUnknownError) activeCount.recordAdded()
      throw error
    } finally {
      this.#inFlight -= 1
    }
  }

  /**
   * Reserves capacity for a session that is about to relocate here, or returns false if the server is full. It is never
   * released: if the relocation fails or is counted twice, the next session count corrects the total.
   */
  tryReserve(): boolean {
    const hasFreeSlot = this.#hasFreeSlot()
    if (hasFreeSlot) this.#deps.activeCount.recordAdded()
    return hasFreeSlot
  }

  #hasFreeSlot(): boolean {
    const { activeCount } = this.#deps
    const { count, addedSince } = activeCount.baseline
    const slots = this.#shareOfFreeSlots(count)
    const usedSlots = addedSince + this.#inFlight
    // Recount the sessions after half of the free slots are used. Only a recount frees the slots of ended sessions.
    if (usedSlots >= slots / 2) void activeCount.refreshSoon()
    return usedSlots < slots
  }

  #shareOfFreeSlots(activeSessions: number): number {
    const { region, capacity, servers } = this.#deps
    if (capacity === undefined) return Infinity
    const regionServers = servers
      .list()
      .filter((server) => server.region === region && server.isAuthenticated && acceptsSessions(server))
    const listedCapacity = totalCapacity(regionServers)
    if (listedCapacity === undefined) return Infinity
    // `listedCapacity` excludes this server until it has joined the mesh, so its own capacity is a lower bound.
    const total = Math.max(listedCapacity, capacity)
    return Math.ceil(((total - activeSessions) * capacity) / total)
  }
}
