import { describe, expect, it } from '@jest/globals'
import type { Violation } from '#src/lab/simulator/world/trace.ts'
import { checkFleetSeed } from '#support/simulation/fleet/fleet-seeds.ts'
import { PLANTED_BUGS } from '#support/simulation/planted/backend-bugs.ts'
import { PLANTED_ENGINE_BUGS } from '#support/simulation/planted/engine-bugs.ts'
import { findBug, findEngineBug } from '#support/simulation/planted/find-bug.ts'
import type { PlantedBug } from '#support/simulation/planted/planted-bug.ts'
import { runSabotagedMesh } from '#support/simulation/planted/sabotaged-mesh.ts'

const SECONDS = 20
const RANGE = { from: 1, seeds: 100 }

/** Many bugs share a seed and a plan, so they also share the run without a bug. */
const runsWithoutBug = new Map<string, readonly Violation[]>()

async function runWithoutBug({ plan }: PlantedBug, seed: number): Promise<readonly Violation[]> {
  const key = JSON.stringify([seed, plan])
  const violations =
    runsWithoutBug.get(key) ??
    (await checkFleetSeed(seed, { seconds: SECONDS, twice: false, plan })).violations
  runsWithoutBug.set(key, violations)
  return violations
}

describe('[SIM-13] a planted bug violates its rule in a seed that passes without it', () => {
  for (const bug of PLANTED_BUGS)
    it(`in the backend: ${bug.name}`, async () => {
      const search = await findBug(bug, SECONDS, RANGE)
      expect(search).toHaveProperty('seed')
      expect(await runWithoutBug(bug, Number(search.seed))).toEqual([])
    })

  for (const bug of PLANTED_ENGINE_BUGS)
    it(`in the mesh: ${bug.name}`, async () => {
      const search = await findEngineBug(bug, RANGE)
      expect(search).toHaveProperty('seed')
      expect(runSabotagedMesh(Number(search.seed), {}).violations).toEqual([])
    })
})
