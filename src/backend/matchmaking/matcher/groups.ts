import type { Queue, WideningLimit } from '../queue.ts'
import type { Offer } from '../ticket.ts'
import { forEach, type Pausable } from './pausable.ts'

/**
 * The assumed latency to a region that a player did not measure. The value is finite, so that subtracting latencies
 * never produces NaN.
 */
const UNMEASURED_MS = Number.MAX_SAFE_INTEGER

/** A solo player or a complete party. A group always plays on one team. */
export interface Group {
  /** The group's index within one round, so that lookups can use arrays instead of slower maps. */
  readonly id: number
  readonly offers: readonly Offer[]
  readonly size: number
  /** Identifies the pool within one round. */
  readonly poolId: number
  readonly skill: number
  readonly waitedMs: number
  /** The members' highest latency to each available region, in the order of the round's regions. */
  readonly latenciesMs: readonly number[]
  /** The same, but without the members who did not measure the region. */
  readonly measuredMs: readonly number[]
}

export interface LatencyLimit {
  readonly ms: number
  readonly allowsUnmeasured: boolean
}

/** Groups the offers by party. Omits incomplete parties, and pools that have too few players for a match. */
export function* toGroups(
  offers: readonly Offer[],
  queue: Queue,
  regions: readonly string[],
  nowMs: number,
): Pausable<Group[]> {
  const pools = new Map<string, { readonly id: number; players: number }>()
  yield* forEach(offers, ({ request }) => {
    const pool = pools.get(request.pool)
    if (pool) pool.players++
    else pools.set(request.pool, { id: pools.size, players: 1 })
  })

  const groups: Group[] = []
  const parties = new Map<string, Offer[]>()
  yield* forEach(offers, (offer) => {
    const { party } = offer.request
    const pool = pools.get(offer.request.pool)
    if (!pool || pool.players < queue.minPlayers) return
    let members = [offer]
    if (party) {
      const key = `${pool.id} ${party.key}`
      members = [...(parties.get(key) ?? []), offer]
      parties.set(key, members)
      // A party can be too large if `team_size` was lowered after its tickets were created.
      if (members.length < party.size || members.length > queue.teamSize) return
      parties.delete(key)
    }
    groups.push(toGroup(groups.length, members, pool.id, queue, regions, nowMs))
  })
  return groups
}

export function toGroup(
  id: number,
  offers: readonly Offer[],
  poolId: number,
  queue: Queue,
  regions: readonly string[],
  nowMs: number,
): Group {
  // A party's wait starts when its last member joins, so that a new player cannot gain priority from another member's
  // longer wait.
  const createdAtMs = offers.reduce((latest, offer) => Math.max(latest, offer.createdAtMs), -Infinity)
  const players = offers.map((offer) => playerLatencies(offer, queue, regions))
  return {
    id,
    offers,
    size: offers.length,
    poolId,
    skill: offers.reduce((sum, { request }) => sum + request.skill, 0) / offers.length,
    waitedMs: Math.max(0, nowMs - createdAtMs),
    latenciesMs: players.reduce(highestLatencies),
    measuredMs: players.map(withoutUnmeasured).reduce(highestLatencies),
  }
}

/**
 * If a player has not measured any available region, the player can play anywhere. The region of the player's session
 * then counts as the nearest, and every other region as barely acceptable.
 */
function playerLatencies({ request }: Offer, queue: Queue, regions: readonly string[]): readonly number[] {
  const { latenciesMs, sessionRegion } = request
  if (sessionRegion !== undefined && regions.includes(sessionRegion))
    return regions.map((region) => (region === sessionRegion ? 0 : queue.latencyMs[0]))
  const measured = regions.map((region) =>
    Object.hasOwn(latenciesMs, region) ? latenciesMs[region] : undefined,
  )
  const fallbackMs = measured.some((ms) => ms !== undefined) ? UNMEASURED_MS : 0
  return measured.map((ms) => ms ?? fallbackMs)
}

export function currentLimit([from, to]: WideningLimit, { waitedMs }: Group, { widenMs }: Queue): number {
  return waitedMs >= widenMs ? to : from + ((to - from) * waitedMs) / widenMs
}

/**
 * Ann's ticket may have a latency only for `eu`, and Bob's only for `us`, because the other region responded too late.
 * They would never meet, so a ticket that has widened also accepts the regions that it did not measure.
 */
export function latencyLimit(group: Group, queue: Queue): LatencyLimit {
  return {
    ms: currentLimit(queue.latencyMs, group, queue),
    allowsUnmeasured: group.waitedMs >= queue.widenMs,
  }
}

/** Returns a check for a region's index. A group always accepts its nearest region, even if that exceeds the limit. */
export function acceptsRegion(group: Group, limit: LatencyLimit): (region: number) => boolean {
  const maxMs = Math.max(limit.ms, Math.min(...group.latenciesMs))
  const latenciesMs = limit.allowsUnmeasured ? group.measuredMs : group.latenciesMs
  return (region) => (latenciesMs[region] ?? Infinity) <= maxMs
}

/** Sorts the regions by the highest latency of any group, lowest first. */
export function rankRegions(groups: readonly Group[], regions: readonly string[]): string[] {
  const worstMs = (region: number) =>
    Math.max(0, ...groups.map(({ latenciesMs }) => latenciesMs[region] ?? 0))
  // Break ties by total latency. Otherwise, all regions would tie if one player had the same high latency to each.
  const totalMs = (region: number) =>
    groups.reduce((sum, { latenciesMs }) => sum + (latenciesMs[region] ?? 0), 0)
  return regions
    .map((name, region) => ({ name, region, ms: worstMs(region) }))
    .sort((a, b) => a.ms - b.ms || totalMs(a.region) - totalMs(b.region))
    .map(({ name }) => name)
}

function withoutUnmeasured(latenciesMs: readonly number[]): readonly number[] {
  return latenciesMs.map((ms) => (ms === UNMEASURED_MS ? 0 : ms))
}

/** Returns the higher of the two latencies for each region. */
function highestLatencies(a: readonly number[], b: readonly number[]): readonly number[] {
  return a.map((ms, region) => Math.max(ms, b[region] ?? 0))
}
