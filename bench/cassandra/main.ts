// `npm run bench -- cassandra` measures what players cost on a warm Cassandra node, and whether that cost grows.
// See bench/README.md.
import { writeFileSync } from 'node:fs'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { errorMessage } from '../../src/base/errors.ts'
import { formatChecks, meetsTargets } from '../load/scenario.ts'
import { parseNames, parsePositiveInteger } from '../options.ts'
import { pin } from '../saturation/linux.ts'
import { prepareMachine } from '../saturation/machine.ts'
import { type Machine, RunningSystem } from '../saturation/running-system.ts'
import { limit } from '../saturation/systems/bare-socket.ts'
import { gamemesh } from '../saturation/systems/gamemesh.ts'
import { findCapacity } from './capacity.ts'
import { drawChart } from './chart.ts'
import { runEndurance } from './endurance.ts'
import { type MeasuredNode, startNode } from './node.ts'
import { checkEndurance, formatCosts } from './report.ts'

const PARTS = ['bare', 'capacity', 'endurance'] as const

const HELP = `npm run bench -- cassandra [options]

  --only <parts>   comma-separated parts to run: ${PARTS.join(', ')} (default: all)
  --players <n>    the start of the capacity search, or the players if only endurance runs (default: 1000)
  --runs <n>       number of searches for Gamemesh's capacity, on the same node (default: 1)
  --minutes <n>    duration of the endurance run (default: 60)
  --chart <file>   plot the endurance run as SVG
  --json <file>    save the figures of each minute
  --help
`

async function run(): Promise<void> {
  const { values } = parseArgs({
    options: {
      only: { type: 'string' },
      players: { type: 'string', default: '1000' },
      runs: { type: 'string', default: '1' },
      minutes: { type: 'string', default: '60' },
      chart: { type: 'string' },
      json: { type: 'string' },
      help: { type: 'boolean' },
    },
  })
  if (values.help) return void process.stdout.write(HELP)
  const parts = parseNames('--only', values.only, PARTS)
  const runs = parsePositiveInteger('--runs', values.runs)
  const minutes = parsePositiveInteger('--minutes', values.minutes)
  let players = parsePositiveInteger('--players', values.players)

  console.log(`${cpus()[0]?.model.trim()}, Node ${process.versions.node}`)
  const { cores, directory } = prepareMachine()
  await using node = await startNode(directory)
  // Cassandra has already started, so it can use every core.
  pin(process.pid, cores.generator)
  const machine = { cores, directory, storeMicros: node.cpuMicros }

  if (parts.includes('bare')) {
    const bare = { ...limit, env: () => ({ CASSANDRA_HOSTS: node.host }) }
    console.log(`\n${formatCosts([await findCapacity(bare, machine, { players, warmUp: node.warmUp })])}\n`)
  }
  if (parts.includes('capacity')) players = (await findLowestCapacity(node, machine, players, runs)) / 2
  if (!parts.includes('endurance')) return

  await using running = await RunningSystem.start(gameOn(node, 'endurance'), machine)
  const samples = await runEndurance(running, node, { keyspace: 'endurance', players, minutes })
  if (values.json) writeFileSync(values.json, `${JSON.stringify(samples, null, 2)}\n`)
  if (values.chart) writeFileSync(values.chart, drawChart(samples, players))

  const checks = checkEndurance(samples)
  console.log(`\n${formatChecks(checks)}`)
  if (!meetsTargets(checks)) process.exitCode = 1
}

async function findLowestCapacity(
  node: MeasuredNode,
  machine: Machine,
  players: number,
  runs: number,
): Promise<number> {
  const capacities: number[] = []
  while (capacities.length < runs) {
    // A new keyspace keeps the matches of the previous search out of this one.
    const game = gameOn(node, `capacity_${capacities.length}`)
    const result = await findCapacity(game, machine, { players, warmUp: node.warmUp })
    console.log(`\n${formatCosts([result])}\n`)

    const capacity = result.passed.at(-1)?.players
    if (capacity === undefined) throw new Error('the first step was already too slow; lower --players')
    capacities.push(capacity)
  }
  console.log(`Capacity in each run: ${capacities.join(', ')}`)
  return Math.min(...capacities)
}

function gameOn({ host }: MeasuredNode, keyspace: string) {
  const storeEnv = { STORAGE: 'cassandra', CASSANDRA_HOSTS: host, CASSANDRA_KEYSPACE: keyspace }
  return gamemesh('Gamemesh', join(import.meta.dirname, '../..'), { storeEnv })
}

try {
  await run()
} catch (error) {
  console.error(errorMessage(error))
  // Players who are still joining would keep the process alive until they time out.
  process.exit(2)
}
