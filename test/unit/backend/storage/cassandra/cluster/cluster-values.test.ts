import { describe, expect, it } from '@jest/globals'
import cassandra from 'cassandra-driver'
import { CassandraClusterValues } from '#src/backend/storage/cassandra/cluster/cluster-values.ts'
import { consistencyLevels } from '#src/backend/storage/cassandra/connection/levels.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'

describe('cluster values on Cassandra', () => {
  it('[ACC-32] are written and read at QUORUM under LOCAL_QUORUM, so that no site misses a revocation', async () => {
    const used: unknown[] = []
    const client = {
      execute: async (_query: string, _params: unknown[], { consistency }: cassandra.QueryOptions) => {
        used.push(consistency)
        return { rows: [], wasApplied: () => true }
      },
    } as unknown as cassandra.Client
    const levels = consistencyLevels({
      contactPoints: [],
      keyspace: 'ks',
      sessionSettings: DEFAULT_SESSION_SETTINGS,
      consistency: 'LOCAL_QUORUM',
      serialConsistency: 'SERIAL',
    })
    const values = new CassandraClusterValues(client, 'ks.cluster_values', levels)

    await values.replace('tokens', undefined, '{}')
    await values.read('tokens')

    const { quorum } = cassandra.types.consistencies
    expect(used).toEqual([quorum, quorum])
  })
})
