import { expect, it } from '@jest/globals'
import { silentLogger } from '../../../src/base/logger-port.ts'
import type { SessionStore } from '../../../src/backend/sessions/ports.ts'
import { DEFAULT_RULES } from '../../../src/backend/sessions/session.ts'
import { readDurability } from '../../../src/backend/storage/cassandra/durability.ts'
import { openCassandraSessionStore } from '../../../src/backend/storage/cassandra/open-session-store.ts'
import { ownCassandra } from '../../support/cassandra/own.ts'
import { noStoreEvents } from '../../support/no-events.ts'
import { Crowd } from '../faults/crowd.ts'
import { runtime } from '../keyspaces.ts'
import { operator } from '../operator.ts'
import { PATIENCE } from './play.ts'

const ANSWERS = 100

it('[CAS-37] one of three racks that dies and another that stands still stop no game, lose nothing and change nothing', async () => {
  const cluster = await ownCassandra({ nodes: 3 })
  const options = {
    ...PATIENCE,
    contactPoints: cluster.hosts,
    keyspace: 'game',
    localDataCenter: 'main',
    consistency: 'LOCAL_QUORUM',
    serialConsistency: 'SERIAL',
    replication: { class: 'NetworkTopologyStrategy', main: 3 },
    rules: DEFAULT_RULES,
  } as const
  const stores: SessionStore[] = []
  const open = async () => {
    const store = await openCassandraSessionStore(options, runtime, noStoreEvents, silentLogger)
    stores.push(store)
    return store
  }
  let crowd: Crowd | undefined
  try {
    await (await operator(cluster.hosts)).shutdown()
    const [, second, third] = cluster.nodes
    if (!second || !third) throw new Error('the nodes of an own cluster can be killed')
    crowd = new Crowd([await open(), await open()], 'crowd')
    const nodes = cluster.hosts.map((node) => ({ node, sync: 'group' }))
    expect(await readDurability(options, runtime)).toEqual({
      replicas: 3,
      nodes: expect.arrayContaining(nodes),
    })
    await crowd.goesOn(ANSWERS)
    await third.kill()
    await crowd.goesOn(ANSWERS)
    await third.start()
    await crowd.goesOn(ANSWERS)
    second.pause()
    await crowd.goesOn(ANSWERS)
    second.resume()
    await crowd.goesOn(ANSWERS)
    await crowd.end()
    await crowd.expectTruth(await open())
  } finally {
    await crowd?.end().catch(() => {})
    for (const store of stores) await store.close()
    await cluster.stop()
  }
})
