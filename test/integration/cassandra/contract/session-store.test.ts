import { sessionStoreContract } from '../../../support/contract/session-store-contract.ts'
import { runtime, testKeyspace } from '../../../support/cassandra/keyspaces.ts'

sessionStoreContract('Cassandra', async (sessionSettings) => {
  const keyspace = await testKeyspace()
  return { runtime, openStore: () => keyspace.open({ sessionSettings }), dispose: () => keyspace.drop() }
})
