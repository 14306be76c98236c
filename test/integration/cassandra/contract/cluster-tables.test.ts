import { silentLogger } from '../../../../src/base/logger-port.ts'
import { openCassandraSessionStore } from '../../../../src/backend/storage/cassandra/open-session-store.ts'
import { runtime, testKeyspace } from '../../../support/cassandra/keyspaces.ts'
import { noStoreEvents } from '../../../support/no-events.ts'
import { clusterTablesContract } from '../../../support/contract/cluster-tables-contract.ts'

clusterTablesContract('Cassandra', async () => {
  const keyspace = await testKeyspace()
  const open = () => openCassandraSessionStore(keyspace.options, runtime, noStoreEvents, silentLogger)
  const stores = [await open(), await open()] as const
  return {
    servers: stores,
    pause: () => runtime.sleep(50),
    async dispose() {
      for (const store of stores) await store.close()
      await keyspace.drop()
    },
  }
})
