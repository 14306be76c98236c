import { byCost, load, latency, affinity, geoLatency } from './cost.ts'
import type { Candidate, PlacementPolicy, PlacementRequest, Score } from './place.ts'

/** The values of PLACEMENT_POLICY. */
export const PLACEMENT_POLICY_NAMES = [
  'first',
  'round-robin',
  'latency',
  'geo',
  'load',
  'history',
  'balanced',
] as const
export type PlacementPolicyName = (typeof PLACEMENT_POLICY_NAMES)[number]

/**
 * Only a main server can apply these policies, because they are not based on latency. With any other policy, the client
 * starts sessions directly in the nearest region.
 */
export const CENTRAL_POLICIES: readonly PlacementPolicyName[] = ['round-robin', 'load', 'history']

export const PLACEMENT_POLICIES: Readonly<Record<PlacementPolicyName, PlacementPolicy>> = {
  // All scores are equal, so regions are ordered by name and every main server makes the same choice.
  first: byCost(),
  'round-robin': { score: roundRobin },
  latency: byCost(latency),
  geo: byCost(geoLatency),
  load: byCost(load),
  history: byCost(affinity),
  balanced: byCost(latency, load, affinity),
}

function roundRobin(candidates: readonly Candidate[], { turn }: PlacementRequest): Score[] {
  const nextIndex = turn % candidates.length
  return candidates.map((_, index) => {
    const wait = (index - nextIndex + candidates.length) % candidates.length
    return {
      value: wait,
      reason: () => (wait === 0 ? 'next in the rotation' : `position ${wait + 1} in the rotation`),
    }
  })
}
