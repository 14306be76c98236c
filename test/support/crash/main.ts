// `npm run test:crash [-- <options>]` repeatedly kills real servers under load and verifies every response. It exits
// with status 1 if acknowledged data was lost, changed or duplicated.
//
// `--harm kill,freeze,cut` also freezes and partitions servers and Cassandra nodes.
import { randomBytes } from 'node:crypto'
import { startOwnCassandra } from '../cassandra/start.ts'
import type { CassandraCluster, ClusterNode } from '../cassandra/cluster.ts'
import { runCampaign, type RoundReport } from './campaign.ts'
import { type Options, readCommandLine, type Store, USAGE } from './command-line.ts'
import { Proxy } from './proxy.ts'
import { type Harm, Servers, type Victim } from './servers.ts'
import { tableHead, tableRow, totals } from './table.ts'

const SEED_BYTES = 4
/** Longer than the 4 s request timeout, so requests in flight can time out during the fault. */
const MAX_HARM_MS = 6_000
const USERS_PER_ROUND: Readonly<Record<Store, number>> = { embedded: 120, cassandra: 40 }

async function main(args: readonly string[]): Promise<number> {
  let options: Options
  try {
    options = readCommandLine(args, () => randomBytes(SEED_BYTES).readUInt32BE())
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : String(error)}\n${USAGE}`)
    return 2
  }
  let violations = 0
  for (const store of options.stores) {
    const reports = store === 'embedded' ? await onEmbedded(options) : await onCassandra(options)
    violations += reports.flatMap((report) => report.violations).length
  }
  console.log(violations === 0 ? 'nothing acknowledged was lost, changed or doubled' : `${violations} faults`)
  return violations === 0 ? 0 : 1
}

async function onEmbedded(options: Options): Promise<RoundReport[]> {
  return campaign('embedded', options, await Servers.start({}, options.harms.includes('cut')))
}

async function onCassandra(options: Options): Promise<RoundReport[]> {
  const { nodes, harms } = options
  console.log(`starting a Cassandra of its own, nodes: ${nodes}`)
  const outcome = await startOwnCassandra({
    dedicated: true,
    nodes,
    ...(harms.includes('cut') && { addressForDrivers: (node: number) => `127.0.1.${node + 1}` }),
  })
  if (!outcome.ok) {
    const reasons = outcome.failures.map(({ provider, reason }) => `${provider}: ${reason}`)
    throw new Error(`there is no way to a Cassandra that may be killed: ${reasons.join('; ')}`)
  }
  const { cluster } = outcome
  const proxies = harms.includes('cut') ? await openProxies(cluster) : []
  try {
    const servers = await Servers.start(
      {
        STORAGE: 'cassandra',
        CASSANDRA_HOSTS: (proxies.length > 0 ? proxies.map(({ address }) => address) : cluster.hosts).join(
          ',',
        ),
        CASSANDRA_KEYSPACE: 'crash',
        CASSANDRA_REPLICATION: `SimpleStrategy:${nodes}`,
        CASSANDRA_TIMEOUT_SECONDS: '2',
      },
      harms.includes('cut'),
    )
    const stores = cluster.nodes.flatMap((node, index) =>
      harms.map((harm) => toVictim(node, `cassandra ${index + 1}`, harm, proxies[index]?.proxy)),
    )
    return await campaign('cassandra', options, servers, stores)
  } finally {
    for (const { proxy } of proxies) proxy.close()
    await cluster.stop()
  }
}

/** Opens a proxy in front of each node, at the address that the node advertises to drivers. */
async function openProxies({ hosts }: CassandraCluster): Promise<{ address: string; proxy: Proxy }[]> {
  return Promise.all(
    hosts.map(async (host) => {
      const [to = '', port = ''] = host.split(':')
      const at = to.replace('127.0.0.', '127.0.1.')
      const proxy = await Proxy.open({ host: at, port: Number(port) }, { host: to, port: Number(port) })
      return { address: `${at}:${port}`, proxy }
    }),
  )
}

function toVictim(node: ClusterNode, name: string, harm: Harm, proxy: Proxy | undefined): Victim {
  const victims: Readonly<Record<Harm, Victim>> = {
    kill: { name, harm: () => node.kill(), recover: () => node.start() },
    freeze: { name: `${name} frozen`, harm: () => node.pause(), recover: () => node.resume() },
    cut: { name: `${name} cut off`, harm: () => proxy?.cut(), recover: () => proxy?.heal() },
  }
  return victims[harm]
}

async function campaign(
  name: Store,
  options: Options,
  servers: Servers,
  stores: readonly Victim[] = [],
): Promise<RoundReport[]> {
  const { seed, harms, minutes } = options
  const rounds = options.roundsFor(name)
  const length = rounds === Infinity ? `${minutes} minutes` : `${rounds} rounds`
  console.log(`\n${name} store, ${length}, seed ${seed}\n${tableHead()}`)
  try {
    const reports = await runCampaign({
      seed,
      rounds,
      ...(minutes !== undefined && { endsAtMs: performance.now() + minutes * 60_000 }),
      usersPerRound: USERS_PER_ROUND[name],
      servers,
      harms,
      ...(harms.length > 1 && { maxHarmMs: MAX_HARM_MS }),
      stores,
      onRound: (report) => console.log(tableRow(report)),
    })
    console.log(`${totals(reports)}\n`)
    return reports
  } finally {
    await servers.close()
  }
}

process.exitCode = await main(process.argv.slice(2)).catch((error: unknown) => {
  console.error(error)
  return 1
})
