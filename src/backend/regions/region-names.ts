import { type Deadline, within } from '../../base/runtime-port.ts'
import { StoreUnavailableError } from '../sessions/errors.ts'
import type { SessionStore } from '../sessions/ports.ts'
import { RegionNotFoundError } from './errors.ts'
import type { KnownServers } from './known-servers.ts'
import type { ServerRegistry } from './server-registry.ts'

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
    const { localRegion, servers } = this.#deps
    const inMemory = [localRegion, ...servers.list().map((server) => server.region)]
    if (inMemory.includes(region)) return
    const knownRegions = new Set([...inMemory, ...(await this.#readStored(deadline))])
    if (!knownRegions.has(region)) throw new RegionNotFoundError(region, [...knownRegions].sort())
  }

  async #readStored(deadline: Deadline): Promise<string[]> {
    const { registry, store } = this.#deps
    const content = registry.read().catch((cause: unknown) => {
      throw new StoreUnavailableError('the server registry could not be read', { cause })
    })
    const [{ servers, drainedRegions, authenticatedRegions }, regionsWithSessions] = await Promise.all([
      within(deadline, 'reading the server registry', content),
      store.activeRegions(deadline),
    ])
    return [
      ...servers.map(({ metadata }) => metadata.region),
      ...drainedRegions,
      ...authenticatedRegions,
      ...regionsWithSessions,
    ]
  }
}
