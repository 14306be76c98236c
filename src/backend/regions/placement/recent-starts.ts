import { BoundedMap } from '../../../base/bounded-map.ts'
import { MAX_KNOWN_SERVERS } from '../discovery/known-servers.ts'
import { serverKey, type RegionInstance } from '../region.ts'
import { groupKey, capacityShare } from '../region-load.ts'

interface RegionStarts {
  countedAtMs: number
  /**
   * The number of start requests since the last session count. Each new count replaces this object. Undo functions keep
   * a reference to the old object, so they cannot change the total after a new count.
   */
  recent: { starts: number }
  /**
   * The virtual time for weighted round robin. Each request delays a server's next turn by `1 / capacityShare`, so
   * servers with more capacity get more turns.
   */
  virtualTime: number
  readonly nextTurns: Map<string, number>
}

/**
 * Counts the start requests that this main server has forwarded to each region. The counter resets when the region
 * reports a new session count. Without it, the load would appear constant between reports, and every request would go
 * to the same region.
 */
export class RecentStarts {
  readonly #regions = new BoundedMap<string, RegionStarts>(MAX_KNOWN_SERVERS)

  /** Returns the number of start requests that the region's session count does not include yet. */
  since(server: RegionInstance, countedAtMs: number): number {
    const region = this.#getOrCreateRegion(server)
    if (countedAtMs > region.countedAtMs) {
      region.countedAtMs = countedAtMs
      region.recent = { starts: 0 }
      for (const [key, turn] of region.nextTurns) if (turn <= region.virtualTime) region.nextTurns.delete(key)
    }
    return region.recent.starts
  }

  /**
   * Returns the virtual time of the server's next turn. Within a region, the server with the lowest value
   * goes next. A server that was unavailable does not catch up on missed turns.
   */
  nextTurn(server: RegionInstance): number {
    const { virtualTime, nextTurns } = this.#getOrCreateRegion(server)
    return Math.max(virtualTime, nextTurns.get(serverKey(server)) ?? 0)
  }

  /**
   * Records that a start request was forwarded to `server`, and returns an undo function. `servers` lists all servers
   * in the region.
   */
  add(server: RegionInstance, servers: readonly RegionInstance[]): () => void {
    const region = this.#getOrCreateRegion(server)
    region.virtualTime = this.nextTurn(server)
    region.nextTurns.set(serverKey(server), region.virtualTime + 1 / capacityShare(server, servers))
    const { recent } = region
    recent.starts += 1
    return () => {
      recent.starts -= 1
    }
  }

  #getOrCreateRegion(server: RegionInstance): RegionStarts {
    const key = groupKey(server)
    const existingRegion = this.#regions.get(key)
    if (existingRegion) return existingRegion
    const starts = { countedAtMs: -Infinity, recent: { starts: 0 }, virtualTime: 0, nextTurns: new Map() }
    this.#regions.set(key, starts)
    return starts
  }
}
