import { testKeyspace } from '../../test/cassandra/keyspaces.ts'
import { startCassandra } from '../../test/support/cassandra/start.ts'
import type { Part } from '../part.ts'
import { Cluster, type Env } from './cluster.ts'
import { createReport, type Row } from './report.ts'
import { measureBusyQueue, measureFullRound, measureQuietQueue } from './rounds.ts'
import {
  measureLatency,
  measureMatcherLoss,
  measureStartsWithoutQueues,
  measureThroughput,
  measureTwoMatchers,
} from './servers.ts'

const EMBEDDED: Env = { STORAGE: 'embedded' }

/** Measures matchmaking: first the matching algorithm on generated players, then real servers on both stores. */
export const matches: Part = async ({ directory, rounds }) => {
  const rows: Row[] = []
  const add = (row: Row) => {
    console.error(`${row.scenario}: ${row.result}`)
    rows.push(row)
  }
  async function withCluster(store: Env, measure: (cluster: Cluster) => Promise<void>): Promise<void> {
    await using cluster = new Cluster(directory, store)
    await measure(cluster)
  }

  add(measureFullRound(rounds))
  add(measureBusyQueue())
  add(measureQuietQueue())
  await withCluster(EMBEDDED, async (cluster) => add(await measureStartsWithoutQueues(cluster)))
  await withCluster(EMBEDDED, async (cluster) => {
    const { eu } = await cluster.addMainAndRegion()
    add(await measureThroughput(cluster, eu, 'the embedded store'))
    add(await measureLatency(cluster, eu, 'the embedded store'))
  })

  const outcome = await startCassandra()
  if (!outcome.ok)
    throw new Error(`Cannot start Cassandra: ${outcome.failures.map(({ reason }) => reason).join('; ')}`)
  await using cleanup = new AsyncDisposableStack()
  cleanup.defer(() => outcome.cluster.stop())
  const CASSANDRA_HOSTS = (process.env['CASSANDRA_TEST_HOSTS'] = outcome.cluster.hosts.join(','))
  const keyspace = await testKeyspace()
  cleanup.defer(() => keyspace.drop())
  const cassandra: Env = { STORAGE: 'cassandra', CASSANDRA_HOSTS, CASSANDRA_KEYSPACE: keyspace.name }
  // This runs first because it scans the `matches` table, which must not contain rows from other scenarios.
  await withCluster(cassandra, async (cluster) => add(await measureTwoMatchers(cluster, keyspace)))
  await withCluster(cassandra, async (cluster) => {
    const { main, eu } = await cluster.addMainAndRegion()
    add(await measureThroughput(cluster, eu, 'Cassandra'))
    add(await measureLatency(cluster, eu, 'Cassandra'))
    add(await measureMatcherLoss(cluster, main, eu))
  })
  return createReport(rows)
}
