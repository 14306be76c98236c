import { assert } from '../../../base/errors.ts'
import type { Location } from '../location.ts'
import type { PlacedStartRequest } from '../ports.ts'
import type { RegionInstance } from '../region.ts'
import { capacityOf, newestCount, serversByRegion } from '../region-load.ts'

/** Chooses the servers that may run a start: filter, score, order. Equal servers, starts so far and requests give equal placements. */

/** What a policy can know of a start. */
export interface PlacementRequest extends Pick<
  PlacedStartRequest,
  'preferredRegion' | 'latenciesMs' | 'location'
> {
  /** Where the user's last session ran. */
  readonly lastRegion?: string | undefined
  /** Counts the placements of this main server. */
  readonly turn: number
}

/** A region that can take the session. */
export interface Candidate {
  readonly region: string
  readonly isProven: boolean
  /** In the order in which they are asked. */
  readonly servers: readonly RegionInstance[]
  readonly location: Location | undefined
  /** With the starts that main has sent since the last count. */
  readonly activeSessions: number
  /** Absent: no limit. */
  readonly capacity: number | undefined
}

export interface Score {
  /** Lower is better: milliseconds, or turns to wait. */
  readonly value: number
  /** Called only when someone reads it. */
  readonly why: () => string | undefined
}

export interface PlacementPolicy {
  readonly usesLastRegion?: boolean
  /** One score for each candidate. There is at least one, and they always come in the same order. */
  readonly score: (candidates: readonly Candidate[], request: PlacementRequest) => readonly Score[]
}

export interface RankedServer {
  readonly instance: RegionInstance
  /** The servers among which the region shares its starts. */
  readonly siblings: readonly RegionInstance[]
  /** In the region, after the starts since its last count. */
  readonly freeSlots: number
  readonly score: number
  readonly why: () => string
}

export interface Placement {
  /** Best first: the order in which they are asked. */
  readonly ranked: readonly RankedServer[]
  readonly excluded: readonly { readonly instance: RegionInstance; readonly why: string }[]
  /** Some region is excluded because it is at capacity. */
  readonly hasFullRegion: boolean
}

/** What main has sent to the regions so far. */
interface StartsSoFar {
  since(server: RegionInstance, countedAtMs: number): number
  turnOf(server: RegionInstance): number
}

export function place(
  instances: readonly RegionInstance[],
  policy: PlacementPolicy,
  request: PlacementRequest,
  starts: StartsSoFar,
): Placement {
  const excluded: { instance: RegionInstance; why: string }[] = []
  const taking: RegionInstance[] = []
  for (const instance of instances) {
    const why = whyExcluded(instance)
    if (why === undefined) taking.push(instance)
    else excluded.push({ instance, why })
  }
  const candidates: Candidate[] = []
  const regions = serversByRegion(taking)
  for (const servers of regions) {
    const why = whyFull(servers)
    if (why === undefined) candidates.push(candidateOf(servers, starts))
    else for (const instance of servers) excluded.push({ instance, why })
  }
  // Scored apart, so that the figures of servers that have not proved themselves change no other score.
  const proven = candidates.filter(({ isProven }) => isProven)
  const others = candidates.filter(({ isProven }) => !isProven)
  const scored = [...scoresOf(proven, policy, request), ...scoresOf(others, policy, request)]
  const ranked: RankedServer[] = []
  for (const { candidate, score } of scored.sort(bestFirst)) {
    const why = () => explain(candidate, request, score.why())
    const freeSlots = (candidate.capacity ?? Infinity) - candidate.activeSessions
    for (const instance of candidate.servers)
      ranked.push({ instance, siblings: candidate.servers, freeSlots, score: score.value, why })
  }
  return { ranked, excluded, hasFullRegion: candidates.length < regions.length }
}

interface Scored {
  readonly candidate: Candidate
  readonly score: Score
  readonly tier: number
}

function scoresOf(
  candidates: readonly Candidate[],
  policy: PlacementPolicy,
  request: PlacementRequest,
): Scored[] {
  if (candidates.length === 0) return []
  const scores = policy.score(candidates, request)
  return candidates.map((candidate, index) => {
    const score = scores[index]
    assert(score, 'a policy scores each candidate')
    return { candidate, score, tier: tierOf(candidate, request) }
  })
}

function whyExcluded({ liveness, draining, capacity }: RegionInstance): string | undefined {
  if (liveness !== 'available') return 'missed heartbeats'
  if (draining) return 'draining'
  return capacity === 0 ? 'takes no sessions: its capacity is 0' : undefined
}

function whyFull(servers: readonly RegionInstance[]): string | undefined {
  const activeSessions = newestCount(servers)?.activeSessions ?? 0
  const capacity = capacityOf(servers) ?? Infinity
  return activeSessions < capacity
    ? undefined
    : `full: ${activeSessions} of ${capacity} sessions in the region`
}

function candidateOf(servers: readonly RegionInstance[], starts: StartsSoFar): Candidate {
  const [first] = servers
  assert(first, 'a region has servers')
  const { activeSessions = 0, countedAtMs } = newestCount(servers) ?? first
  return {
    region: first.region,
    isProven: first.isProven,
    servers: inTurn(servers, starts),
    location: servers.find(({ location }) => location)?.location,
    activeSessions: activeSessions + starts.since(first, countedAtMs),
    capacity: capacityOf(servers),
  }
}

function inTurn(servers: readonly RegionInstance[], starts: StartsSoFar): readonly RegionInstance[] {
  if (servers.length === 1) return servers
  return servers
    .map((server) => ({ server, turn: starts.turnOf(server) }))
    .sort((a, b) => a.turn - b.turn || compareText(a.server.instance, b.server.instance))
    .map(({ server }) => server)
}

/** A server that has not proved itself comes last unless its region is preferred: in an open cluster anyone can register. */
function tierOf({ region, isProven }: Candidate, { preferredRegion }: PlacementRequest): number {
  return (region === preferredRegion ? 0 : 2) + (isProven ? 0 : 1)
}

function bestFirst(a: Scored, b: Scored): number {
  return (
    a.tier - b.tier || a.score.value - b.score.value || compareText(a.candidate.region, b.candidate.region)
  )
}

function explain(
  { region, isProven }: Candidate,
  { preferredRegion }: PlacementRequest,
  why: string | undefined,
): string {
  const reasons = [
    region === preferredRegion && 'the preferred region',
    why,
    !isProven && 'after all servers that have proved themselves',
  ].filter(Boolean)
  return reasons.join(', ') || 'by name'
}

function compareText(a: string, b: string): number {
  if (a === b) return 0
  return a < b ? -1 : 1
}
