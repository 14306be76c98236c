import { describe, expect, it } from '@jest/globals'
import { OutcomeUnknownError } from '#src/backend/storage/errors.ts'
import type { SessionSettings } from '#src/backend/sessions/session.ts'
import { SimDatabase } from '#support/simulation/fleet/database/sim-database.ts'
import { FaultyTables } from './faulty-tables.ts'
import { createRepository, settingsOf, START_MS } from './repository-fixture.ts'

const TTL_MS = 60_000

function localQuorumServer(sessionSettings: Partial<SessionSettings> = {}) {
  const tables = new FaultyTables(new SimDatabase(), 'LOCAL_QUORUM')
  return createRepository({ sessionSettings: settingsOf({ ttlMs: TTL_MS, ...sessionSettings }) }, tables)
}

/** Returns the statements of `operation` that wait for another site. */
async function crossSiteStatements(
  tables: FaultyTables,
  operation: () => Promise<unknown>,
): Promise<string[]> {
  tables.statements.length = 0
  await operation()
  return tables.statements.filter((name) => /serial|quorum|decide|mark|owner|_keep_alives/.test(name))
}

describe('the write path with LOCAL_QUORUM', () => {
  it('[SITE-1] waits for other sites only once per operation, even for a session older than its TTL', async () => {
    const { tables, start, find, keepAlive, exit } = localQuorumServer()
    const decision = ['decide', 'write session_owners']
    expect(await crossSiteStatements(tables, () => start('s1'))).toEqual(decision)
    for (let age = TTL_MS / 3; age < 3 * TTL_MS; age += TTL_MS / 3)
      expect(await crossSiteStatements(tables, () => keepAlive('s1', START_MS + age))).toEqual([
        'write session_keep_alives',
        'sessions serial',
      ])
    const nowMs = START_MS + 3 * TTL_MS
    expect(await crossSiteStatements(tables, () => start('s2', { nowMs }))).toEqual(['sessions serial'])
    expect(await crossSiteStatements(tables, () => find('s1', nowMs))).toEqual(['sessions serial'])
    expect(await crossSiteStatements(tables, () => exit('s1', nowMs))).toEqual(decision)
  })

  it.each([TTL_MS, 0])('[SITE-2] reports an exit that has not reached this site (TTL %i)', async (ttlMs) => {
    const { tables, start, find, keepAlive, exit } = localQuorumServer({ ttlMs })
    await start('s1')
    const activeRow = tables.row('ann', 's1')
    await tables.losing('sessions', async () => {
      await exit('s1', START_MS + 1)
      tables.staleRow = activeRow
      expect((await keepAlive('s1', START_MS + 2)).value).toEqual({
        session: expect.objectContaining({ status: 'exited' }),
      })
      expect((await find('s1', START_MS + 2)).value).toMatchObject({ status: 'exited' })
    })
  })

  it('[SITE-2] checks the other sites for keep-alives before it expires a session', async () => {
    const { tables, start, find } = localQuorumServer()
    await start('s1')
    const seenAtMs = START_MS + TTL_MS / 2
    tables.afterKeepAlives = () =>
      tables.write(
        [{ table: 'session_keep_alives', sessionId: 's1', seenAtMs, ttlSeconds: 600 }],
        seenAtMs * 1_000,
      )
    expect((await find('s1', START_MS + TTL_MS)).value).toMatchObject({ status: 'active' })
  })

  it.each(['resume', 'allow'] as const)(
    '[SITE-3] finds and rebuilds a session whose derived rows were lost in a site failure (%s policy)',
    async (policy) => {
      const { tables, start, find } = localQuorumServer({ policy })
      const { value: started } = await tables.losing('sessions', () => start('s1'))
      expect((await find('s1', START_MS)).value).toEqual(started?.session)
      expect(tables.publicRow('s1')).toEqual({ ...started?.session, writtenAtUs: expect.any(Number) })
    },
  )

  it('[SITE-3] does not treat an owner row as a session', async () => {
    const { tables, find } = localQuorumServer()
    await tables.write([{ table: 'session_owners', sessionId: 's1', userId: 'ann' }], 1)
    expect(await find('s1', START_MS)).toEqual({ value: undefined, error: undefined })
    expect(tables.row('ann', 's1')).toBeUndefined()
  })

  it('[SITE-3] acknowledges a session only after its owner row is written, even if another call created it', async () => {
    const { tables, start } = localQuorumServer()
    tables.failWrites = Infinity
    expect((await start('s1')).error).toBeInstanceOf(OutcomeUnknownError)
    tables.failWrites = 0
    expect((await start('s2')).value).toMatchObject({ outcome: 'resumed', session: { sessionId: 's1' } })
    expect(await Promise.all([tables.readOwner('s1'), tables.readOwner('s2')])).toEqual(['ann', undefined])
  })
})
