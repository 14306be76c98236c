import { afterAll, beforeAll, describe } from '@jest/globals'
import { testHosts, type TestKeyspace, testKeyspace } from '../../support/cassandra/keyspaces.ts'
import { testRevocation } from '../e2e/cli/token-revocation.ts'

let keyspace: TestKeyspace

beforeAll(async () => {
  keyspace = await testKeyspace()
})

afterAll(() => keyspace.drop())

describe('on Cassandra', () => {
  testRevocation(() => ({
    STORAGE: 'cassandra',
    CASSANDRA_HOSTS: testHosts().join(','),
    CASSANDRA_KEYSPACE: keyspace.name,
  }))
})
