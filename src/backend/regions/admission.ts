import type { RequestContext } from '../../base/request-context.ts'
import type { ActiveCount } from '../sessions/active-count.ts'
import type { StartRequest } from '../sessions/decide.ts'
import { OutcomeUnknownError, RegionFullError } from '../sessions/errors.ts'
import type { SessionService } from '../sessions/session-service.ts'
import type { StartResult } from '../sessions/ports.ts'
import type { RegionInstance } from './region.ts'
import { capacityOf, takesSessions } from './region-load.ts'

interface AdmissionDeps {
  readonly region: string
  /** Of this server. Absent: no limit. */
  readonly capacity: number | undefined
  readonly sessions: Pick<SessionService, 'start'>
  readonly activeCount: ActiveCount
  readonly servers: { list(): readonly RegionInstance[] }
}

/**
 * Enforces REGION_CAPACITY on a regional server, which sees the starts of every main and of clients that bypass main. The
 * decision needs no store access: each count of the region gives the server a share of the free slots, and every start
 * in flight, and every session that was created or moved here since then, uses one.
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
      // Main tries another server, which also finds the session if the user has one.
      if (isForwarded) throw new RegionFullError(region)
      return sessions.start({ ...request, existingOnly: true }, context)
    }
    this.#inFlight += 1
    try {
      const result = await sessions.start(request, context)
      if (result.outcome === 'created') activeCount.noteAdded()
      return result
    } catch (error) {
      if (error instanceof OutcomeUnknownError) activeCount.noteAdded()
      throw error
    } finally {
      this.#inFlight -= 1
    }
  }

  /** Takes a slot for a session that is about to move here. The next count corrects it if the move fails or is counted again. */
  tryReserve(): boolean {
    const hasFreeSlot = this.#hasFreeSlot()
    if (hasFreeSlot) this.#deps.activeCount.noteAdded()
    return hasFreeSlot
  }

  #hasFreeSlot(): boolean {
    const { activeCount } = this.#deps
    const { count, addedSince } = activeCount.baseline
    const slots = this.#shareOfFreeSlots(count)
    const used = addedSince + this.#inFlight
    // Only a count reveals the slots that exits have freed, so request one before the known slots run out.
    if (used >= slots / 2) void activeCount.refreshSoon()
    return used < slots
  }

  #shareOfFreeSlots(activeSessions: number): number {
    const { region, capacity, servers } = this.#deps
    if (capacity === undefined) return Infinity
    const ofRegion = servers
      .list()
      .filter((one) => one.region === region && one.isProven && takesSessions(one))
    const listed = capacityOf(ofRegion)
    if (listed === undefined) return Infinity
    // The list lacks this server until it has joined the mesh.
    const total = Math.max(listed, capacity)
    return Math.ceil(((total - activeSessions) * capacity) / total)
  }
}
