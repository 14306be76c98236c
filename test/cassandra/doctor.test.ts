import { tmpdir } from 'node:os'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { runGamemesh } from '../e2e/gamemesh-process.ts'
import { testHosts, testKeyspace, type TestKeyspace } from './keyspaces.ts'

let keyspace: TestKeyspace

beforeAll(async () => {
  keyspace = await testKeyspace()
})
afterAll(() => keyspace.drop())

// own-node/credentials.deep.test.ts covers a periodic commit log and a missing permission.
it('[CLI-22] doctor accepts a single replica with group commit', async () => {
  const environment = { CASSANDRA_HOSTS: testHosts().join(','), CASSANDRA_KEYSPACE: keyspace.name }
  const { stdout } = await runGamemesh(['doctor'], { folder: tmpdir(), environment }).finished
  expect(stdout).toMatch(/^ok +the keyspace has a single replica, and Cassandra at \S+ syncs each write/m)
  expect(stdout).not.toMatch(/^warn/m)
})
