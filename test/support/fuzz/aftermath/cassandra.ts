import { emptyKeyspace } from '../../cassandra/keyspaces.ts'
import type { Store } from './transfer.ts'

/**
 * Cassandra's TTLs follow its own clock, so its rows outlive the test. The sweeps still run in the future, but the rows
 * expire only in the embedded store that imports them.
 */
export async function createKeyspace(cleanup: AsyncDisposableStack): Promise<Store> {
  const keyspace = cleanup.use(await emptyKeyspace())
  return {
    env: keyspace.env,
    async expireCursors() {
      for (const { shard } of await keyspace.cql('SELECT shard FROM KS.match_cursors'))
        await keyspace.cql('DELETE FROM KS.match_cursors WHERE shard = ? IF EXISTS', [shard])
    },
  }
}
