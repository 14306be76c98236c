import { expect, it } from '@jest/globals'
import { testKeyspace } from '#support/cassandra/keyspaces.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'

it('[CAS-44] a server exits after its keyspace is dropped and another server creates it again', async () => {
  await using keyspace = await testKeyspace()
  await using cluster = new ProcessCluster(keyspace.env)
  const old = await cluster.addServer()

  await keyspace.cql(`DROP KEYSPACE ${keyspace.name}`)
  await cluster.addServer()

  await eventually('the old server exits', () => !old.isRunning)
  expect(await old.exited).toBe(1)
  expect(old.log()).toContain('the store was erased or replaced; restart this server')
})
