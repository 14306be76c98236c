import { MAX_KNOWN_SERVERS } from '../known-servers.ts'
import { keyOf, type RegionInstance } from '../region.ts'
import { groupOf, partOf } from '../region-load.ts'

interface RegionStarts {
  countedAtMs: number
  /** Starts since that count. A new object for each count, so that a start taken back later changes no newer one. */
  recent: { starts: number }
  /** The time of the region's turns grows with each start: by more for a server that carries a smaller part. */
  now: number
  readonly nextTurns: Map<string, number>
}

/**
 * The starts that this main has sent to the regions since they were counted. Without them all starts between two counts would
 * go to the region that was emptiest at the first one.
 */
export class RecentStarts {
  readonly #regions = new Map<string, RegionStarts>()

  /** The starts that are not in the region's count yet. */
  since(server: RegionInstance, countedAtMs: number): number {
    const region = this.#regionOf(server)
    if (countedAtMs > region.countedAtMs) {
      region.countedAtMs = countedAtMs
      region.recent = { starts: 0 }
      for (const [key, turn] of region.nextTurns) if (turn <= region.now) region.nextTurns.delete(key)
    }
    return region.recent.starts
  }

  /** The server of a region with the lowest turn is next. One that was away does not make up for the turns that it missed. */
  turnOf(server: RegionInstance): number {
    const { now, nextTurns } = this.#regionOf(server)
    return Math.max(now, nextTurns.get(keyOf(server)) ?? 0)
  }

  /** Counts a start that is sent to one of the region's `servers`. The returned function takes it back. */
  add(server: RegionInstance, servers: readonly RegionInstance[]): () => void {
    const region = this.#regionOf(server)
    region.now = this.turnOf(server)
    region.nextTurns.set(keyOf(server), region.now + 1 / partOf(server, servers))
    const { recent } = region
    recent.starts += 1
    return () => {
      recent.starts -= 1
    }
  }

  #regionOf(server: RegionInstance): RegionStarts {
    const key = groupOf(server)
    const known = this.#regions.get(key)
    if (known) return known
    const starts = { countedAtMs: -Infinity, recent: { starts: 0 }, now: 0, nextTurns: new Map() }
    this.#regions.set(key, starts)
    const [oldest = ''] = this.#regions.keys()
    if (this.#regions.size > MAX_KNOWN_SERVERS) this.#regions.delete(oldest)
    return starts
  }
}
