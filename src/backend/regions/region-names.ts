import { type Deadline, within } from '../../base/runtime-port.ts'
import { StoreUnavailableError } from '../sessions/errors.ts'
import type { SessionStore } from '../sessions/ports.ts'
import { RegionNotFoundError } from './errors.ts'
import type { KnownServers } from './known-servers.ts'
import type { ServerRegistry } from './server-registry.ts'

export interface KnownRegion {
  readonly region: string
  readonly isDrained: boolean
  /** If false, the region has no active sessions, so there is no need to count them. */
  readonly mayHaveSessions: boolean
}

interface RegionNamesDeps {
  readonly localRegion: string
  readonly servers: Pick<KnownServers, 'list'>
  readonly registry: Pick<ServerRegistry, 'read'>
  readonly store: Pick<SessionStore, 'activeRegions'>
}

/**
 * Validates the region names that operators send. A region is known if it has a server, has ever had an
 * authenticated server, has active sessions or is drained.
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
    const [{ servers, drainedRegions, authenticatedRegions }, regionsWithSessions] = await Promise.all([
      within(deadline, 'reading the server registry', content),
      store.activeRegions(deadline),
    ])
    const names = new Set([
      ...this.#namesInMemory(),
      ...servers.map(({ metadata }) => metadata.region),
      ...drainedRegions,
      ...authenticatedRegions,
      ...regionsWithSessions,
    ])
    return [...names].sort().map((region) => ({
      region,
      isDrained: drainedRegions.includes(region),
      mayHaveSessions: regionsWithSessions.includes(region),
    }))
  }

  #namesInMemory(): string[] {
    const { localRegion, servers } = this.#deps
    return [localRegion, ...servers.list().map((server) => server.region)]
  }
}
