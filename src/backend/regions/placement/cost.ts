import { distanceKm } from '../location.ts'
import type { Candidate, PlacementPolicy, PlacementRequest, Score } from './place.ts'

/** Placement policies that score each region by a cost in milliseconds. The cost is a sum of terms such as latency. */

/** Computes one component of the cost for every candidate. */
type CostTerm = (candidates: readonly Candidate[], request: PlacementRequest) => readonly Cost[]

interface Cost {
  readonly ms: number
  /** Describes the cost in a placement explanation. Absent if the term does not apply to the region. */
  readonly reason?: () => string
}

export function byCost(...terms: readonly CostTerm[]): PlacementPolicy {
  return {
    usesLastRegion: terms.includes(affinity),
    score(candidates, request) {
      const costs = terms.map((term) => term(candidates, request))
      return candidates.map((_, index): Score => {
        const candidateCosts = costs.map((termCosts) => termCosts[index] ?? NO_COST)
        return {
          value: candidateCosts.reduce((sum, { ms }) => sum + ms, 0),
          reason: () => describe(candidateCosts),
        }
      })
    },
  }
}

const NO_COST: Cost = { ms: 0 }

function describe(costs: readonly Cost[]): string | undefined {
  return costs.flatMap(({ reason }) => reason?.() ?? []).join(', ') || undefined
}

/** The fixed part of the estimated latency, which covers the last mile and network equipment. */
const BASE_LATENCY_MS = 20
/** The distance that adds one millisecond of round-trip time. The value accounts for indirect fiber routes. */
const KM_PER_MS = 75

/** Uses the latency that the player measured, or else an estimate based on distance. */
export const latency: CostTerm = (candidates, request) =>
  fillWithAverage(
    candidates.map((candidate) => {
      const ms = request.latenciesMs?.get(candidate.region)
      return ms === undefined ? estimateLatency(candidate, request) : latencyCost(ms, () => 'measured')
    }),
  )

export const geoLatency: CostTerm = (candidates, request) =>
  fillWithAverage(candidates.map((candidate) => estimateLatency(candidate, request)))

function estimateLatency(
  { location: to }: Candidate,
  { location: from }: PlacementRequest,
): Cost | undefined {
  if (!from || !to) return undefined
  const km = distanceKm(from, to)
  return latencyCost(BASE_LATENCY_MS + km / KM_PER_MS, () => `estimated from ${Math.round(km)} km`)
}

function latencyCost(ms: number, source: () => string): Cost {
  return { ms, reason: () => `latency: ${Math.round(ms)} ms (${source()})` }
}

/**
 * Replaces each unknown latency with the average known latency, so that missing data neither helps nor hurts
 * a region.
 */
function fillWithAverage(costs: ReadonlyArray<Cost | undefined>): Cost[] {
  const knownCosts = costs.filter((cost) => cost !== undefined)
  if (knownCosts.length === costs.length) return knownCosts
  const sum = knownCosts.reduce((total, { ms }) => total + ms, 0)
  const average =
    knownCosts.length === 0
      ? NO_COST
      : latencyCost(sum / knownCosts.length, () => 'average of the other regions')
  return costs.map((cost) => cost ?? average)
}

const HALF_FULL_PENALTY_MS = 20
/** Caps the load penalty of a full region at about two seconds. */
const MAX_UTILIZATION = 0.99

/** A penalty that grows slowly until the region is half full, and steeply after that. */
export const load: CostTerm = (candidates) => {
  const maxActiveSessions = Math.max(...candidates.map(({ activeSessions }) => activeSessions))
  return candidates.map(({ activeSessions, capacity }) => {
    if (capacity === undefined) {
      // Utilization is undefined without a session limit, so measure the region's load relative to the busiest region.
      // The busiest region counts as half full.
      const utilization = maxActiveSessions === 0 ? 0 : activeSessions / maxActiveSessions / 2
      return loadCost(
        utilization,
        () => `${activeSessions} active, ${maxActiveSessions} in the busiest region`,
      )
    }
    const utilization = activeSessions / capacity
    return loadCost(utilization, () => `${Math.round(100 * utilization)}% full`)
  })
}

function loadCost(utilization: number, detail: () => string): Cost {
  const cappedUtilization = Math.min(utilization, MAX_UTILIZATION)
  const ms = (HALF_FULL_PENALTY_MS * cappedUtilization) / (1 - cappedUtilization)
  return { ms, reason: () => `load penalty: +${Math.round(ms)} ms (${detail()})` }
}

const AFFINITY_BONUS_MS = 15

/** Favors the region of the user's last session. Another region wins only if its cost is `AFFINITY_BONUS_MS` lower. */
export const affinity: CostTerm = (candidates, { lastRegion }) =>
  candidates.map(({ region }) =>
    region === lastRegion
      ? {
          ms: -AFFINITY_BONUS_MS,
          reason: () => `affinity bonus: -${AFFINITY_BONUS_MS} ms (last played here)`,
        }
      : NO_COST,
  )
