import { sessionStoreContract } from '#support/contract/session-store-contract.ts'
import { runtime, emptyKeyspace } from '#support/cassandra/keyspaces.ts'

sessionStoreContract('Cassandra', async (sessionSettings) => {
  const keyspace = await emptyKeyspace()
  return { runtime, openStore: () => keyspace.open({ sessionSettings }), dispose: () => keyspace.drop() }
})
