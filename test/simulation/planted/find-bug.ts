import { type CheckedSeed, checkSeed, type SeedRange } from '../../../src/lab/simulator/campaign.ts'
import { isMatchSeed } from '../fleet/fleet-plan.ts'
import { checkFleetSeed } from '../fleet/fleet-seeds.ts'
import type { PlantedBug } from './planted-bug.ts'
import { type EngineSabotage, runSabotagedMesh } from './sabotaged-mesh.ts'

export interface Search {
  /** The first seed that detected the bug. Absent if the bug was not detected. */
  readonly seed?: number
  readonly rules: readonly string[]
}

/** Runs the fleet simulation, and returns the first seed that exposes the bug. */
export function findBug(bug: PlantedBug, seconds: number, range: SeedRange): Promise<Search> {
  const { plant, plan, needsMatches = false } = bug
  return findFirst(
    range,
    (seed) => checkFleetSeed(seed, { seconds, twice: false, sabotage: plant, plan }),
    (seed) => isMatchSeed(seed) === needsMatches,
  )
}

/** Runs the mesh simulation, and returns the first seed that exposes the bug. */
export function findEngineBug(bug: PlantedBug<EngineSabotage>, range: SeedRange): Promise<Search> {
  return findFirst(range, (seed) =>
    checkSeed(seed, () => runSabotagedMesh(seed, bug.plant()), { twice: false }),
  )
}

async function findFirst(
  { from, seeds }: SeedRange,
  check: (seed: number) => Promise<CheckedSeed<unknown>>,
  canFind = (_seed: number) => true,
): Promise<Search> {
  for (let seed = from, checked = 0; checked < seeds; seed++) {
    if (!canFind(seed)) continue
    checked++
    const { violations } = await check(seed)
    if (violations.length > 0) return { seed, rules: [...new Set(violations.map(({ rule }) => rule))] }
  }
  return { rules: [] }
}
