import { describe, expect, it } from '@jest/globals'
import { runMeshSeed } from '../../../../src/lab/simulator/cluster/chaos/mesh-seeds.ts'
import { PLANTED_ENGINE_BUGS } from '../../../support/simulation/planted/engine-bugs.ts'
import { findEngineBug } from '../../../support/simulation/planted/find-bug.ts'
import { PLANTED_ENGINE_SEEDS } from './planted-engine-seeds.ts'

/** Any change to the engine changes what each seed does, so the test also searches this many nearby seeds. */
const SEARCHED_SEEDS = 120

describe('a planted engine bug', () => {
  it('[SIM-13] has a pinned seed', () => {
    const names = PLANTED_ENGINE_BUGS.map(({ name }) => name)
    expect(Object.keys(PLANTED_ENGINE_SEEDS).toSorted()).toEqual(names.toSorted())
    expect(names.length).toBeGreaterThanOrEqual(6)
    expect(Math.max(...Object.values(PLANTED_ENGINE_SEEDS))).toBeLessThanOrEqual(500)
  })

  it.each(PLANTED_ENGINE_BUGS.map((bug) => [bug.name, bug] as const))(
    '[SIM-13] violates its rule in a seed that passes without the bug: %s',
    async (name, bug) => {
      const range = { from: PLANTED_ENGINE_SEEDS[name] ?? 1, seeds: SEARCHED_SEEDS }
      const search = await findEngineBug(bug, range)
      expect(search).toHaveProperty('seed')
      expect(runMeshSeed(search.seed ?? 1).violations).toEqual([])
    },
  )
})
