import { tmpdir } from 'node:os'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { checkCluster } from '../../../src/backend/storage/cassandra/checks/cluster-check.ts'
import { openCassandraSessionStore } from '../../../src/backend/storage/cassandra/open-session-store.ts'
import { runGamemesh } from '../../integration/e2e/gamemesh-process.ts'
import { noStoreEvents } from '../../support/no-events.ts'
import { recordingLogger } from '../../support/recording-logger.ts'
import { runtime, testHosts, testKeyspace, type TestKeyspace } from '../../integration/cassandra/keyspaces.ts'

let keyspace: TestKeyspace

beforeAll(async () => {
  keyspace = await testKeyspace()
})
afterAll(() => keyspace.drop())

// own-node/credentials.test.ts covers a periodic commit log and a missing permission.
it('[SITE-21] doctor accepts a single node with group commit', async () => {
  const environment = { CASSANDRA_HOSTS: testHosts().join(','), CASSANDRA_KEYSPACE: keyspace.name }
  const { stdout } = await runGamemesh(['doctor'], { folder: tmpdir(), environment }).finished
  expect(stdout).toMatch(/^note +the keyspace \(SimpleStrategy:1 on 1 node, QUORUM\) does not survive/m)
  expect(stdout).toMatch(/^ok +every Cassandra node has suitable settings \(commitlog_sync\)/m)
  expect(stdout).not.toMatch(/^warn/m)
})

it('[SITE-21] startup logs one line that says which failures the keyspace can survive', async () => {
  const { log, lines } = recordingLogger()
  await (await openCassandraSessionStore(keyspace.options, runtime, noStoreEvents, log)).close()
  expect(lines.filter((line) => line.includes('survive')).map((line) => JSON.parse(line))).toEqual([
    { level: 'info', message: expect.stringContaining('the loss of its only node') },
  ])
})

it('[SITE-21] the check uses the stored replication instead of the configured one, even without a quorum', async () => {
  const other = await testKeyspace()
  try {
    const replication = "{'class': 'SimpleStrategy', 'replication_factor': 3}"
    await other.cql(`CREATE KEYSPACE ${other.name} WITH replication = ${replication}`)
    expect(await checkCluster(other.options, runtime)).toContainEqual(
      expect.objectContaining({ message: expect.stringContaining('1 node for a replication factor of 3') }),
    )
  } finally {
    await other.drop()
  }
})
