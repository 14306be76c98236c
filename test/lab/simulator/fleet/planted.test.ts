import { describe, expect, it } from '@jest/globals'
import { checkFleetSeed } from '../../../../src/lab/simulator/fleet/fleet-seeds.ts'
import { PLANTED_BUGS } from '../../../../src/lab/simulator/planted/backend-bugs.ts'
import { PLANTED_SEEDS } from './planted-seeds.ts'

const SECONDS = 20
/** One short run finds them. `planted.deep.test.ts` finds every planted bug. */
const SEED = 1
const FOUND = [
  'a start is acknowledged and lost',
  'the public row is left behind',
  'each exit answers its own time',
]

describe('the history checker', () => {
  it('[SIM-13] has a known seed for each planted bug', () => {
    expect(Object.keys(PLANTED_SEEDS).toSorted()).toEqual(PLANTED_BUGS.map(({ name }) => name).toSorted())
    expect(PLANTED_BUGS.length).toBeGreaterThanOrEqual(12)
  })

  it('[SIM-13] finds planted bugs, and nothing without them', async () => {
    const run = { seconds: SECONDS, twice: false }
    expect((await checkFleetSeed(SEED, run)).violations).toEqual([])
    for (const { name, plant } of PLANTED_BUGS.filter((bug) => FOUND.includes(bug.name))) {
      const { violations } = await checkFleetSeed(SEED, { ...run, sabotage: plant })
      expect({ name, isFound: violations.length > 0 }).toEqual({ name, isFound: true })
    }
  })
})
