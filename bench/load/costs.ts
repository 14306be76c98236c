// Scenarios that count what an operation costs, and whether that cost grows with the cluster.
import { setTimeout as sleep } from 'node:timers/promises'
import { inTime, runtime } from '../../test/cassandra/keyspaces.ts'
import { sumCounts } from '../../test/support/capacity-proxy.ts'
import { Rig } from '../../test/support/sites/rig.ts'
import { Cluster, inParallel, sumMetric } from '../server-cluster.ts'
import { waitUntil } from '../server-process.ts'
import { measureRoundTrips, SITE_SETTINGS } from '../sites/part.ts'
import {
  logStatements,
  measureStatements,
  startDeployment,
  startProxiedCluster,
  startServers,
} from './deployment.ts'
import { Population } from './population.ts'
import { atLeast, atMost, report, type Scenario } from './scenario.ts'

/** Matches every statement except each server's lease and token polls. */
const NOT_SERVER_POLLS = /^\w+ (?!servers$|cluster_values$)/
const HOUR_MS = 3_600_000

/** Each figure is the number of statements beyond those that the same players cause while they are idle. */
export const statements: Scenario = async (directory) => {
  await using deployment = await startDeployment(directory, { size: 400, isIdle: true })
  const { proxy, population, eu } = deployment
  await sleep(5_000)
  const idlePerSecond = await measureStatements(proxy, 30)
  async function measure(work: () => Promise<number>): Promise<number> {
    const startMs = performance.now()
    const operations = await work()
    // Count the work that follows the acknowledgments too.
    await sleep(5_000)
    const counts = proxy.takeCounts()
    logStatements(counts, operations)
    return (sumCounts(counts) - (idlePerSecond * (performance.now() - startMs)) / 1_000) / operations
  }
  const perScore = await measure(async () => {
    population.scorePacer.speed = 1
    await sleep(25_000)
    population.scorePacer.speed = 0
    return population.scores.length
  })
  const perMove = await measure(async () => {
    const stranded = population.players.filter(({ home }) => home === 'eu')
    await eu.stop()
    await waitUntil('every player has moved', async () => stranded.every(({ movedAtMs }) => movedAtMs))
    return stranded.length
  })
  return {
    checks: [
      report('Statements per second for 400 idle players', idlePerSecond),
      atMost('Statements per score on a socket', perScore, 3),
      atMost('Statements per moved player', perMove, 12),
    ],
  }
}

export const roundTrips: Scenario = async () => {
  const rig = await Rig.start()
  try {
    await rig.startServers(SITE_SETTINGS)
    const { score = Infinity } = await measureRoundTrips(rig)
    return { checks: [atMost('Round trips per score between sites', score, 1.5)] }
  } finally {
    await rig.stop()
  }
}

export const manyServers: Scenario = async (directory) => {
  const ttlSeconds = 30
  await using deployment = await startDeployment(directory, { size: 200, isIdle: true }, ttlSeconds)
  const measure = async () => {
    // A sweep skips sessions that are younger than the TTL, and a new server expires nothing at first.
    await sleep(ttlSeconds * 1_000 + 10_000)
    return measureStatements(deployment.proxy, ttlSeconds, NOT_SERVER_POLLS)
  }
  const few = await measure()
  for (let index = 0; index < 17; index++) await deployment.addServer(`us-${index}`, 'us')
  const many = await measure()
  return {
    checks: [
      report('Statements per second for 200 idle players on 3 servers', few),
      report('The same on 20 servers', many),
      atMost('The ratio of the two', many / few, 1.5),
    ],
  }
}

/** With the default settings, sessions never expire, so each closed tab leaves an active session behind. */
export const abandonedSessions: Scenario = async (directory) => {
  await using proxied = await startProxiedCluster(directory)
  const store = await proxied.keyspace.open()
  const hoursAgo = Array.from({ length: 30 * 24 }, (_, hours) => hours)
  const abandon = (hours: number) => {
    const session = { userId: `left-${hours}`, sessionId: runtime.newId(), region: 'main' }
    const nowMs = Date.now() - hours * HOUR_MS
    return inTime(20_000, (deadline) =>
      store.start({ ...session, nowMs, idFrom: 'here', mayRepeat: false }, deadline),
    )
  }
  await inParallel(hoursAgo, abandon, 16)
  await store.close()
  // Seeding has just changed every hour, which real abandoned sessions do not. Such hours are recounted for 30 s.
  await sleep(30_000)
  const main = await proxied.cluster.addServer('main')
  await sleep(20_000)
  const perSecond = await measureStatements(proxied.proxy, 30)
  const counted = await sumMetric(main, /active_sessions/)
  const title = 'An idle server after 30 days of abandoned sessions'
  return {
    checks: [
      atMost(`${title}: statements per second`, perSecond, 20),
      atLeast(`${title}: sessions counted`, counted, hoursAgo.length),
    ],
  }
}

export const leaderboard: Scenario = async (directory) => {
  await using cluster = new Cluster(directory, { STORAGE: 'embedded' })
  using population = new Population((await startServers(cluster)).urls)
  await population.join({ size: 500 })
  const listeners = population.players.slice(0, 10)
  let bytes = 0
  for (const listener of listeners) {
    listener.session.watch('top')
    population.socketOf(listener)?.addEventListener('message', ({ data }) => (bytes += data.length))
  }
  const measure = async () => {
    await sleep(12_000)
    bytes = 0
    await sleep(20_000)
    return bytes / listeners.length / 20
  }
  const few = await measure()
  await population.join({ size: 2_000 })
  const many = await measure()
  return {
    checks: [
      report('Bytes per second to a client with a `player` listener, among 500 players', few),
      report('The same among 2,000 players', many),
      atMost('The ratio of the two', many / few, 1.5),
    ],
  }
}
