import { place, type PlacementPolicy } from '../../../backend/regions/placement/place.ts'
import { RecentStarts } from '../../../backend/regions/placement/recent-starts.ts'
import type { RegionInstance } from '../../../backend/regions/region.ts'
import type { Player } from './player-day.ts'
import type { Scenario } from './scenario.ts'

const HEARTBEAT_MS = 30_000

interface SimRegion {
  /** The main server's view of the region. */
  server: RegionInstance
  sessions: number
  nextHeartbeatMs: number
}

/** The outcome of a start request. `region` is absent if every region rejected the request. */
export interface Placed {
  readonly region?: string
  readonly ms?: number
  readonly isBeyondCapacity: boolean
}

/**
 * Runs the production placement code against simulated regions, which do nothing but count sessions. As on a real main
 * server, the placement code does not see live counts. It sees each region's count from the last heartbeat, plus the
 * sessions that it has placed since then.
 */
export class SimRegions {
  readonly #policy: PlacementPolicy
  readonly #regions: ReadonlyMap<string, SimRegion>
  readonly #recent = new RecentStarts()
  #turn = 0

  /** `sessions` is the initial number of active sessions in each region. */
  constructor(
    { regions }: Scenario,
    policy: PlacementPolicy,
    nowMs: number,
    sessions: ReadonlyMap<string, number> = new Map(),
  ) {
    this.#policy = policy
    this.#regions = new Map(
      regions.map(({ region, location, capacity }, index) => {
        const running = sessions.get(region) ?? 0
        const server = {
          region,
          instance: 'default',
          baseUrl: `http://${region}`,
          intervalMs: HEARTBEAT_MS,
          draining: false,
          isAuthenticated: true,
          liveness: 'available',
          lastSeenAtMs: nowMs,
          countedAtMs: nowMs,
          activeSessions: running,
          location,
          ...(capacity !== undefined && { capacity }),
        } as const
        const nextHeartbeatMs = nowMs + (HEARTBEAT_MS * (index + 1)) / regions.length
        return [region, { server, sessions: running, nextHeartbeatMs }]
      }),
    )
  }

  countSessions(region: string): number {
    return this.#regions.get(region)?.sessions ?? 0
  }

  fail(region: string): void {
    const failed = this.#regions.get(region)
    if (failed) failed.server = { ...failed.server, liveness: 'unavailable' }
  }

  start({ latenciesMs, location }: Player, lastRegion: string | undefined, nowMs: number): Placed {
    this.#receiveHeartbeats(nowMs)
    const servers = [...this.#regions.values()].map(({ server }) => server)
    const request = { latenciesMs, location, lastRegion, turn: this.#turn++ }
    const { ranked } = place(servers, this.#policy, request, this.#recent)
    // A full region rejects the start request, and the main server tries the next region.
    const first = ranked.find(
      ({ instance: { region, capacity = Infinity } }) => this.countSessions(region) < capacity,
    )
    const target = first && this.#regions.get(first.instance.region)
    if (!target) return { isBeyondCapacity: true }
    this.#recent.add(first.instance, first.siblings)
    const { region } = first.instance
    target.sessions += 1
    return { region, ms: latenciesMs.get(region) ?? 0, isBeyondCapacity: first !== ranked[0] }
  }

  end(region: string, nowMs: number): void {
    this.#receiveHeartbeats(nowMs)
    const target = this.#regions.get(region)
    if (target) target.sessions -= 1
  }

  #receiveHeartbeats(nowMs: number): void {
    for (const region of this.#regions.values()) {
      if (region.nextHeartbeatMs > nowMs) continue
      const countedAtMs = nowMs
      region.server = { ...region.server, activeSessions: region.sessions, countedAtMs }
      while (region.nextHeartbeatMs <= nowMs) region.nextHeartbeatMs += HEARTBEAT_MS
    }
  }
}
