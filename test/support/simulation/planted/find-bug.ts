import { type CheckedSeed, checkSeed, type SeedRange } from '#src/lab/simulator/campaign.ts'
import { isMatchSeed } from '../fleet/fleet-plan.ts'
import { checkFleetSeed } from '../fleet/fleet-seeds.ts'
import type { EngineBug } from './engine-bugs.ts'
import type { PlantedBug } from './planted-bug.ts'
import { runSabotagedMesh } from './sabotaged-mesh.ts'

export interface Search {
  /** The first seed that violated the bug's rule. Absent if no seed did. */
  readonly seed?: number
  /** What the seeds violated instead, which helps to explain a failed search. */
  readonly otherRules: readonly string[]
}

/** Runs the fleet simulation, and returns the first seed that exposes the bug. */
export function findBug(bug: PlantedBug, seconds: number, range: SeedRange): Promise<Search> {
  const { rule, plant, plan, needsMatches = false } = bug
  return findViolation(
    rule,
    range,
    (seed) => checkFleetSeed(seed, { seconds, twice: false, sabotage: plant, plan }),
    (seed) => isMatchSeed(seed) === needsMatches,
  )
}

/** Runs the mesh simulation, and returns the first seed that exposes the bug. */
export function findEngineBug({ rule, plant }: EngineBug, range: SeedRange): Promise<Search> {
  return findViolation(rule, range, (seed) =>
    checkSeed(seed, () => runSabotagedMesh(seed, plant()), { twice: false }),
  )
}

async function findViolation(
  rule: string,
  { from, seeds }: SeedRange,
  check: (seed: number) => Promise<CheckedSeed<unknown>>,
  canFind = (_seed: number) => true,
): Promise<Search> {
  const otherRules = new Set<string>()

  for (let seed = from, checked = 0; checked < seeds; seed++) {
    if (!canFind(seed)) continue
    checked++

    const { violations } = await check(seed)
    if (violations.some((violation) => violation.rule === rule)) return { seed, otherRules: [...otherRules] }
    for (const violation of violations) otherRules.add(violation.rule)
  }

  return { otherRules: [...otherRules] }
}
