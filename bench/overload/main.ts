// `npm run bench -- overload` measures play on servers that get less CPU time than they need. See bench/README.md.
import { readFileSync, writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { errorMessage } from '../../src/base/errors.ts'
import { startWithJava } from '../../test/support/cassandra/java/cluster.ts'
import { startCassandraStore } from '../../test/support/load/cassandra-store.ts'
import { formatChecks, meetsTargets } from '../load/scenario.ts'
import { parsePositiveInteger } from '../options.ts'
import { prepareMachine } from '../saturation/machine.ts'
import { type Job, MAX_STATE_KIB, type Result, runJob, type Setup, SETUPS } from './job.ts'
import { check, drawChart, type Measurement, type Series, titleOf } from './report.ts'

/** An address can create this many guests at once, and then only one every 3 seconds. */
const MAX_GUESTS = 300

const HELP = `npm run bench -- overload [options]

  --overload <list>      CPU time needed over CPU time available, comma-separated (default: 1,2,2.7,4)
  --need <percent>       use this share of a core as the need, so that two commits get the same CPU time
  --setup <name>         ${Object.keys(SETUPS).join(', ')} (default: embedded)
  --runs <n>             number of runs at each overload (default: 3)
  --players <n>          number of players (default: 1000, or ${MAX_GUESTS} guests)
  --guests               play as guests at one address, instead of accounts at separate addresses
  --state-kib <n>        add this much to each match's state, up to ${MAX_STATE_KIB}
  --seconds <n>          duration of the overload (default: 60)
  --warm-up <n>          seconds of play before the need for CPU time is measured (default: 20)
  --cassandra-pid <pid>  the process at CASSANDRA_TEST_HOSTS, which the cassandra setup limits
  --json <file>          also write the results to a file
  --chart <file>         draw the moves per second and the lost turns as an SVG file
  --before <file>        compare with an earlier --json file, in the chart and in a cluster's target
  --help
`

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      overload: { type: 'string', default: '1,2,2.7,4' },
      need: { type: 'string' },
      setup: { type: 'string', default: 'embedded' },
      runs: { type: 'string', default: '3' },
      players: { type: 'string' },
      guests: { type: 'boolean' },
      'state-kib': { type: 'string' },
      seconds: { type: 'string', default: '60' },
      'warm-up': { type: 'string', default: '20' },
      'cassandra-pid': { type: 'string' },
      json: { type: 'string' },
      chart: { type: 'string' },
      before: { type: 'string' },
      help: { type: 'boolean' },
    },
  })
  if (values.help) return void process.stdout.write(HELP)

  const overloads = parseOverloads(values.overload)
  const setup = parseSetup(values.setup)
  const runs = parsePositiveInteger('--runs', values.runs)
  const need = values.need === undefined ? undefined : parseNeed(values.need)
  const workload = parseWorkload(values)
  const overloadMs = 1_000 * parsePositiveInteger('--seconds', values.seconds)
  const warmUpMs = 1_000 * parsePositiveInteger('--warm-up', values['warm-up'])
  const earlier: Series | undefined = values.before && JSON.parse(readFileSync(values.before, 'utf8'))
  const { cores, directory } = prepareMachine()

  // Keeps one Cassandra node running for all runs.
  await using stack = new AsyncDisposableStack()
  if (setup === 'cluster') stack.use(await startCassandraStore())
  const cassandraPid =
    setup === 'cassandra' ? await findOrStartCassandra(stack, directory, values['cassandra-pid']) : undefined

  const measurements: Measurement[] = []
  const series: Series = { setup, ...workload, measurements }
  for (const overload of overloads) {
    console.log(`\n${titleOf(series)} at an overload of ${overload}\n`)
    const results = await repeat(runs, {
      setup,
      ...workload,
      cause: { kind: 'cpu-limit', overload, need },
      warmUpMs,
      overloadMs,
      directory,
      cassandraPid,
      // Cassandra and four servers need more than one core.
      ...(setup === 'embedded' && { cores }),
    })
    const measurement = { overload, runs: results }
    const checks = check(series, measurement, earlier)
    console.log(formatChecks(checks))
    if (!meetsTargets(checks)) process.exitCode = 1

    // Saving after each overload keeps the results if a later one fails.
    measurements.push(measurement)
    if (values.json) writeFileSync(values.json, `${JSON.stringify(series)}\n`)
    if (values.chart) writeFileSync(values.chart, drawChart(series, earlier))
  }
}

function parseOverloads(list: string): number[] {
  const overloads = list.split(',').map(Number)
  if (!overloads.every((overload) => overload > 0))
    throw new Error(`--overload: "${list}" is not a list of positive numbers`)
  return overloads
}

function parseNeed(percent: string): number {
  if (Number(percent) > 0) return Number(percent) / 100
  throw new Error(`--need: "${percent}" is not a positive number`)
}

function parseWorkload(values: { players?: string; guests?: boolean; 'state-kib'?: string }) {
  const { guests: hasGuests, 'state-kib': kib } = values
  const players = parsePositiveInteger('--players', values.players ?? String(hasGuests ? MAX_GUESTS : 1_000))
  if (hasGuests && players > MAX_GUESTS)
    throw new Error(`--players: one address can create only ${MAX_GUESTS} guests at once`)

  const stateKib = kib === undefined ? undefined : parsePositiveInteger('--state-kib', kib)
  if (stateKib && stateKib > MAX_STATE_KIB) throw new Error(`--state-kib: the limit is ${MAX_STATE_KIB}`)
  return { players, hasGuests, stateKib }
}

function parseSetup(name: string): Setup {
  if (Object.hasOwn(SETUPS, name)) return name as Setup
  throw new Error(`--setup: unknown name "${name}"; choose from ${Object.keys(SETUPS).join(', ')}`)
}

/** Returns the node's process ID. A new node runs without Docker, so that it can be suspended. */
async function findOrStartCassandra(
  stack: AsyncDisposableStack,
  folder: string,
  pid?: string,
): Promise<number> {
  if (process.env['CASSANDRA_TEST_HOSTS']) {
    if (!pid) throw new Error('with CASSANDRA_TEST_HOSTS, the cassandra setup needs --cassandra-pid')
    return parsePositiveInteger('--cassandra-pid', pid)
  }
  const cluster = await startWithJava({ folder, dedicated: true })
  stack.defer(() => cluster.stop())
  process.env['CASSANDRA_TEST_HOSTS'] = cluster.hosts.join(',')
  return Number(cluster.nodes[0]?.pid)
}

async function repeat(count: number, job: Job): Promise<Result[]> {
  const runs: Result[] = []
  while (runs.length < count) {
    const run = await runJob(job)
    runs.push(run)
    for (const [kind, messages] of Object.entries({ error: run.errors, warning: run.warnings }))
      for (const [message, copies] of Map.groupBy(messages, String))
        console.error(`  run ${runs.length}, ${kind}: ${message} (${copies.length})`)
  }
  return runs
}

try {
  await main()
} catch (error) {
  console.error(errorMessage(error))
  process.exitCode = 2
}
