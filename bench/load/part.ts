import { writeFileSync } from 'node:fs'
import { startCassandraStore } from '../../test/support/load/cassandra-store.ts'
import type { ScenarioName } from '../options.ts'
import type { Part } from '../part.ts'
import { drawChart } from './chart.ts'
import { abandonedSessions, leaderboard, manyServers, roundTrips, statements } from './costs.ts'
import { longStall, regionLoss, siteLoss, stall, surge } from './faults.ts'
import { fullCassandra, fullEmbedded } from './full-server.ts'
import { massRelocation } from './mass-relocation.ts'
import { formatChecks, formatRow, meetsTargets, type Outcome, type Scenario } from './scenario.ts'
import {
  flappingStore,
  frozenServer,
  idlePlayers,
  regionLossInPlay,
  secretRenewal,
  stalledPlay,
  storeCut,
} from './timed-play/scenarios.ts'

const SCENARIOS: Readonly<Record<ScenarioName, Scenario>> = {
  stall,
  surge,
  'kill-25': regionLoss('killed', 0.25),
  'kill-75': regionLoss('killed', 0.75),
  'freeze-75': regionLoss('frozen', 0.75),
  'long-stall': longStall,
  statements,
  'round-trips': roundTrips,
  'site-loss': siteLoss,
  'many-servers': manyServers,
  abandoned: abandonedSessions,
  leaderboard,
  'mass-relocation': massRelocation,
  'full-embedded': fullEmbedded(15_000),
  'large-embedded': fullEmbedded(19_000, { MAX_WEBSOCKETS: '20000' }),
  'full-cassandra': fullCassandra,
  'play-stall-8': stalledPlay(8),
  'play-stall-20': stalledPlay(20),
  'play-stall-60': stalledPlay(60),
  'play-flapping': flappingStore,
  'play-cut': storeCut,
  'play-frozen-server': frozenServer,
  'play-kill-75': regionLossInPlay('killed'),
  'play-freeze-75': regionLossInPlay('frozen'),
  'play-idle': idlePlayers,
  'play-renewal': secretRenewal,
}

/** Runs each scenario on a new cluster, and compares the results with their targets. */
export const load: Part = async ({ directory, scenarios, chart }) => {
  // Keeps one Cassandra node running for all scenarios.
  await using stack = new AsyncDisposableStack()
  stack.use(await startCassandraStore())
  const outcomes: Outcome[] = []
  for (const name of scenarios) {
    console.error(`\n${name}`)
    const outcome = await SCENARIOS[name](directory)
    for (const check of outcome.checks) console.error(`  ${formatRow(check)}`)
    outcomes.push(outcome)
  }
  const checks = outcomes.flatMap((outcome) => outcome.checks)
  const timelines = outcomes.flatMap(({ timeline }) => timeline ?? [])
  if (chart !== undefined) writeFileSync(chart, drawChart(timelines))
  return {
    markdown: formatChecks(checks),
    json: { checks, timelines },
    meetsTargets: meetsTargets(checks),
  }
}
