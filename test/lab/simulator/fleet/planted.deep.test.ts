import { describe, expect, it } from '@jest/globals'
import { checkFleetSeed } from '../../../../src/lab/simulator/fleet/fleet-seeds.ts'
import { findBug } from '../../../../src/lab/simulator/planted/find-bug.ts'
import { PLANTED_BUGS } from '../../../../src/lab/simulator/planted/backend-bugs.ts'
import { PLANTED_SEEDS } from './planted-seeds.ts'

const SECONDS = 20
/**
 * A change of the servers changes the courses of all seeds. Then the bug is found at a seed near by, until
 * `gamemesh sim planted` has been run again.
 */
const SEEDS_NEAR_BY = 120

describe('the history checker', () => {
  it.each(PLANTED_BUGS.map((bug) => [bug.name, bug] as const))('[SIM-13] finds: %s', async (name, bug) => {
    const { seed, rules } = await findBug(bug, SECONDS, {
      from: PLANTED_SEEDS[name] ?? 1,
      seeds: SEEDS_NEAR_BY,
    })
    expect(rules).not.toEqual([])
    const clean = await checkFleetSeed(seed ?? 1, { seconds: SECONDS, twice: false, plan: bug.plan })
    expect(clean.violations).toEqual([])
  })
})
