import { describe, expect, it } from '@jest/globals'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import { checkFleetSeed } from '../fleet/fleet-seeds.ts'
import { PLANTED_BUGS } from './backend-bugs.ts'
import { PLANTED_SEEDS } from './planted-seeds.ts'

const SECONDS = 20
const SEED = 1
/** Most requests succeed, so a single run detects the bugs below with any seed. */
const FEW_FAULTS = { database: HEALTHY_DATABASE, requests: {}, worldFaults: [], crashes: [] }
/** A sample of the planted bugs. `planted.deep.test.ts` checks all of them. */
const FOUND = [
  'an acknowledged end is not written',
  'the sessions table is not updated',
  'a repeated exit returns a new end time',
]

describe('the history checker', () => {
  it('[SIM-13] has a pinned seed for each planted bug', () => {
    expect(Object.keys(PLANTED_SEEDS).toSorted()).toEqual(PLANTED_BUGS.map(({ name }) => name).toSorted())
    expect(PLANTED_BUGS.length).toBeGreaterThanOrEqual(12)
  })

  it('[SIM-13] detects planted bugs, and passes the same seeds without them', async () => {
    const run = { seconds: SECONDS, twice: false, plan: FEW_FAULTS }
    expect((await checkFleetSeed(SEED, run)).violations).toEqual([])
    for (const { name, plant } of PLANTED_BUGS.filter((bug) => FOUND.includes(bug.name))) {
      const { violations } = await checkFleetSeed(SEED, { ...run, sabotage: plant })
      expect({ name, isFound: violations.length > 0 }).toEqual({ name, isFound: true })
    }
  })
})
