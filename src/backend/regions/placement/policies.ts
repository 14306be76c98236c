import { byCost, crowd, distance, habit, mapDistance } from './cost.ts'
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

export const PLACEMENT_POLICIES: Readonly<Record<PlacementPolicyName, PlacementPolicy>> = {
  // Equal scores leave the order to the names: the same choice on every main.
  first: byCost(),
  'round-robin': { score: inTurn },
  latency: byCost(distance),
  geo: byCost(mapDistance),
  load: byCost(crowd),
  history: byCost(habit),
  balanced: byCost(distance, crowd, habit),
}

function inTurn(candidates: readonly Candidate[], { turn }: PlacementRequest): Score[] {
  const next = turn % candidates.length
  return candidates.map((_, index) => {
    const wait = (index - next + candidates.length) % candidates.length
    return { value: wait, why: () => (wait === 0 ? "this region's turn" : `its turn comes in ${wait}`) }
  })
}
