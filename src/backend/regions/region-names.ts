import { type Deadline, within } from '../../base/runtime-port.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '../storage/errors.ts'
import type { SessionStore } from '../sessions/ports.ts'
import { RegionInUseError, RegionNotFoundError } from './errors.ts'
import type { KnownServers } from './discovery/known-servers.ts'
import type { RegionHealth } from './failover/region-health.ts'
import { acceptsSessions } from './region-load.ts'
import { type ServerRegistry, toRemovedRow } from './discovery/server-registry.ts'

export interface KnownRegion {
  readonly region: string
  readonly isDrained: boolean
  /** If false, the region has no active sessions, so the count query can be skipped. */
  readonly mayHaveSessions: boolean
}

interface RegionNamesDeps {
  readonly localRegion: string
  readonly servers: Pick<KnownServers, 'list'>
  readonly registry: Pick<ServerRegistry, 'read' | 'put'>
  readonly regionHealth: Pick<RegionHealth, 'removed' | 'hasLiveServer'>
  readonly store: Pick<SessionStore, 'activeRegions'>
}

/**
 * Validates the region names in operators' requests. A region is known if it has a server, has ever had a
 * lease, has active sessions or is drained. A removed region is known only while it has a live server or
 * active sessions.
 */
export class RegionNames {
  readonly #deps: RegionNamesDeps

  constructor(deps: RegionNamesDeps) {
    this.#deps = deps
  }

  /**
   * Rejects with `RegionNotFoundError` if the region is unknown. A name that is not in memory is looked up in
   * the store, because this server may not have seen a new region yet.
   */
  async assertKnown(region: string, deadline: Deadline): Promise<void> {
    if (this.#namesInMemory().includes(region)) return
    const knownRegions = (await this.list(deadline)).map((known) => known.region)
    if (!knownRegions.includes(region)) throw new RegionNotFoundError(region, knownRegions)
  }

  /** Lists all known regions, sorted by name. */
  async list(deadline: Deadline): Promise<KnownRegion[]> {
    const { registry, store } = this.#deps
    const content = registry.read().catch((cause: unknown) => {
      throw new StoreUnavailableError('the server registry could not be read', { cause })
    })
    const [{ servers, drainedRegions, leasedRegions, removedRegions }, regionsWithSessions] =
      await Promise.all([
        within(deadline, 'reading the server registry', content),
        store.activeRegions(deadline),
      ])
    const registered = [
      ...servers.map(({ descriptor }) => descriptor.region),
      ...drainedRegions,
      ...leasedRegions,
    ]
    const names = new Set([
      ...this.#namesInMemory(removedRegions),
      ...registered.filter((region) => !removedRegions.includes(region)),
      ...regionsWithSessions,
    ])
    return [...names].sort().map((region) => ({
      region,
      isDrained: drainedRegions.includes(region),
      mayHaveSessions: regionsWithSessions.includes(region),
    }))
  }

  /** Marks a region as removed, so that it is no longer reported as unavailable. */
  async remove(region: string, deadline: Deadline): Promise<void> {
    const { localRegion, registry, regionHealth } = this.#deps
    await this.assertKnown(region, deadline)
    if (region === localRegion || regionHealth.hasLiveServer(region)) throw new RegionInUseError(region)
    try {
      await within(deadline, 'removing the region', registry.put(toRemovedRow(region, true)))
    } catch (cause) {
      throw new OutcomeUnknownError('the region may have been removed; repeat the request', { cause })
    }
  }

  #namesInMemory(removedRegions = this.#deps.regionHealth.removed): string[] {
    const { localRegion, servers } = this.#deps
    const listed = servers
      .list()
      .filter((server) => acceptsSessions(server) || !removedRegions.includes(server.region))
    return [localRegion, ...listed.map(({ region }) => region)]
  }
}
