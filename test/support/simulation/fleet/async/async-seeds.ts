import { checkFleetSeed, type FleetSummary, summarizeFleet } from '../fleet-seeds.ts'
import { asyncPlan } from './async-fleet.ts'

const SECONDS_PER_DAY = 20

/** Plays asynchronous matches under the random faults of each seed, and then leaves them alone for months. */
export async function checkAsyncSeeds(seeds: number, days: number): Promise<FleetSummary> {
  const plan = asyncPlan({ days, endsWithAbsence: true })
  const checked = []
  for (let seed = 1; seed <= seeds; seed++)
    checked.push(await checkFleetSeed(seed, { seconds: SECONDS_PER_DAY, twice: false, plan }))
  return summarizeFleet(checked)
}
