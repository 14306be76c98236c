// `npm run bench -- restart` measures how quickly players return to their matches. See bench/README.md.
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { errorMessage } from '../../src/base/errors.ts'
import { startCassandraStore } from '../../test/support/load/cassandra-store.ts'
import { formatChecks, meetsTargets } from '../load/scenario.ts'
import { parseNames, parsePositiveInteger } from '../options.ts'
import { prepareMachine } from '../saturation/machine.ts'
import { type Job, type Result, runJob } from './job.ts'
import { check, drawChart, type Measurement, titleOf } from './report.ts'
import { type Scenario, type ScenarioName, SCENARIOS } from './scenarios.ts'

const NAMES = Object.keys(SCENARIOS) as ScenarioName[]
const DESERTERS = 4
const LEAD_IN_MS = 5_000

const HELP = `npm run bench -- restart [options]

  --scenario <names>  comma-separated scenarios (default: all that can run here)
  --runs <n>          number of runs of each scenario (default: 1)
  --players <n>       number of players, instead of each scenario's own
  --baseline <dir>    the checkout whose client the old-client scenario uses
  --json <file>       also write the results to a file
  --chart <file>      draw the players who are back over time as an SVG file
  --help

Scenarios: ${NAMES.join(', ')}
`

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      scenario: { type: 'string' },
      runs: { type: 'string', default: '1' },
      players: { type: 'string' },
      baseline: { type: 'string' },
      json: { type: 'string' },
      chart: { type: 'string' },
      help: { type: 'boolean' },
    },
  })
  if (values.help) return void process.stdout.write(HELP)

  const runs = parsePositiveInteger('--runs', values.runs)
  const size = values.players ? { players: parsePositiveInteger('--players', values.players) } : {}
  const baseline = values.baseline && resolve(values.baseline)
  const names = selectScenarios(values.scenario, baseline)
  const { cores, directory } = prepareMachine()

  const measurements: Measurement[] = []
  for (const name of names) {
    const scenario: Scenario = { ...SCENARIOS[name], ...size }
    console.log(`\n${name}: ${titleOf(scenario)}\n`)
    const measurement = await repeat(runs, {
      scenario,
      directory,
      deserters: DESERTERS,
      leadInMs: LEAD_IN_MS,
      ...(name === 'old-client' && { clientCheckout: baseline }),
      // Cassandra and three servers need more than one core.
      ...(name !== 'cassandra' && { cores }),
    })
    const checks = check(measurement)
    console.log(formatChecks(checks))
    if (!meetsTargets(checks)) process.exitCode = 1

    // Saving after each scenario keeps the results if a later one fails.
    measurements.push(measurement)
    if (values.json) writeFileSync(values.json, `${JSON.stringify(measurements)}\n`)
    if (values.chart) writeFileSync(values.chart, drawChart(measurements))
  }
}

function selectScenarios(list: string | undefined, baseline: string | undefined): ScenarioName[] {
  const missing: Partial<Record<ScenarioName, string>> = {
    ...(!baseline && { 'old-client': '--baseline' }),
    ...(spawnSync('caddy', ['version']).status !== 0 && { caddy: 'caddy on the PATH' }),
  }
  return parseNames('--scenario', list, NAMES).filter((name) => {
    if (!missing[name]) return true
    if (list) throw new Error(`the ${name} scenario needs ${missing[name]}`)
    console.error(`Skipping ${name}, which needs ${missing[name]}`)
    return false
  })
}

async function repeat(count: number, job: Job): Promise<Measurement> {
  // Keeps one Cassandra node running for all runs.
  await using stack = new AsyncDisposableStack()
  if (job.scenario.setup === 'cassandra-regions') stack.use(await startCassandraStore())

  const runs: Result[] = []
  while (runs.length < count) {
    const run = await runJob(job)
    runs.push(run)
    for (const [message, copies] of Map.groupBy([...run.warnings, ...(run.play?.errors ?? [])], String))
      console.error(`  run ${runs.length}: ${message} (${copies.length})`)
  }
  return { scenario: job.scenario, runs }
}

try {
  await main()
} catch (error) {
  console.error(errorMessage(error))
  process.exitCode = 2
}
