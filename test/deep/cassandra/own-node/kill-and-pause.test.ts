import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { silentLogger } from '../../../../src/base/logger-port.ts'
import { DEFAULT_SESSION_SETTINGS } from '../../../../src/backend/sessions/session.ts'
import { openCassandraSessionStore } from '../../../../src/backend/storage/cassandra/open-session-store.ts'
import type { CassandraCluster } from '../../../support/cassandra/cluster.ts'
import { ownCassandra } from '../../../support/cassandra/own.ts'
import { noStoreEvents } from '../../../support/no-events.ts'
import { Workload } from '../../../cassandra/faults/workload.ts'
import { runtime } from '../../../cassandra/keyspaces.ts'
import { operator } from '../../../cassandra/operator.ts'

const MIN_RESPONSES = 200
const PAUSE_MS = 3_000

let cluster: CassandraCluster

beforeAll(async () => {
  cluster = await ownCassandra({})
  await (await operator(cluster.hosts)).shutdown()
})
afterAll(() => cluster?.stop())

const open = () =>
  openCassandraSessionStore(
    {
      contactPoints: cluster.hosts,
      keyspace: 'game',
      consistency: 'QUORUM',
      serialConsistency: 'SERIAL',
      timeoutMs: 1_500,
      connectTimeoutMs: 60_000,
      sessionSettings: DEFAULT_SESSION_SETTINGS,
    },
    runtime,
    noStoreEvents,
    silentLogger,
  )

it('[CRS-1] no acknowledged write is lost or changed when nodes are killed and paused under load', async () => {
  const [node] = cluster.nodes
  if (!node) throw new Error('the node of an own Cassandra can be killed')
  const stores = [await open(), await open()]
  const workload = new Workload(stores, 'node')
  try {
    await workload.waitForResponses(MIN_RESPONSES)
    await node.kill()
    await node.start()
    await workload.waitForResponses(MIN_RESPONSES)
    node.pause()
    await runtime.sleep(PAUSE_MS)
    node.resume()
    await workload.waitForResponses(MIN_RESPONSES)
    const { failed } = await workload.end()
    expect(failed).toBeGreaterThan(0)
    const after = await open()
    await workload.expectConsistentHistory(after)
    await after.close()
  } finally {
    node.resume()
    await workload.end().catch(() => {})
    for (const store of stores) await store.close()
  }
})
