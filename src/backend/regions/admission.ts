import type { RequestContext } from '../../base/request-context.ts'
import type { ActiveCount } from '../sessions/active-count.ts'
import type { StartRequest } from '../sessions/decide.ts'
import { OutcomeUnknownError, RegionFullError } from '../sessions/errors.ts'
import type { SessionService } from '../sessions/session-service.ts'
import type { StartResult } from '../sessions/ports.ts'
import type { RegionInstance } from './region.ts'
import { totalCapacity, acceptsSessions } from './region-load.ts'

interface AdmissionDeps {
  readonly region: string
  /** This server's session limit, or undefined if it has none. */
  readonly capacity: number | undefined
  readonly sessions: Pick<SessionService, 'start'>
  readonly activeCount: ActiveCount
  readonly servers: { list(): readonly RegionInstance[] }
}

/**
 * Enforces REGION_CAPACITY on a regional server. The limit is enforced here because only the regional server
 * sees the starts from every main server and from clients that connect directly.
 *
 * Admission does not query the store. Each time the region's sessions are counted, this server gets a share
 * of the free slots. Each start in flight uses one slot, and so does each session created or moved here since
 * that count.
 */
export class Admission {
  readonly #deps: AdmissionDeps
  #inFlight = 0

  constructor(deps: AdmissionDeps) {
    this.#deps = deps
  }

  get isLimited(): boolean {
    return this.#deps.capacity !== undefined
  }

  /** Throws `RegionFullError` if the start needs a slot and none is free. */
  async start(request: StartRequest, isForwarded: boolean, context: RequestContext): Promise<StartResult> {
    const { region, sessions, activeCount } = this.#deps
    if (!this.#hasFreeSlot()) {
      // Main tries another server, which also finds the user's existing session if there is one.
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
   * Reserves a slot for a session that is about to move here. If the move fails or is counted twice, the next
   * count corrects the error.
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
    const used = addedSince + this.#inFlight
    // Slots freed by exits only show up in a new count, so request one before the known slots run out.
    if (used >= slots / 2) void activeCount.refreshSoon()
    return used < slots
  }

  #shareOfFreeSlots(activeSessions: number): number {
    const { region, capacity, servers } = this.#deps
    if (capacity === undefined) return Infinity
    const regionServers = servers
      .list()
      .filter((server) => server.region === region && server.isProven && acceptsSessions(server))
    const listed = totalCapacity(regionServers)
    if (listed === undefined) return Infinity
    // This server is missing from the list until it has joined the mesh.
    const total = Math.max(listed, capacity)
    return Math.ceil(((total - activeSessions) * capacity) / total)
  }
}
