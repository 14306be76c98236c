import { describe, expect, it } from '@jest/globals'
import { START_MS, createRepository } from './repository-fixture.ts'

/** More than enough for a server to learn that most users are new. */
const MANY_USERS = 100

/** Starts and ends a session on another server, which changes the user's slot. */
async function playElsewhere({ elsewhere, runtime }: ReturnType<typeof createRepository>, userId: string) {
  const sessionId = runtime.newId()
  await elsewhere.start(sessionId, { userId })
  await elsewhere.exit(sessionId)
}

describe('slot prediction', () => {
  /** Creates a server whose recent users were either all new or all returning. */
  const serverAfter = async (users: 'new' | 'returning') => {
    const server = createRepository()
    const { tables, start } = server
    for (let user = 0; user < MANY_USERS; user++) {
      const userId = `${users}-${user}`
      if (users === 'returning') await playElsewhere(server, userId)
      await start(`s-${userId}`, { userId })
    }
    tables.statements.length = 0
    return server
  }
  const reads = (statements: readonly string[]) => statements.filter((each) => /^(slot|sessions) /.test(each))
  const decisions = (statements: readonly string[]) => statements.filter((each) => each === 'decide')

  it('skips the slot read while most users are new', async () => {
    const { tables, start } = await serverAfter('new')
    expect((await start('s1')).value).toMatchObject({ outcome: 'created' })
    expect(reads(tables.statements)).toEqual([])
    expect(decisions(tables.statements)).toHaveLength(1)
  })

  /**
   * Ends the sessions of Ann and many other players on this server. The other players then return, optionally after
   * playing on another server.
   */
  const returningPlayers = async (between: 'nothing' | 'a session elsewhere') => {
    const server = await serverAfter('new')
    const { tables, start, exit } = server
    for (let user = 0; user < MANY_USERS; user++) {
      const userId = `new-${user}`
      await exit(`s-${userId}`, START_MS + 1)
      if (between === 'a session elsewhere') await playElsewhere(server, userId)
      await start(`again-${userId}`, { userId })
    }
    await start('s1')
    await exit('s1', START_MS + 1)
    tables.statements.length = 0
    return server
  }

  it('skips the slot read for players whose last session ended on this server', async () => {
    const { tables, start } = await returningPlayers('nothing')
    expect((await start('s2')).value).toMatchObject({ outcome: 'created' })
    expect(reads(tables.statements)).toEqual([])
    expect(decisions(tables.statements)).toHaveLength(1)
  })

  it('is not used for returning players who mostly play on other servers between visits', async () => {
    const { tables, start } = await returningPlayers('a session elsewhere')
    expect((await start('s2')).value).toMatchObject({ outcome: 'created' })
    expect(reads(tables.statements)).toEqual(['slot plain'])
    expect(decisions(tables.statements)).toHaveLength(1)
  })

  it('is not used for a user who has an active session on this server', async () => {
    const { tables, start } = await returningPlayers('nothing')
    await start('s2')
    tables.statements.length = 0
    expect((await start('s3')).value).toMatchObject({ outcome: 'resumed', session: { sessionId: 's2' } })
    expect(decisions(tables.statements)).toEqual([])
  })

  it('is not used if most users have had a session before', async () => {
    const { tables, start } = await serverAfter('returning')
    await start('s1')
    expect(reads(tables.statements)).toEqual(['slot plain'])
  })

  it('retries immediately with the actual slot if the prediction was wrong', async () => {
    const server = await returningPlayers('nothing')
    const { tables, start } = server
    for (const userId of ['ann', 'bob']) {
      await playElsewhere(server, userId)
      tables.statements.length = 0
      expect((await start(`s-${userId}`, { userId })).value).toMatchObject({ outcome: 'created' })
      expect(reads(tables.statements)).toEqual([])
      expect(decisions(tables.statements)).toHaveLength(2)
    }
  })

  it('resumes a session that another server has started', async () => {
    const { tables, start, elsewhere } = await serverAfter('new')
    const { session } = await elsewhere.start('s0')
    expect((await start('s1')).value).toMatchObject({ outcome: 'resumed', session })
    expect(tables.row('ann', 's1')).toBeUndefined()
  })

  it('recognizes a retried start request whose session another server has created and ended', async () => {
    const { start, elsewhere } = await serverAfter('new')
    await elsewhere.start('s1')
    await elsewhere.exit('s1')
    const session = { sessionId: 's1', status: 'exited' }
    expect((await start('s1')).value).toMatchObject({ outcome: 'repeated', session })
  })
})
