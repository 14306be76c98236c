import { describe, expect, it } from '@jest/globals'
import { checkFleetSeed } from '../../../support/simulation/fleet/fleet-seeds.ts'
import { findBug } from '../../../support/simulation/planted/find-bug.ts'
import { PLANTED_BUGS } from '../../../support/simulation/planted/backend-bugs.ts'
import type { PlantedBug } from '../../../support/simulation/planted/planted-bug.ts'
import { PLANTED_SEEDS } from '../../../support/simulation/planted/planted-seeds.ts'

const SECONDS = 20
/**
 * Any change to the servers changes what each seed does. Until `npm run test:simulation -- planted` updates the pinned
 * seeds, the test searches this many seeds for the bug.
 */
const SEARCHED_SEEDS = 120

async function expectDetected(bug: PlantedBug): Promise<void> {
  const pinnedSeed = PLANTED_SEEDS[bug.name] ?? 1
  const search = await findBug(bug, SECONDS, { from: pinnedSeed, seeds: SEARCHED_SEEDS })
  expect(search).toHaveProperty('seed')

  // The seed must pass without the bug. `test/full` checks that for the pinned seeds.
  const { seed = pinnedSeed } = search
  if (seed === pinnedSeed) return
  const { violations } = await checkFleetSeed(seed, { seconds: SECONDS, twice: false, plan: bug.plan })
  expect(violations).toEqual([])
}

describe('[SIM-13] the session checkers', () => {
  for (const bug of PLANTED_BUGS.filter(({ needsMatches }) => !needsMatches))
    it(`report that ${bug.rule} if ${bug.name}`, () => expectDetected(bug))
})

describe('[SIM-13, MATCH-95, MATCH-93, MATCH-90, MATCH-94, LOBBY-20, LOBBY-21, RULES-20, RULES-2, RULES-820, MATCH-940, MATCH-981] the match checkers', () => {
  for (const bug of PLANTED_BUGS.filter(({ needsMatches }) => needsMatches))
    it(`report that ${bug.rule} if ${bug.name}`, () => expectDetected(bug))
})
