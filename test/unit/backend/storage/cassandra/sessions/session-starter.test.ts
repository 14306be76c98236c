import { describe, expect, it } from '@jest/globals'
import { createRepository } from './repository-fixture.ts'
import { EMPTY_SLOT } from '#src/backend/storage/cassandra/sessions/table-port.ts'

/** Creates a server whose nearest replica has missed every change to the slots. */
function serverWithStaleReplica() {
  const server = createRepository()
  server.tables.staleSlot = EMPTY_SLOT
  return server
}

describe('a start that reads a stale slot', () => {
  it('retries with the slot that Cassandra returned, without another read', async () => {
    const { tables, start, elsewhere } = serverWithStaleReplica()
    await elsewhere.start('s0')
    await elsewhere.exit('s0')
    expect((await start('s1')).value).toMatchObject({ outcome: 'created' })
    expect(tables.statements.slice(0, 3)).toEqual(['slot nearest', 'decide', 'decide'])
  })

  it('resumes a session that another server has started', async () => {
    const { tables, start, elsewhere } = serverWithStaleReplica()
    const { session } = await elsewhere.start('s0')
    expect((await start('s1')).value).toMatchObject({ outcome: 'resumed', session })
    expect(tables.row('ann', 's1')).toBeUndefined()
  })

  it('recognizes a retried start request whose session another server has created and ended', async () => {
    const { start, elsewhere } = serverWithStaleReplica()
    await elsewhere.start('s1')
    await elsewhere.exit('s1')
    const session = { sessionId: 's1', status: 'exited' }
    expect((await start('s1')).value).toMatchObject({ outcome: 'repeated', session })
  })
})
