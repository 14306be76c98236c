import { runtime, emptyKeyspace } from '#support/cassandra/keyspaces.ts'
import { playerStoreContract } from '#support/contract/player-store-contract.ts'

playerStoreContract('Cassandra', async () => {
  const keyspace = await emptyKeyspace()
  const opened = [await keyspace.open(), await keyspace.open()] as const
  return {
    runtime,
    stores: [opened[0].players, opened[1].players],
    async dispose() {
      for (const store of opened) await store.close()
      await keyspace.drop()
    },
  }
})
