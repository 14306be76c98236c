import { runtime, emptyKeyspace } from '#support/cassandra/keyspaces.ts'
import { clusterTablesContract } from '#support/contract/cluster-tables-contract.ts'

clusterTablesContract('Cassandra', async () => {
  const keyspace = await emptyKeyspace()
  const stores = [await keyspace.open(), await keyspace.open()] as const
  return {
    servers: stores,
    pause: () => runtime.sleep(50),
    async dispose() {
      for (const store of stores) await store.close()
      await keyspace.drop()
    },
  }
})
