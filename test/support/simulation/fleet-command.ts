import type { CheckedSeed } from '#src/lab/simulator/campaign.ts'
import { type FleetReport, runFleet } from './fleet/fleet.ts'
import {
  ALL_CRASH_POINTS,
  checkFleetSeed,
  FAULT_KINDS,
  type FleetSummary,
  missedFleetFaults,
  summarizeFleet,
} from './fleet/fleet-seeds.ts'
import { SITUATIONS } from './fleet/matches/match-history.ts'
import { classroomPlan } from './fleet/turns/deadline-fleet.ts'
import { short } from '#src/lab/simulator/report/format.ts'
import type { Counts } from '#src/lab/simulator/world/trace.ts'
import type { CheckOptions } from '#src/cli/sim/check-options.ts'
import { runCheckedSeeds } from '#src/cli/sim/checked-seeds.ts'

/**
 * The other runs have too few players to fill a transfer window, so a campaign gives one in 32 seeds to a classroom.
 * These seeds would not test matchmaking or a particular crash point.
 */
const CLASSROOM_SEEDS = { interval: 32, first: 17 }

export interface FleetOptions extends CheckOptions {
  /** The duration of fault injection for each seed, in virtual time. */
  readonly seconds: number
}

export function checkFleet(options: FleetOptions): Promise<number> {
  return runCheckedSeeds(options, {
    name: 'fleet',
    program: ['npm', 'run', 'test:simulation', '--'],
    module: import.meta.url,
    checkSeed,
    summarize: summarizeFleet,
    missedFaults: missedFleetFaults,
    summaryLines: (summary, elapsedSeconds) => summaryLines(summary, options, elapsedSeconds),
    runWithTrace: (show) =>
      runFleet({ seed: options.from, seconds: options.seconds, plan: planOf(options.from), show }),
  })
}

export function checkSeed(seed: number, { seconds, once }: FleetOptions): Promise<CheckedSeed<FleetReport>> {
  return checkFleetSeed(seed, { seconds, twice: !once, plan: planOf(seed) })
}

function planOf(seed: number) {
  return seed % CLASSROOM_SEEDS.interval === CLASSROOM_SEEDS.first ? classroomPlan() : undefined
}

function summaryLines(summary: FleetSummary, options: FleetOptions, elapsedSeconds: number): string[] {
  const { seeds, operations, responded, sessions, deleted, relocations, virtualMs, faults, crashPoints } =
    summary
  const perMinute = (seeds / elapsedSeconds) * 60
  return [
    `${options.seconds} s of faults per seed; ${Math.round(virtualMs / 1000)} s of virtual time in total`,
    `${operations} operations (${responded} with a response), ${sessions} sessions, ${relocations} relocations, ${deleted} deletions`,
    `faults, ${formatCounts(faults, FAULT_KINDS)}`,
    `crash points, ${formatCounts(crashPoints, ALL_CRASH_POINTS)}`,
    `matchmaking, ${formatCounts(summary.matchmaking, SITUATIONS)}`,
    `${elapsedSeconds.toFixed(1)} s, ${short(perMinute / options.jobs, 0)} seeds per minute per job`,
  ]
}

export function formatCounts(counts: Counts, kinds: readonly string[]): string {
  const occurred = kinds.filter((kind) => counts[kind]).length
  const formatted = Object.entries(counts).map(([kind, times]) => `${kind} ${times}`)
  return `${occurred} of ${kinds.length} kinds: ${formatted.join(', ') || 'none'}`
}
