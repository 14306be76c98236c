import { afterAll } from '@jest/globals'
import { testHosts, type TestKeyspace, testKeyspace } from '../../../support/cassandra/keyspaces.ts'
import { sessionEventsContract } from '../../../support/contract/session-events-contract.ts'

const keyspaces: TestKeyspace[] = []
afterAll(() => Promise.all(keyspaces.map((keyspace) => keyspace.drop())))

sessionEventsContract(async () => {
  const keyspace = await testKeyspace()
  keyspaces.push(keyspace)
  return { STORAGE: 'cassandra', CASSANDRA_HOSTS: testHosts().join(','), CASSANDRA_KEYSPACE: keyspace.name }
})
