import { PLACEMENT_POLICIES, type PlacementPolicyName } from '../../../backend/regions/placement/policies.ts'
import { average } from '../report/format.ts'
import { HOUR_MS, type PlayerStart } from './player-day.ts'
import type { Scenario } from './scenario.ts'
import { type Placed, SimRegions } from './sim-regions.ts'

/** The results of one placement policy over a simulated day. */
export type PolicyDay = ReturnType<typeof runDay>

interface Session {
  readonly start: PlayerStart
  readonly placed: Placed
}

interface Peak {
  readonly atMs: number
  readonly sessions: number
}

/** Simulates a day of session starts under one policy. */
export function runDay(scenario: Scenario, starts: readonly PlayerStart[], policy: PlacementPolicyName) {
  const regions = new SimRegions(scenario, PLACEMENT_POLICIES[policy], starts[0]?.atMs ?? 0)
  const sessions: Session[] = []
  const ends = starts.map(({ endMs }, index) => ({ endMs, index })).sort((a, b) => a.endMs - b.endMs)
  const lastRegions = new Map<number, string>()
  const peaks = new Map<string, Peak>()
  let ended = 0
  for (const start of starts) {
    for (let end = ends[ended]; end && end.endMs <= start.atMs; end = ends[++ended]) {
      const region = sessions[end.index]?.placed.region
      if (region !== undefined) regions.end(region, end.endMs)
    }
    const placed = regions.start(start.player, lastRegions.get(start.playerId), start.atMs)
    sessions.push({ start, placed })
    const { region } = placed
    if (region === undefined) continue
    lastRegions.set(start.playerId, region)
    const running = regions.countSessions(region)
    if (start.atMs >= 0 && running > (peaks.get(region)?.sessions ?? 0))
      peaks.set(region, { atMs: start.atMs, sessions: running })
  }
  const daySessions = sessions.filter(({ start }) => start.atMs >= 0).map(({ placed }) => placed)
  const latencies = daySessions.flatMap(({ ms }) => ms ?? []).sort((a, b) => a - b)
  const fullest = findFullestRegion(scenario, peaks)
  const losses = [...peaks].map(([region, { atMs }]) => loseRegion(scenario, sessions, policy, region, atMs))
  return {
    policy,
    starts: daySessions.length,
    meanMs: average(latencies),
    p95Ms: latencies[Math.floor(latencies.length * 0.95)] ?? 0,
    /** The number of sessions that were redirected because a region was full, or that every region rejected. */
    beyondCapacity: daySessions.filter(({ isBeyondCapacity }) => isBeyondCapacity).length,
    ...(fullest && { fullest }),
    /** The effect of losing each region, worst first. */
    losses: losses.sort(
      (a, b) => b.beyondCapacity - a.beyondCapacity || b.addedMs * b.players - a.addedMs * a.players,
    ),
  }
}

/** Returns the region with the highest peak utilization, or undefined if no region has a capacity limit. */
function findFullestRegion({ regions }: Scenario, peaks: ReadonlyMap<string, Peak>) {
  const [fullest] = regions
    .flatMap(({ region, capacity }) =>
      capacity === undefined ? [] : [{ region, full: (peaks.get(region)?.sessions ?? 0) / capacity }],
    )
    .sort((a, b) => b.full - a.full)
  return fullest
}

/**
 * Measures the effect of losing a region at its peak load. After the loss, all of the region's players start new
 * sessions simultaneously.
 */
function loseRegion(
  scenario: Scenario,
  sessions: readonly Session[],
  policy: PlacementPolicyName,
  lost: string,
  atMs: number,
) {
  const running = sessions.filter(({ start }) => start.atMs <= atMs && start.endMs > atMs)
  const counts = new Map<string, number>()
  for (const { placed } of running)
    if (placed.region !== undefined) counts.set(placed.region, (counts.get(placed.region) ?? 0) + 1)
  const regions = new SimRegions(scenario, PLACEMENT_POLICIES[policy], atMs, counts)
  regions.fail(lost)
  const players = running.filter(({ placed }) => placed.region === lost)
  const moved = players.map(({ start }) => regions.start(start.player, lost, atMs))
  const added = moved.flatMap(({ ms }, index) =>
    ms === undefined ? [] : ms - (players[index]?.placed.ms ?? 0),
  )
  return {
    region: lost,
    /** The hour of the failure, in UTC. */
    hour: Math.floor(atMs / HOUR_MS),
    players: players.length,
    /** The mean increase in latency for the players of the lost region. */
    addedMs: added.length === 0 ? 0 : average(added),
    beyondCapacity: moved.filter(({ isBeyondCapacity }) => isBeyondCapacity).length,
  }
}
