import { seededStream } from '#src/base/rng.ts'
import { pick, TASK_ENDINGS } from '../fleet-plan.ts'
import { checkFleetSeed, type FleetSummary, summarizeFleet } from '../fleet-seeds.ts'
import { taskPlan } from './task-fleet.ts'

/** Outlasts the first reminder of a match, which would otherwise make up for any later one that is lost. */
const SECONDS = 70

/** Runs tasks under the random faults of each seed. */
export async function checkTaskSeeds(seeds: number, from = 1): Promise<FleetSummary> {
  const checked = []
  for (let seed = from; seed < from + seeds; seed++) {
    const plan = taskPlan(pick(seededStream(seed, 'task plan'), TASK_ENDINGS))
    checked.push(await checkFleetSeed(seed, { seconds: SECONDS, twice: false, plan }))
  }
  return summarizeFleet(checked)
}
