import { it } from '@jest/globals'
import { emptyKeyspace } from '#support/cassandra/keyspaces.ts'
import { checkSessionAudit } from '#support/contract/session-audit-contract.ts'

it('[CON-44] the Cassandra audit distinguishes lost sessions from those deleted by erasure or retention', async () => {
  const keyspace = await emptyKeyspace()
  const stores = [await keyspace.open(), await keyspace.open()] as const
  try {
    await checkSessionAudit(stores, async ({ userId, sessionId }) => {
      // Gamemesh rebuilds either row from the other, so a loss requires deleting both.
      await keyspace.cql('DELETE FROM KS.user_sessions WHERE user_id = ?', [userId])
      await keyspace.cql('DELETE FROM KS.sessions WHERE session_id = ?', [sessionId])
    })
  } finally {
    for (const store of stores) await store.close()
    await keyspace.drop()
  }
})
