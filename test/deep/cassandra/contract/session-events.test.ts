import { afterEach } from '@jest/globals'
import { emptyKeyspace, type TestKeyspace } from '#support/cassandra/keyspaces.ts'
import { sessionEventsContract } from '#support/contract/session-events-contract.ts'

let keyspace: TestKeyspace

sessionEventsContract(async () => {
  keyspace = await emptyKeyspace()
  return keyspace.env
})

// This hook comes after the contract's own, which stops the servers.
afterEach(() => keyspace.drop())
