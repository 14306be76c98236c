import { UsageError } from '#src/cli/flags.ts'
import type { CheckOptions } from '#src/cli/sim/check-options.ts'
import { runCheckedSeeds } from '#src/cli/sim/checked-seeds.ts'
import type { CheckedSeed } from '#src/lab/simulator/campaign.ts'
import { formatCounts } from './fleet-command.ts'
import { checkFleetSeed, type FleetSummary, summarizeFleet } from './fleet/fleet-seeds.ts'
import { type FleetReport, runFleet } from './fleet/fleet.ts'
import { BUDGET_CHARGED } from './fleet/guests.ts'
import { DUTIES } from './fleet/liveness/liveness-history.ts'
import { randomLivenessPlan, randomServers } from './fleet/liveness/liveness-plan.ts'
import { describeServers, FAULT_NAMES, type FaultName } from './fleet/liveness/planned-server.ts'

/** A campaign with at least this many seeds must cover every fault and every duty. */
const SEEDS_THAT_COVER = 200
/** These runs ignore the length of the fault window, because their faults never end. */
const NO_WINDOW = { seconds: 0 }

interface LivenessOptions extends CheckOptions {
  /** Selects the faults whose name contains this string. */
  readonly fault?: string | undefined
}

export function checkLiveness(options: LivenessOptions): Promise<number> {
  const { from, fault } = options
  const names = selectFaults(fault)
  if (names.length === 0)
    throw new UsageError(`no fault has "${fault}" in its name; the faults are ${FAULT_NAMES.join(', ')}`)

  return runCheckedSeeds(options, {
    name: 'liveness',
    program: ['npm', 'run', 'test:simulation', '--'],
    module: import.meta.url,
    checkSeed,
    summarize: summarizeFleet,
    missedFaults: (summary) => (fault === undefined ? missedKinds(summary) : []),
    summaryLines: ({ faults, matchmaking, virtualMs }, elapsedSeconds) => [
      `faults, ${formatCounts(faults, names)}`,
      `done in time, ${formatCounts(matchmaking, Object.keys(DUTIES))}`,
      `${elapsedSeconds.toFixed(1)} s for ${Math.round(virtualMs / 1000)} s of virtual time`,
    ],
    runWithTrace: (show) =>
      runFleet({
        ...NO_WINDOW,
        seed: from,
        plan: randomLivenessPlan(from, randomServers(from, names)),
        show,
      }),
  })
}

/** The violations of a failed seed begin with a line that describes its servers. */
export async function checkSeed(
  seed: number,
  { once, fault }: Pick<LivenessOptions, 'once' | 'fault'>,
): Promise<CheckedSeed<FleetReport>> {
  const servers = randomServers(seed, selectFaults(fault))
  const plan = randomLivenessPlan(seed, servers)
  const checked = await checkFleetSeed(seed, { ...NO_WINDOW, twice: !once, plan })
  if (checked.violations.length === 0) return checked
  const detail = describeServers(servers) + (plan.lacksQueues ? '; no queues' : '')
  return {
    ...checked,
    violations: [{ rule: 'servers', detail }, ...checked.violations],
  }
}

function selectFaults(part = ''): FaultName[] {
  return FAULT_NAMES.filter((name) => name.includes(part))
}

function missedKinds({ seeds, faults, matchmaking }: FleetSummary): string[] {
  if (seeds < SEEDS_THAT_COVER) return []
  return [
    ...[...FAULT_NAMES, BUDGET_CHARGED].filter((name) => !faults[name]),
    ...Object.keys(DUTIES).filter((duty) => !matchmaking[duty]),
  ]
}
