import type { Queue } from '../queue.ts'
import type { Offer } from '../ticket.ts'
import {
  acceptsRegion,
  currentLimit,
  type Group,
  type LatencyLimit,
  latencyLimit,
  rankRegions,
  toGroups,
} from './groups.ts'
import { largestFirst, Lineup } from './lineup.ts'
import { forEach, type Pausable, sortBy } from './pausable.ts'
import type { Proposal } from './proposal.ts'
import { type Entry, nearestNeighbors, SkillIndex } from './skill-index.ts'

/**
 * A search examines at most `match size + EXTRA_NEIGHBORS` neighboring groups. The limit keeps the cost of a round
 * linear in the queue's size.
 */
const EXTRA_NEIGHBORS = 32

interface Round {
  readonly byAge: readonly Group[]
  readonly bySkill: readonly Group[]
  /** Indexed by group ID. */
  readonly isMatched: boolean[]
  readonly maxPlayers: number
}

/**
 * Finds matches among a queue's offers. Returns the matches whose players have waited longest, with up to `maxPlayers`
 * players in total. The function is deterministic. `regions` must not be empty.
 */
export function* matchRound(
  offers: readonly Offer[],
  queue: Queue,
  regions: readonly string[],
  nowMs: number,
  maxPlayers: number,
): Pausable<Proposal[]> {
  const groups = yield* toGroups(offers, queue, regions, nowMs)
  const byAge = yield* sortBy(groups, ({ waitedMs }) => -waitedMs)
  // The sort is stable, so groups with the same skill are matched in order of arrival.
  const bySkill = yield* sortBy(byAge, ({ skill }) => skill)
  const round: Round = { byAge, bySkill, isMatched: groups.map(() => false), maxPlayers }

  // The first pass requires a full match and applies the initial latency limit, so that players get a nearby region
  // when possible.
  const initialLimit = { ms: queue.latencyMs[0], allowsUnmeasured: false }
  const minPlayers = queue.teams * queue.teamSize
  const nearby = yield* runPass(round, { ...queue, minPlayers }, () => initialLimit)
  // Run the second pass even if the first pass found enough matches. Otherwise, a backlog of low-latency matches would
  // starve older tickets that need wider limits.
  const others = yield* runPass(round, queue, (group) => latencyLimit(group, queue))

  const lineups = yield* sortBy(nearby.concat(others), (lineup) => -lineup.anchor.waitedMs)
  const proposals: Proposal[] = []
  let players = 0
  for (const lineup of lineups) {
    players += lineup.players
    if (players > maxPlayers) break
    proposals.push(toProposal(lineup, queue, regions))
    yield
  }
  return proposals
}

/** Tries to build a match around each unmatched group, oldest first. */
function* runPass(
  { byAge, bySkill, isMatched, maxPlayers }: Round,
  queue: Queue,
  limitOf: (group: Group) => LatencyLimit,
): Pausable<Lineup[]> {
  const index = new SkillIndex(bySkill.length)
  yield* forEach(bySkill, (group) => {
    if (!isMatched[group.id]) index.add(group, limitOf(group))
  })
  const lineups: Lineup[] = []
  let players = 0
  for (const anchor of byAge) {
    if (players >= maxPlayers) break
    yield
    const lineup = bestLineup(index.entries(anchor), queue)
    if (!lineup) continue
    for (const group of lineup.groups) {
      index.remove(group)
      isMatched[group.id] = true
    }
    lineups.push(lineup)
    players += lineup.players
  }
  return lineups
}

/**
 * Builds a lineup in each region that is acceptable to the anchor group, and returns the best lineup. The lineup with
 * the most players wins, and the lowest worst-case latency breaks ties.
 */
function bestLineup(entries: readonly Entry[], queue: Queue): Lineup | undefined {
  let best: Lineup | undefined
  let bestWorstMs = Infinity
  for (const entry of entries) {
    const latencyMs = (group: Group) => group.latenciesMs[entry.region] ?? 0
    if (best?.isFull && latencyMs(entry.group) >= bestWorstMs) continue
    const lineup = searchRegion(entry, queue)
    if (!lineup.isFull && !(lineup.isPlayable && entry.group.waitedMs >= queue.widenMs)) continue
    const worstMs = Math.max(...lineup.groups.map(latencyMs))
    if (
      !best ||
      lineup.players > best.players ||
      (lineup.players === best.players && worstMs < bestWorstMs)
    ) {
      best = lineup
      bestWorstMs = worstMs
    }
  }
  return best
}

/** Fills a lineup with the groups whose skill is closest to the anchor group's skill. */
function searchRegion(entry: Entry, queue: Queue): Lineup {
  const skillWindow = currentLimit(queue.skill, entry.group, queue)
  const nearest = new Lineup(queue, skillWindow, entry.group)
  const neighbors: Group[] = []
  for (const neighbor of nearestNeighbors(entry, skillWindow)) {
    if (neighbors.push(neighbor) > queue.teams * queue.teamSize + EXTRA_NEIGHBORS) break
    nearest.tryAdd(neighbor)
    if (nearest.isFull) return nearest
  }
  if (neighbors.every(({ size }) => size === neighbors[0]?.size)) return nearest
  // A small group may have taken the team slots that a party needs, so try again with the largest groups first.
  const packed = new Lineup(queue, skillWindow, entry.group)
  for (const neighbor of largestFirst(neighbors)) packed.tryAdd(neighbor)
  return packed.players > nearest.players ? packed : nearest
}

function toProposal(lineup: Lineup, queue: Queue, regions: readonly string[]): Proposal {
  // An unmeasured region ranks last, but still ahead of a region that a player has measured as too distant.
  const widestLimit = { ms: queue.latencyMs[1], allowsUnmeasured: true }
  const checks = lineup.groups.map((group) => acceptsRegion(group, widestLimit))
  const tooDistant = new Set(regions.filter((_name, region) => !checks.every((accepts) => accepts(region))))
  const ranked = rankRegions(lineup.groups, regions)
  return {
    teams: lineup.balancedTeams().map((team) => team.flatMap(({ offers }) => offers)),
    regions: ranked.sort((a, b) => Number(tooDistant.has(a)) - Number(tooDistant.has(b))),
  }
}
