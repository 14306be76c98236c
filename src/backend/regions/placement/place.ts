import { assert } from '../../../base/errors.ts'
import type { Location } from '../location.ts'
import type { PlacementHints } from '../ports.ts'
import type { RegionInstance } from '../region.ts'
import { totalCapacity, serverWithNewestCount, serversByRegion } from '../region-load.ts'
import type { RecentStarts } from './recent-starts.ts'

/**
 * Ranks the servers that can run a new session. Placement is deterministic: the same inputs always produce
 * the same ranking.
 */

/** The inputs of a placement policy. */
export interface PlacementRequest extends PlacementHints {
  /** The region of the user's last session. */
  readonly lastRegion?: string | undefined
  /** A counter of this main server's placements. The round-robin policy uses it. */
  readonly turn: number
}

/** A region that can accept the session. */
export interface Candidate {
  readonly region: string
  readonly isAuthenticated: boolean
  /** The region's servers, in the order in which they are tried. */
  readonly servers: readonly RegionInstance[]
  readonly location: Location | undefined
  /** The last session count, plus the start requests that the main server has forwarded since that count. */
  readonly activeSessions: number
  /** The region's session limit, or undefined if there is no limit. */
  readonly capacity: number | undefined
}

export interface Score {
  /**
   * Lower is better. The value is the region's position in the rotation for round robin, and a cost in milliseconds for
   * all other policies.
   */
  readonly value: number
  /** Builds the explanation on demand. */
  readonly reason: () => string | undefined
}

export interface PlacementPolicy {
  readonly usesLastRegion?: boolean
  /** Returns one score per candidate. `candidates` is never empty, and its order is stable between calls. */
  readonly score: (candidates: readonly Candidate[], request: PlacementRequest) => readonly Score[]
}

export interface RankedServer {
  readonly instance: RegionInstance
  /** All candidate servers in the same region, including this server. */
  readonly siblings: readonly RegionInstance[]
  /** The estimated number of additional sessions that the region can accept. */
  readonly freeSlots: number
  readonly score: number
  readonly reason: () => string
}

export interface Placement {
  /** The servers in the order in which they are tried, best first. */
  readonly ranked: readonly RankedServer[]
  readonly excluded: readonly { readonly instance: RegionInstance; readonly reason: string }[]
  /** Whether any region was excluded because it is at capacity. */
  readonly hasFullRegion: boolean
}

export function place(
  instances: readonly RegionInstance[],
  policy: PlacementPolicy,
  request: PlacementRequest,
  starts: RecentStarts,
): Placement {
  const excluded: { instance: RegionInstance; reason: string }[] = []
  const eligible: RegionInstance[] = []
  for (const instance of instances) {
    const reason = exclusionReason(instance)
    if (reason === undefined) eligible.push(instance)
    else excluded.push({ instance, reason })
  }
  const candidates: Candidate[] = []
  const regions = serversByRegion(eligible)
  for (const servers of regions) {
    const reason = capacityExclusionReason(servers)
    if (reason === undefined) candidates.push(toCandidate(servers, starts))
    else for (const instance of servers) excluded.push({ instance, reason })
  }
  // Score authenticated and unauthenticated servers separately, so that false data from an unauthenticated server
  // cannot affect the other group's scores.
  const authenticatedCandidates = candidates.filter(({ isAuthenticated }) => isAuthenticated)
  const unauthenticatedCandidates = candidates.filter(({ isAuthenticated }) => !isAuthenticated)
  const scoredCandidates = [
    ...scoreCandidates(authenticatedCandidates, policy, request),
    ...scoreCandidates(unauthenticatedCandidates, policy, request),
  ]
  const ranked: RankedServer[] = []
  for (const { candidate, score } of scoredCandidates.sort(bestFirst)) {
    const reason = () => explain(candidate, request, score.reason())
    const freeSlots = (candidate.capacity ?? Infinity) - candidate.activeSessions
    for (const instance of candidate.servers)
      ranked.push({ instance, siblings: candidate.servers, freeSlots, score: score.value, reason })
  }
  return { ranked, excluded, hasFullRegion: candidates.length < regions.length }
}

interface ScoredCandidate {
  readonly candidate: Candidate
  readonly score: Score
  readonly tier: number
}

function scoreCandidates(
  candidates: readonly Candidate[],
  policy: PlacementPolicy,
  request: PlacementRequest,
): ScoredCandidate[] {
  if (candidates.length === 0) return []
  const scores = policy.score(candidates, request)
  return candidates.map((candidate, index) => {
    const score = scores[index]
    assert(score, 'a policy must score every candidate')
    return { candidate, score, tier: priorityTier(candidate, request) }
  })
}

function exclusionReason({ liveness, draining, capacity }: RegionInstance): string | undefined {
  if (liveness !== 'available') return 'missed heartbeats'
  if (draining) return 'draining'
  return capacity === 0 ? 'capacity is 0' : undefined
}

function capacityExclusionReason(servers: readonly RegionInstance[]): string | undefined {
  const activeSessions = serverWithNewestCount(servers)?.activeSessions ?? 0
  const capacity = totalCapacity(servers) ?? Infinity
  return activeSessions < capacity
    ? undefined
    : `full: ${activeSessions} of ${capacity} sessions in the region`
}

function toCandidate(servers: readonly RegionInstance[], starts: RecentStarts): Candidate {
  const [first] = servers
  assert(first, 'a region must have at least one server')
  const { activeSessions = 0, countedAtMs } = serverWithNewestCount(servers) ?? first
  return {
    region: first.region,
    isAuthenticated: first.isAuthenticated,
    servers: sortByTurn(servers, starts),
    location: servers.find(({ location }) => location)?.location,
    activeSessions: activeSessions + starts.since(first, countedAtMs),
    capacity: totalCapacity(servers),
  }
}

function sortByTurn(servers: readonly RegionInstance[], starts: RecentStarts): readonly RegionInstance[] {
  if (servers.length === 1) return servers
  return servers
    .map((server) => ({ server, turn: starts.nextTurn(server) }))
    .sort((a, b) => a.turn - b.turn || compareStrings(a.server.instance, b.server.instance))
    .map(({ server }) => server)
}

/**
 * Returns the candidate's priority tier. Lower tiers come first. The player's preferred region has the lowest tier.
 * Authenticated servers come next. Unauthenticated servers come last, because anyone could have registered them.
 */
function priorityTier({ region, isAuthenticated }: Candidate, { preferredRegion }: PlacementRequest): number {
  return (region === preferredRegion ? 0 : 2) + (isAuthenticated ? 0 : 1)
}

function bestFirst(a: ScoredCandidate, b: ScoredCandidate): number {
  return (
    a.tier - b.tier || a.score.value - b.score.value || compareStrings(a.candidate.region, b.candidate.region)
  )
}

function explain(
  { region, isAuthenticated }: Candidate,
  { preferredRegion }: PlacementRequest,
  reason: string | undefined,
): string {
  const reasons = [
    region === preferredRegion && 'preferred region',
    reason,
    !isAuthenticated && 'unauthenticated, so ranked after authenticated servers',
  ].filter(Boolean)
  return reasons.join(', ') || 'alphabetical order'
}

function compareStrings(a: string, b: string): number {
  if (a === b) return 0
  return a < b ? -1 : 1
}
