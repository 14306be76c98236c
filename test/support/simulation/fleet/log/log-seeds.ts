import { checkFleetSeed, type FleetSummary, summarizeFleet } from '../fleet-seeds.ts'
import { LOG_PLAN } from './log-fleet.ts'

const SECONDS = 20

/** Plays a match with a log under the random faults of each seed. */
export async function checkLogSeeds(seeds: number): Promise<FleetSummary> {
  const checked = []
  for (let seed = 1; seed <= seeds; seed++)
    checked.push(await checkFleetSeed(seed, { seconds: SECONDS, twice: false, plan: LOG_PLAN }))
  return summarizeFleet(checked)
}
