// Scenarios that count what an operation costs, and whether that cost grows with the cluster.
import { setTimeout as sleep } from 'node:timers/promises'
import { inTime, runtime } from '../../test/support/cassandra/keyspaces.ts'
import { Rig } from '../../test/support/sites/rig.ts'
import { Cluster, inParallel, sumMetric } from '../../test/support/load/server-cluster.ts'
import { measureRoundTrips, startSiteServers } from '../sites/part.ts'
import {
  measureStatements,
  NOT_SERVER_POLLS,
  POLL_CYCLE_SECONDS,
  startDeployment,
  startProxiedCluster,
  startServers,
} from '../../test/support/load/deployment.ts'
import { Population, SCORE_INTERVAL_MS } from '../../test/support/load/population.ts'
import { atLeast, atMost, regressionLimit, report, type Scenario } from './scenario.ts'

const HOUR_MS = 3_600_000

/** Each figure is the number of statements beyond those that the same players cause while they are idle. */
export const statements: Scenario = async (directory) => {
  await using deployment = await startDeployment(directory, { size: 400 })
  const { proxy, population, eu } = deployment
  // A player's first score is cheaper than later ones, and a new socket is more expensive than an old one.
  await sleep(SCORE_INTERVAL_MS)
  population.scorePacer.speed = 0
  await sleep(POLL_CYCLE_SECONDS * 1_000)
  const idlePerSecond = await measureStatements(proxy, POLL_CYCLE_SECONDS)
  async function measure(work: () => Promise<number>): Promise<number> {
    const [perSecond, operations] = await Promise.all([measureStatements(proxy, POLL_CYCLE_SECONDS), work()])
    // The idle load varies a little, so a second decimal place would be noise.
    return Math.round((10 * (perSecond - idlePerSecond) * POLL_CYCLE_SECONDS) / operations) / 10
  }
  const perScore = await measure(async () => {
    const scoresBefore = population.scores.length
    population.scorePacer.speed = 1
    await sleep(2 * SCORE_INTERVAL_MS)
    population.scorePacer.speed = 0
    return population.scores.length - scoresBefore
  })
  const perRelocation = await measure(async () => {
    await eu.kill()
    await sleep(20_000)
    return population.players.filter(({ relocatedAtMs }) => relocatedAtMs !== undefined).length
  })
  return {
    checks: [
      report('Statements per second for 400 idle players', idlePerSecond),
      atMost('Statements per score on a socket', perScore, 3),
      atMost('Statements per relocated player', perRelocation, 12),
    ],
  }
}

export const roundTrips: Scenario = async () => {
  const rig = await Rig.start()
  try {
    await startSiteServers(rig)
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
      regressionLimit('The ratio of the two', many / few, 1.9),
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
  const main = await proxied.cluster.addServer()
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
