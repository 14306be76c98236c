import { setTimeout as sleep } from 'node:timers/promises'
import { CapacityProxy, sumCounts } from '../capacity-proxy.ts'
import { emptyKeyspace, testHosts } from '../cassandra/keyspaces.ts'
import { type Address, type Cluster as AnyCluster, InProcessCluster } from '../cluster.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../ports.ts'
import type { Env } from '../server-process.ts'
import { startCassandraStore } from './cassandra-store.ts'
import { Cluster } from './server-cluster.ts'
import { Population, type PopulationOptions } from './population.ts'

/** Matches every statement except each server's lease and token polls. */
export const NOT_SERVER_POLLS = /^\w+ (?!servers$|cluster_values$)/
/**
 * With this TTL, a server polls sessions as often as tickets, so every period of `POLL_CYCLE_SECONDS` has the
 * same idle load.
 */
export const TTL_SECONDS = 90
export const POLL_CYCLE_SECONDS = 30
const WARM_UP_MS = 10_000
/** How long the cluster runs at its limited capacity before a fault. */
export const LEAD_IN_MS = 5_000
/** A match has one player in each region, so the queue must not limit latency. */
export const QUEUES = { duel: { teams: 2, team_size: 1, latency_ms: [10_000, 10_000] } }

/** Starts Cassandra behind a proxy, and returns a cluster that has no servers yet. */
export async function startProxiedCluster(directory: string, env: Env = {}) {
  await using stack = new AsyncDisposableStack()
  const { env: storeEnv, keyspace } = stack.use(await startCassandraStore())
  const proxy = stack.use(await CapacityProxy.start(storeEnv.CASSANDRA_HOSTS))
  const cluster = stack.use(new Cluster(directory, { ...storeEnv, CASSANDRA_HOSTS: proxy.address, ...env }))
  return Object.assign(stack.move(), { keyspace, proxy, cluster })
}

export type Deployment = Awaited<ReturnType<typeof startDeployment>>

/** Starts main, eu and us on Cassandra, and connects half of the players to each region. */
export async function startDeployment(
  directory: string,
  players: PopulationOptions,
  ttlSeconds = TTL_SECONDS,
) {
  await using stack = new AsyncDisposableStack()
  const env = { SESSION_TTL_SECONDS: String(ttlSeconds) }
  const { proxy, cluster } = stack.use(await startProxiedCluster(directory, env))
  const servers = await startServers(cluster)
  const population = stack.use(new Population(servers.urls))
  await population.join(players)
  return Object.assign(stack.move(), { proxy, population, ...servers })
}

/** Like `startDeployment`, but the servers run in this process, which is far cheaper. */
export async function startInProcessDeployment(players: PopulationOptions, env: Env = {}) {
  await using stack = new AsyncDisposableStack()
  const keyspace = stack.use(await emptyKeyspace())
  const proxy = stack.use(await CapacityProxy.start(testHosts()[0] ?? ''))
  const settings = { ...keyspace.env, CASSANDRA_HOSTS: proxy.address, SESSION_TTL_SECONDS: '300', ...env }
  const servers = await startServers(stack.use(new InProcessCluster(settings)))
  const population = stack.use(new Population(servers.urls))
  await population.join(players)
  return Object.assign(stack.move(), { proxy, population, ...servers })
}

export async function startServers<Member extends Address>(cluster: AnyCluster<Member>) {
  const main = await cluster.addServer({ MATCH_QUEUES: QUEUES })
  const addServer = async (name: string, REGION: string) => {
    const PORT = String(await freePorts(1))
    const addresses = { PORT, PLAYER_URL: `http://127.0.0.1:${PORT}`, MAIN_SERVER_URL: main.url }
    return cluster.addServer({ REGION, INSTANCE_ID: name, ...addresses, MATCH_QUEUES: QUEUES })
  }
  const [eu, us] = await Promise.all([addServer('eu', 'eu'), addServer('us', 'us')])
  const urls = [main.url, eu.url, us.url]
  await eventually('every server lists both regions', async () => {
    const lists = await Promise.all(urls.map(async (url) => (await fetch(`${url}/game/regions`)).text()))
    return lists.every((list) => list.includes(eu.url) && list.includes(us.url))
  })
  return { main, eu, us, urls, addServer }
}

/** Returns the average number of statements per second whose names match the pattern. */
export async function measureStatements(proxy: CapacityProxy, seconds: number, pattern?: RegExp) {
  proxy.takeCounts()
  await sleep(seconds * 1_000)
  const counts = proxy.takeCounts()
  // The breakdown helps to explain a missed target.
  const rates = [...counts]
    .sort(([, a], [, b]) => b - a)
    .map(([name, count]) => `${name}: ${(count / seconds).toFixed(1)}`)
  console.error(`  ${rates.join(', ')}`)
  return sumCounts(counts, pattern) / seconds
}

export async function measureSteadyLoad({ proxy }: Pick<Deployment, 'proxy'>): Promise<number> {
  await sleep(WARM_UP_MS)
  return measureStatements(proxy, POLL_CYCLE_SECONDS)
}

/** Sets the capacity so that the steady load uses the given share of it. */
export async function limitCapacity(
  { proxy }: Pick<Deployment, 'proxy'>,
  steady: number,
  share: number,
): Promise<number> {
  proxy.capacity = steady / share
  console.error(`  ${steady.toFixed(0)} of ${proxy.capacity.toFixed(0)} statements per second are in use`)
  await sleep(LEAD_IN_MS)
  return proxy.capacity
}
