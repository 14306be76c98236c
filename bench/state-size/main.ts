// `npm run bench -- state-size` measures what a move costs as the state grows. See bench/README.md.
import { cpus } from 'node:os'
import { parseArgs } from 'node:util'
import { errorMessage } from '../../src/base/errors.ts'
import { startNode } from '../cassandra/node.ts'
import { parseNames, parsePositiveInteger } from '../options.ts'
import { pin } from '../saturation/linux.ts'
import { prepareMachine } from '../saturation/machine.ts'
import { formatTable } from '../saturation/report.ts'
import type { Machine } from '../saturation/running-system.ts'
import { type CassandraCost, type Load, measureOnCassandra, measureOnEmbeddedStore } from './measure.ts'

const PARTS = ['cassandra', 'embedded'] as const
/** The first size stands for the simple rules that the sizing guide assumes. */
const SIZES_KIB = [1, 4, 16, 64, 128]
/** Java compiles Cassandra's code during this run, which is not reported. */
const WARM_UP_KIB = 8

const HELP = `npm run bench -- state-size [options]

  --only <parts>  comma-separated stores to measure: ${PARTS.join(', ')} (default: all)
  --players <n>   players for each size (default: 600)
  --seconds <n>   how long the CPU time of each size is measured (default: 12)
  --help
`

async function run(): Promise<void> {
  const { values } = parseArgs({
    options: {
      only: { type: 'string' },
      players: { type: 'string', default: '600' },
      seconds: { type: 'string', default: '12' },
      help: { type: 'boolean' },
    },
  })
  if (values.help) return void process.stdout.write(HELP)
  const parts = parseNames('--only', values.only, PARTS)
  const load = {
    players: parsePositiveInteger('--players', values.players),
    seconds: parsePositiveInteger('--seconds', values.seconds),
  }

  console.log(`${cpus()[0]?.model.trim()}, Node ${process.versions.node}`)
  const machine = prepareMachine()
  // Cassandra goes first, because it must start before this process is pinned, or it could use only that core.
  if (parts.includes('cassandra')) console.log(`\n${await runOnCassandra(machine, load)}`)
  if (parts.includes('embedded')) console.log(`\n${await runOnEmbeddedStore(machine, load)}`)
}

async function runOnCassandra({ cores, directory }: Machine, load: Load): Promise<string> {
  await using node = await startNode(directory, { nodetool: true })
  pin(process.pid, cores.generator)
  const machine = { cores, directory, storeMicros: () => node.cpuMicros() - node.compilerMicros() }
  await measureOnCassandra(WARM_UP_KIB, node, machine, load)

  const costs: CassandraCost[] = []
  for (const stateKib of SIZES_KIB) costs.push(await measureOnCassandra(stateKib, node, machine, load))

  const row = (title: string, cell: (cost: CassandraCost) => number) => [
    title,
    ...costs.map((cost) => cell(cost).toFixed(1)),
  ]
  return formatTable(header('Cassandra'), [
    ...serverRows(costs),
    row("Cassandra's CPU time per move, ms", ({ cassandraMs }) => cassandraMs),
    row('KiB to each player per move', ({ playerBytes }) => playerBytes / 1024),
    row('KiB to Cassandra per move', ({ cassandraBytes }) => cassandraBytes / 1024),
    row('KiB of commit log per move', ({ commitLogBytes }) => commitLogBytes / 1024),
    row('KiB in the matches table per match', ({ tableBytesPerMatch }) => tableBytesPerMatch / 1024),
    row('KiB in system.paxos per match', ({ paxosBytesPerMatch }) => paxosBytesPerMatch / 1024),
  ])
}

async function runOnEmbeddedStore(machine: Machine, load: Load): Promise<string> {
  pin(process.pid, machine.cores.generator)
  const costs = []
  for (const stateKib of SIZES_KIB) costs.push(await measureOnEmbeddedStore(stateKib, machine, load))
  return formatTable(header('Embedded store'), serverRows(costs))
}

function header(store: string): string[] {
  return [store, ...SIZES_KIB.map((kib) => `${kib} KiB`)]
}

function serverRows(costs: readonly { serverMs: number }[]): string[][] {
  const times = costs.map(({ serverMs }) => serverMs)
  const [smallestMs = NaN] = times
  return [
    ["The server's CPU time per move, ms", ...times.map((ms) => ms.toFixed(1))],
    ['The same, relative to the smallest state', ...times.map((ms) => (ms / smallestMs).toFixed(1))],
  ]
}

try {
  await run()
} catch (error) {
  console.error(errorMessage(error))
  // Players who are still joining would keep the process alive until they time out.
  process.exit(2)
}
