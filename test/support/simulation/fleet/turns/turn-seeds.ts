import { seededStream } from '#src/base/rng.ts'
import { DELAYS, pick, SERVER_FAILURES, TOTAL_OUTAGES } from '../fleet-plan.ts'
import { checkFleetSeed, type FleetSummary, summarizeFleet } from '../fleet-seeds.ts'
import { deadlinePlan } from './deadline-fleet.ts'
import { presencePlan } from './presence-fleet.ts'
import { turnsPlan } from './turn-fleet.ts'

const OUTAGES_PER_SEED = 4

/** Runs timed matches through a random sequence of outages for each seed. */
export async function checkTurnSeeds(seeds: number): Promise<FleetSummary> {
  const checked = []
  for (let seed = 1; seed <= seeds; seed++) {
    const random = seededStream(seed, 'turns plan')
    const plan = turnsPlan(...Array.from({ length: OUTAGES_PER_SEED }, () => pick(random, TOTAL_OUTAGES)))
    checked.push(await checkFleetSeed(seed, { seconds: 0, twice: false, plan }))
  }
  return summarizeFleet(checked)
}

/** Runs the same seeds with each kind of server failure. */
export async function checkPresenceSeeds(seeds: number): Promise<FleetSummary> {
  const checked = []
  for (const plan of SERVER_FAILURES.map(presencePlan))
    for (let seed = 1; seed <= seeds; seed++)
      checked.push(await checkFleetSeed(seed, { seconds: 0, twice: false, plan }))
  return summarizeFleet(checked)
}

/** Runs the same seeds with each kind of delay, and with all of them. */
export async function checkDeadlineSeeds(seeds: number): Promise<FleetSummary> {
  const checked = []
  for (const plan of [...DELAYS.map((delay) => deadlinePlan(delay)), deadlinePlan(...DELAYS)])
    for (let seed = 1; seed <= seeds; seed++)
      checked.push(await checkFleetSeed(seed, { seconds: 0, twice: false, plan }))
  return summarizeFleet(checked)
}
