// `npm run bench -- state-size` measures what a move costs as the state grows. See bench/README.md.
import { cpus } from 'node:os'
import { parseArgs } from 'node:util'
import { errorMessage } from '../../src/base/errors.ts'
import { startNode } from '../cassandra/node.ts'
import { parsePositiveInteger } from '../options.ts'
import { pin } from '../saturation/linux.ts'
import { prepareMachine } from '../saturation/machine.ts'
import { formatTable } from '../saturation/report.ts'
import { type Cost, measure } from './measure.ts'

/** The first size stands for the simple rules that the sizing guide assumes. */
const SIZES_KIB = [1, 4, 16, 64, 128]
/** Java compiles Cassandra's code during this run, which is not reported. */
const WARM_UP_KIB = 8

const HELP = `npm run bench -- state-size [options]

  --players <n>  players for each size (default: 600)
  --seconds <n>  how long the CPU time of each size is measured (default: 12)
  --help
`

async function run(): Promise<void> {
  const { values } = parseArgs({
    options: {
      players: { type: 'string', default: '600' },
      seconds: { type: 'string', default: '12' },
      help: { type: 'boolean' },
    },
  })
  if (values.help) return void process.stdout.write(HELP)
  const load = {
    players: parsePositiveInteger('--players', values.players),
    seconds: parsePositiveInteger('--seconds', values.seconds),
  }

  console.log(`${cpus()[0]?.model.trim()}, Node ${process.versions.node}`)
  const { cores, directory } = prepareMachine()
  await using node = await startNode(directory, { nodetool: true })
  // Cassandra has already started, so it can use every core.
  pin(process.pid, cores.generator)
  const machine = { cores, directory, storeMicros: () => node.cpuMicros() - node.compilerMicros() }

  const costs: Cost[] = []
  for (const stateKib of [WARM_UP_KIB, ...SIZES_KIB]) {
    console.error(`Playing with ${stateKib} KiB of state`)
    costs.push(await measure(stateKib, node, machine, load))
  }
  console.log(`\n${formatCosts(costs.slice(1))}`)
}

function formatCosts(costs: readonly Cost[]): string {
  const smallestMs = costs[0]?.serverMs ?? NaN
  const kib = (bytes: number) => (bytes / 1024).toFixed(1)
  const row = (title: string, cell: (cost: Cost) => string) => [title, ...costs.map(cell)]

  return formatTable(
    row('State, KiB', ({ stateKib }) => String(stateKib)),
    [
      row("The server's CPU time per move, ms", ({ serverMs }) => serverMs.toFixed(2)),
      row('The same, relative to the smallest state', ({ serverMs }) => (serverMs / smallestMs).toFixed(2)),
      row("Cassandra's CPU time per move, ms", ({ cassandraMs }) => cassandraMs.toFixed(2)),
      row('KiB to each player per move', ({ playerBytes }) => kib(playerBytes)),
      row('KiB to Cassandra per move', ({ cassandraBytes }) => kib(cassandraBytes)),
      row('KiB of commit log per move', ({ commitLogBytes }) => kib(commitLogBytes)),
      row('KiB in the matches table per match', ({ tableBytesPerMatch }) => kib(tableBytesPerMatch)),
      row('KiB in system.paxos per match', ({ paxosBytesPerMatch }) => kib(paxosBytesPerMatch)),
    ],
  )
}

try {
  await run()
} catch (error) {
  console.error(errorMessage(error))
  // Players who are still joining would keep the process alive until they time out.
  process.exit(2)
}
