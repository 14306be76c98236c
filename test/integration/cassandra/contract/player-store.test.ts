import { silentLogger } from '../../../../src/base/logger-port.ts'
import { openCassandraSessionStore } from '../../../../src/backend/storage/cassandra/open-session-store.ts'
import { runtime, testKeyspace } from '../../../support/cassandra/keyspaces.ts'
import { noStoreEvents } from '../../../support/no-events.ts'
import { playerStoreContract } from '../../../support/contract/player-store-contract.ts'

playerStoreContract('Cassandra', async () => {
  const keyspace = await testKeyspace()
  const open = () => openCassandraSessionStore(keyspace.options, runtime, noStoreEvents, silentLogger)
  const opened = [await open(), await open()] as const
  return {
    runtime,
    stores: [opened[0].players, opened[1].players],
    async dispose() {
      for (const store of opened) await store.close()
      await keyspace.drop()
    },
  }
})
