import { silentLogger } from '#src/base/logger-port.ts'
import { connect } from '#src/backend/storage/cassandra/connection/connect.ts'
import { DriverTables } from '#src/backend/storage/cassandra/sessions/driver-tables.ts'
import { consistencyLevels } from '#src/backend/storage/cassandra/connection/levels.ts'
import { runtime, emptyKeyspace } from '#support/cassandra/keyspaces.ts'
import { tablePortContract } from '#support/contract/table-port-contract.ts'

tablePortContract('Cassandra', async () => {
  const keyspace = await emptyKeyspace()
  const connection = await connect(keyspace.options, runtime, silentLogger)
  const tables = new DriverTables(connection, keyspace.name, consistencyLevels(keyspace.options))
  return {
    call: (work) => work(tables),
    advanceTime: (ms) => runtime.sleep(ms),
    dispose: async () => {
      await tables.close()
      await keyspace.drop()
    },
  }
})
