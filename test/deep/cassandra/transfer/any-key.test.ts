import { expect, it } from '@jest/globals'
import * as fc from 'fast-check'
import type { OpenedStore } from '../../../../src/backend/storage/opened-store.ts'
import { testHosts, testKeyspace, type TestKeyspace } from '../../../support/cassandra/keyspaces.ts'
import {
  expectKeys,
  expectNoMatchKeys,
  hostileKeys,
  writeKeys,
  writeMatchKeys,
} from '../../../support/any-key-property.ts'
import { InProcessCluster } from '../../../support/cluster.ts'
import { eventually } from '../../../support/eventually.ts'

async function withStore(keyspace: TestKeyspace, use: (store: OpenedStore) => Promise<unknown>) {
  const store = await keyspace.open()
  await use(store).finally(() => store.close())
}

const inKeyspace = ({ name }: TestKeyspace) => ({
  STORAGE: 'cassandra',
  CASSANDRA_HOSTS: testHosts().join(),
  CASSANDRA_KEYSPACE: name,
})

async function checkKeys(keys: readonly string[]): Promise<void> {
  await using cleanup = new AsyncDisposableStack()
  const cluster = cleanup.use(new InProcessCluster())
  const source = cleanup.adopt(await testKeyspace(), (keyspace) => keyspace.drop())
  const copy = cleanup.adopt(await testKeyspace(), (keyspace) => keyspace.drop())

  await withStore(source, async (store) => {
    await writeMatchKeys(store, keys, 1_000)
    await eventually('the rows have expired', () => expectNoMatchKeys(store, keys).then(() => true))
    await writeKeys(store, keys)
    await expectKeys(store, keys)
  })

  // The data passes through the embedded store.
  expect(await cluster.run(['export', 'first'], inKeyspace(source))).toMatchObject({ status: 0 })
  expect(await cluster.run(['import', 'first'])).toMatchObject({ status: 0 })
  expect(await cluster.run(['export', 'second'])).toMatchObject({ status: 0 })
  expect(await cluster.run(['import', 'second'], inKeyspace(copy))).toMatchObject({ status: 0 })
  await withStore(copy, (store) => expectKeys(store, keys))
}

it('[KEY-1] Cassandra expires, writes, reads, scans, exports and imports any key', async () => {
  // A run needs two new keyspaces, so there is one run with many keys, and a failure is not shrunk.
  const keys = hostileKeys(90).filter(({ length }) => length > 60)
  await fc.assert(fc.asyncProperty(keys, checkKeys), { numRuns: 1, endOnFailure: true })
})
