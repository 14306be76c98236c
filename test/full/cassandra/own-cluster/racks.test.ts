import { expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { checkCluster } from '#src/backend/storage/cassandra/checks/cluster-check.ts'
import { openCassandraSessionStore } from '#src/backend/storage/cassandra/open-session-store.ts'
import { ownCassandra } from '#support/cassandra/own.ts'
import { eventually } from '#support/eventually.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { Workload } from './workload.ts'
import { runtime } from '#support/cassandra/keyspaces.ts'
import { operator } from '#support/cassandra/operator.ts'

const MIN_RESPONSES = 100
/** Short timeouts for tests with unresponsive nodes. */
const FAULT_TIMEOUTS = { timeoutMs: 1_500, connectTimeoutMs: 60_000 }

it('[CRS-1] killing one of three racks and freezing another does not interrupt games or lose data', async () => {
  const cluster = await ownCassandra({ nodes: 3 })
  const options = {
    ...FAULT_TIMEOUTS,
    contactPoints: cluster.hosts,
    keyspace: 'game',
    localDataCenter: 'main',
    consistency: 'LOCAL_QUORUM',
    serialConsistency: 'SERIAL',
    replication: { class: 'NetworkTopologyStrategy', main: 3 },
    sessionSettings: DEFAULT_SESSION_SETTINGS,
  } as const
  const stores: SessionStore[] = []
  const open = async () => {
    const store = await openCassandraSessionStore(options, runtime, noStoreEvents, silentLogger)
    stores.push(store)
    return store
  }
  let workload: Workload | undefined
  try {
    await (await operator(cluster.hosts)).shutdown()
    const [, second, third] = cluster.nodes
    if (!second || !third) throw new Error('the nodes of an own cluster can be killed')
    // On a busy machine, three nodes can need more than one startup's time limit to agree on the schema.
    workload = new Workload([await eventually('the keyspace is created', open), await open()], 'crowd')
    expect(await checkCluster(options, runtime)).toMatchObject([
      {
        severity: 'ok',
        message: expect.stringMatching(/main=3 on 3 nodes.* survives the loss of any one node/),
      },
      { severity: 'ok', message: expect.stringContaining('(commitlog_sync, paxos_variant)') },
    ])
    await workload.waitForResponses(MIN_RESPONSES)
    await third.kill()
    await workload.waitForResponses(MIN_RESPONSES)
    await third.start()
    await workload.waitForResponses(MIN_RESPONSES)
    second.pause()
    await workload.waitForResponses(MIN_RESPONSES)
    second.resume()
    await workload.waitForResponses(MIN_RESPONSES)
    await workload.end()
    await workload.expectConsistentHistory(await open())
  } finally {
    await workload?.end().catch(() => {})
    for (const store of stores) await store.close()
    await cluster.stop()
  }
})
