// `npm run bench -- cluster-size` runs real servers on the simulated network, and counts the bytes that each receives.
import { parseArgs } from 'node:util'
import { measure, type Measurement, MESH_TOTAL } from './measure.ts'

const HELP = `npm run bench -- cluster-size [options]

  --servers <n>  size of the cluster that is compared with 10 servers (default: 100)
  --players <n>  players on each server (default: 30)
  --seconds <n>  virtual duration of the measurement (default: 60)
`
const SMALL_CLUSTER = 10
const MAX_GROWTH = 2.7

const { values } = parseArgs({
  options: {
    servers: { type: 'string', default: '100' },
    players: { type: 'string', default: '30' },
    seconds: { type: 'string', default: '60' },
    help: { type: 'boolean' },
  },
})

function integerOption(name: 'servers' | 'players' | 'seconds'): number {
  const value = Number(values[name])
  if (!Number.isInteger(value) || value < 2) throw new Error(`--${name} must be an integer of at least 2`)
  return value
}

function printTable(title: string, small: Measurement['bytes'], large: Measurement['bytes']): void {
  const format = (value: number) => Math.round(value).toLocaleString('en-US')
  console.log(
    `| ${title} | ${SMALL_CLUSTER} servers | ${values.servers} servers | Ratio |\n|---|---|---|---|`,
  )
  for (const [name, inLarge] of Object.entries(large)) {
    const inSmall = small[name] ?? 0
    const ratio = inSmall > 0 ? (inLarge / inSmall).toFixed(1) : ''
    console.log(`| ${name} | ${format(inSmall)} | ${format(inLarge)} | ${ratio} |`)
  }
  console.log()
}

async function compare(): Promise<void> {
  const servers = integerOption('servers')
  const workload = { playersPerServer: integerOption('players'), seconds: integerOption('seconds') }
  const small = await measure(SMALL_CLUSTER, workload)
  const large = await measure(servers, workload)

  printTable('Bytes per server and second', small.bytes, large.bytes)
  printTable('Events per server and minute', small.activity, large.activity)

  const growth = Number(large.bytes[MESH_TOTAL]) / Number(small.bytes[MESH_TOTAL])
  console.log(`Mesh traffic grows ${growth.toFixed(2)} times. Regression limit: ${MAX_GROWTH} times.`)
  process.exitCode = growth <= MAX_GROWTH ? 0 : 1
}

if (values.help) process.stdout.write(HELP)
else await compare()
