import type { Env } from '../../test/support/server-process.ts'
import { startCassandraStore } from '../../test/support/load/cassandra-store.ts'
import type { Part } from '../part.ts'
import { Cluster } from '../../test/support/load/server-cluster.ts'
import { createReport, type Row } from './report.ts'
import { measureBackfillRound, measureBusyQueue, measureFullRound, measureQuietQueue } from './rounds.ts'
import {
  measureLatency,
  measureMatcherLoss,
  measureStartsWithoutQueues,
  measureThroughput,
  measureTwoMatchers,
} from './servers.ts'

const EMBEDDED: Env = { STORAGE: 'embedded' }
/** Until Java has compiled Cassandra's code, the throughput is far lower. */
const CASSANDRA_WARM_UP_MS = 240_000
const EMBEDDED_WARM_UP_MS = 10_000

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
  add(measureBackfillRound(rounds))
  add(measureBusyQueue())
  add(measureQuietQueue())
  await withCluster(EMBEDDED, async (cluster) => add(await measureStartsWithoutQueues(cluster)))
  await withCluster(EMBEDDED, async (cluster) => {
    const { eu } = await cluster.addMainAndRegion()
    add(await measureThroughput(cluster, eu, 'the embedded store', EMBEDDED_WARM_UP_MS))
    add(await measureLatency(cluster, eu, 'the embedded store'))
  })

  await using store = await startCassandraStore()
  const { env: cassandra, keyspace } = store
  // This runs first because it scans the `matches` table, which must not contain rows from other scenarios.
  await withCluster(cassandra, async (cluster) => add(await measureTwoMatchers(cluster, keyspace)))
  await withCluster(cassandra, async (cluster) => {
    const { main, eu } = await cluster.addMainAndRegion()
    add(await measureThroughput(cluster, eu, 'Cassandra', CASSANDRA_WARM_UP_MS))
    add(await measureLatency(cluster, eu, 'Cassandra'))
    add(await measureMatcherLoss(cluster, main, eu))
  })
  return createReport(rows)
}
