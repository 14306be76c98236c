import { describe, expect, it } from '@jest/globals'
import { checkFleetSeed } from '../fleet/fleet-seeds.ts'
import { findBug } from './find-bug.ts'
import { PLANTED_BUGS } from './backend-bugs.ts'
import type { PlantedBug } from './planted-bug.ts'
import { PLANTED_SEEDS } from './planted-seeds.ts'

const SECONDS = 20
/**
 * Any change to the servers changes what each seed does. Until `npm run test:simulation -- planted` updates the pinned
 * seeds, the test searches this many seeds for the bug.
 */
const SEARCHED_SEEDS = 120

/** Many bugs share a seed and a plan, so they also share the run without a bug. */
const cleanRuns = new Map<string, ReturnType<typeof checkFleetSeed>>()

function cleanRun(seed: number, plan: PlantedBug['plan']) {
  const key = JSON.stringify([seed, plan])
  const run = cleanRuns.get(key) ?? checkFleetSeed(seed, { seconds: SECONDS, twice: false, plan })
  cleanRuns.set(key, run)
  return run
}

describe('the history checker', () => {
  it.each(PLANTED_BUGS.map((bug) => [bug.name, bug] as const))('[SIM-13] detects: %s', async (name, bug) => {
    const { seed, rules } = await findBug(bug, SECONDS, {
      from: PLANTED_SEEDS[name] ?? 1,
      seeds: SEARCHED_SEEDS,
    })
    expect(rules).not.toEqual([])
    expect((await cleanRun(seed ?? 1, bug.plan)).violations).toEqual([])
  })
})
