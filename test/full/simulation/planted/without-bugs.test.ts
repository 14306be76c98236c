import { expect, it } from '@jest/globals'
import { checkFleetSeed, SEEDS_THAT_COVER } from '../../../support/simulation/fleet/fleet-seeds.ts'
import { PLANTED_BUGS } from '../../../support/simulation/planted/backend-bugs.ts'
import { PLANTED_SEEDS } from '../../../support/simulation/planted/planted-seeds.ts'

const SECONDS = 20

const runs = PLANTED_BUGS.map(({ name, plan }) => ({ name, plan, seed: PLANTED_SEEDS[name] ?? 1 }))
  // The campaign already runs the other seeds.
  .filter(({ plan, seed }) => plan || seed > SEEDS_THAT_COVER)

/** Many bugs share a seed and a plan, so they also share the run without a bug. */
const distinctRuns = new Map(runs.map((run) => [JSON.stringify([run.seed, run.plan]), run]))

for (const { name, plan, seed } of distinctRuns.values())
  it(`[SIM-13] seed ${seed} passes without the planted bug: ${name}`, async () => {
    const { violations } = await checkFleetSeed(seed, { seconds: SECONDS, twice: false, plan })
    expect(violations).toEqual([])
  })
