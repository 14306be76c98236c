import { type CheckedSeed, checkSeed, failedSeeds, total } from '#src/lab/simulator/campaign.ts'
import { REQUEST_FAULTS } from '../world/sim-network.ts'
import { addCounts } from '#src/lab/simulator/world/trace.ts'
import {
  CRASH_POINTS,
  DECISION_FAULTS,
  LOBBY_CRASH_POINTS,
  MATCH_CRASH_POINTS,
  READ_FAULTS,
  WRITE_FAULTS,
} from './database/faults.ts'
import { type FleetPlan, isMatchSeed, WORLD_FAULTS } from './fleet-plan.ts'
import type { Sabotage } from './fleet-server.ts'
import { type FleetReport, runFleet } from './fleet.ts'
import { BUDGET_CHARGED, WINDOW_FULL } from './guests.ts'
import { ALLOCATOR_FAULTS } from './matches/sim-studio.ts'
import { RECEIVER_FAULTS } from './matches/sim-receiver.ts'
import { SITUATIONS } from './matches/match-history.ts'

export interface FleetSeedOptions {
  readonly seconds: number
  readonly twice: boolean
  /** Called once per run, because a planted bug may be stateful. */
  readonly sabotage?: () => Sabotage
  /** Overrides parts of the seed's random plan. */
  readonly plan?: Partial<FleetPlan> | undefined
}

/** Every kind of fault. The report uses these names. */
export const FAULT_KINDS: readonly string[] = [
  ...WORLD_FAULTS,
  'server lost',
  'site lost',
  ...REQUEST_FAULTS.map((kind) => `request ${kind}`),
  ...DECISION_FAULTS.map((kind) => `decision ${kind}`),
  ...READ_FAULTS.map((kind) => `read ${kind}`),
  ...WRITE_FAULTS.map((kind) => `write ${kind}`),
  ...ALLOCATOR_FAULTS.map((kind) => `allocator ${kind}`),
  'allocator has no capacity',
  ...RECEIVER_FAULTS.map((kind) => `webhook receiver ${kind}`),
  'cluster shutdown',
  'late request',
  'late duplicate',
  'message lost or blocked',
  'statement during an outage',
  'statement without a quorum',
  BUDGET_CHARGED,
  WINDOW_FULL,
]

export const ALL_CRASH_POINTS = [...CRASH_POINTS, ...MATCH_CRASH_POINTS, ...LOBBY_CRASH_POINTS]

/** A campaign with at least this many seeds must cover every fault and crash point. */
const SEEDS_THAT_COVER = 300

export function checkFleetSeed(
  seed: number,
  { seconds, twice, sabotage, plan }: FleetSeedOptions,
): Promise<CheckedSeed<FleetReport>> {
  const run = () => runFleet({ seed, seconds, plan, ...(sabotage && { sabotage: sabotage() }) })
  return checkSeed(seed, run, { twice })
}

/** Bounds the search of `checkSeedsUntil`. One seed in four tests matchmaking. */
const LAST_SEARCHED_SEED = 400

/**
 * Checks matchmaking seeds in order, until each of these situations or crash points has occurred, or a seed fails. Any
 * change to the servers changes what each seed does, so a test must not expect a situation in a particular seed.
 */
export async function checkSeedsUntil(situations: readonly string[], options: FleetSeedOptions) {
  let missing = situations
  for (let seed = 1; seed <= LAST_SEARCHED_SEED && missing.length > 0; seed++) {
    if (!isMatchSeed(seed)) continue

    const checked = await checkFleetSeed(seed, options)
    const { failed, matchmaking, crashPoints } = summarizeFleet([checked])
    if (failed.length > 0) return { failed, missing }
    missing = missing.filter((situation) => !matchmaking[situation] && !crashPoints[situation])
  }
  return { failed: [], missing }
}

export function summarizeFleet(checked: ReadonlyArray<CheckedSeed<FleetReport>>) {
  const reports = checked.flatMap(({ report }) => report ?? [])
  return {
    seeds: checked.length,
    operations: total(reports, ({ operations }) => operations),
    responded: total(reports, ({ responded }) => responded),
    sessions: total(reports, ({ sessions }) => sessions),
    deleted: total(reports, ({ deleted }) => deleted),
    relocations: total(reports, ({ relocations }) => relocations),
    virtualMs: total(reports, ({ virtualMs }) => virtualMs),
    faults: addCounts(...reports.map(({ faults }) => faults)),
    crashPoints: addCounts(...reports.map(({ crashPoints }) => crashPoints)),
    matchmaking: addCounts(...reports.map(({ matchmaking }) => matchmaking)),
    failed: failedSeeds(checked),
  }
}

/** Few random plans reach these situations, so other fleet tests cover them with plans of their own. */
const TESTED_SEPARATELY = new Set([
  'failover after a wait for capacity',
  'wait for ready timed out',
  'lobby reopened after a failed allocation',
  'host left during the start',
  'late member admitted',
])

export type FleetSummary = ReturnType<typeof summarizeFleet>

/**
 * Returns the faults, matchmaking situations and crash points that the campaign never covered. Returns an empty list
 * for a short campaign.
 */
export function missedFleetFaults({ seeds, faults, crashPoints, matchmaking }: FleetSummary): string[] {
  if (seeds < SEEDS_THAT_COVER) return []
  return [
    ...FAULT_KINDS.filter((kind) => !faults[kind]),
    ...SITUATIONS.filter((situation) => !matchmaking[situation] && !TESTED_SEPARATELY.has(situation)),
    ...ALL_CRASH_POINTS.filter((point) => !crashPoints[point]).map((point) => `crash ${point}`),
  ]
}
