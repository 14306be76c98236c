import { describe, expect, it } from '@jest/globals'
import { keepAliveWrite } from '#src/backend/storage/cassandra/sessions/keep-alives.ts'
import { START_MS, DEADLINE_MS, createRepository, settingsOf } from './repository-fixture.ts'

const TTL_MS = 60_000
const END_MS = START_MS + TTL_MS

const expiring = () => createRepository({ sessionSettings: settingsOf({ ttlMs: TTL_MS }) })

describe('session expiry', () => {
  it('[SES-25] ends an expired session on the first read, and reports the expiry once', async () => {
    const { tables, start, find, exit, events } = expiring()
    await start('s1')
    const over = { status: 'expired', exitedAtMs: END_MS, version: 2 }
    expect((await find('s1', END_MS + 5_000)).value).toMatchObject(over)
    expect((await find('s1', END_MS + 9_000)).value).toMatchObject(over)
    expect((await exit('s1', END_MS + 9_000)).value).toMatchObject({ outcome: 'repeated', session: over })
    expect(events.expired).toBe(1)
    expect(tables.slot('ann')).toEqual({ activeSessionId: undefined, lastSessionId: 's1' })
    expect(tables.publicRow('s1')).toMatchObject(over)
  })

  it('[SITE-2] does not read keep-alives before the TTL has passed, or if expiry is disabled', async () => {
    for (const sessionSettings of [settingsOf({ ttlMs: TTL_MS }), settingsOf({})]) {
      const { tables, start, find, keepAlive } = createRepository({ sessionSettings })
      await start('s1')
      await keepAlive('s1', START_MS + 1)
      await find('s1', END_MS - 1)
      expect(tables.statements.filter((statement) => statement.startsWith('keep-alives'))).toEqual([])
    }
  })

  it('[SITE-2] reads keep-alives at QUORUM', async () => {
    const { tables, start, find, keepAlive } = expiring()
    await start('s1')
    await keepAlive('s1', START_MS + 30_000)
    expect((await find('s1', END_MS + 29_999)).value).toMatchObject({ status: 'active' })
    expect(tables.statements).toContain('keep-alives quorum')
    expect((await find('s1', END_MS + 30_000)).value).toMatchObject({ exitedAtMs: END_MS + 30_000 })
  })

  it('is reported by the call whose write was applied, even if the response was lost', async () => {
    const { tables, start, find, events } = expiring()
    await start('s1')
    tables.faults.push('applied-but-unknown')
    expect((await find('s1', END_MS)).value).toMatchObject({ status: 'expired' })
    expect(events.expired).toBe(1)
  })

  it('[SES-25] replaces an expired session with a new session in one conditional write', async () => {
    const { tables, start, events } = expiring()
    await start('s1')
    const { value } = await start('s2', { nowMs: END_MS + 7 })
    expect(value).toMatchObject({
      outcome: 'created',
      ended: { sessionId: 's1', status: 'expired', exitedAtMs: END_MS },
    })
    expect(events.expired).toBe(1)
    expect(tables.slot('ann')).toEqual({ activeSessionId: 's2', lastSessionId: 's2' })
  })

  it.each(['reject', 'resume'] as const)(
    '[SES-25] finishes replacing an expired session under %s, because its first write can still arrive',
    async (policy) => {
      const sessionSettings = settingsOf({ ttlMs: TTL_MS, policy })
      const { tables, start } = createRepository({ sessionSettings })
      await start('s1')
      const unacknowledged = keepAliveWrite('s1', END_MS - 1, sessionSettings)
      tables.afterKeepAlives = () => tables.write([unacknowledged], (END_MS - 1) * 1_000)
      tables.faults.push('late')

      const started = await start('s2', { nowMs: END_MS })
      await tables.deliver()

      expect(tables.slot('ann')).toMatchObject({ activeSessionId: 's2' })
      expect(started).toMatchObject({ error: undefined, value: { outcome: 'created' } })
    },
  )

  it("[SES-25] ends an expired session when the user's sessions are listed", async () => {
    const { tables, start, listByUser } = expiring()
    await start('s1')
    const { value } = await listByUser(END_MS)
    expect(value?.sessions).toMatchObject([{ sessionId: 's1', status: 'expired', exitedAtMs: END_MS }])
    expect(tables.row('ann', 's1')?.session.status).toBe('expired')
  })
})

describe('a keep-alive', () => {
  it('[SITE-2] uses an unconditional write if it arrives well before the expiry time', async () => {
    const { tables, start, keepAlive } = expiring()
    await start('s1')
    tables.statements.length = 0
    expect((await keepAlive('s1', START_MS + 20_000)).value).toMatchObject({
      session: { version: 1, status: 'active' },
      expiresAtMs: END_MS + 20_000,
    })
    expect(tables.statements).toEqual(['public plain', 'sessions plain', 'write session_keep_alives'])
    expect(tables.written.at(-1)).toMatchObject({
      row: { seenAtMs: START_MS + 20_000 },
      timestampUs: (START_MS + 20_000) * 1_000,
    })
  })

  it('[SITE-2] keeps the session active if it arrives just in time, even if an expiry check has already read the keep-alives', async () => {
    const { tables, runtime, start, find } = expiring()
    await start('s1')
    const other = createRepository(
      { sessionSettings: settingsOf({ ttlMs: TTL_MS }), runtime },
      tables,
    ).repository
    let kept: Promise<unknown> | undefined
    // A keep-alive is acknowledged after the expiry has read the keep-alives, but before it writes.
    tables.afterKeepAlives = () => {
      kept = other.keepAlive('s1', END_MS - 1, runtime.deadline(DEADLINE_MS))
    }
    tables.beforeDecision = () => kept
    expect((await find('s1', END_MS)).value).toMatchObject({ status: 'active', version: 1 })
    expect(await kept).toMatchObject({ session: { status: 'active' }, expiresAtMs: END_MS - 1 + TTL_MS })
  })

  it('[SITE-2] does not rely on an earlier keep-alive whose server may have crashed before marking the session', async () => {
    const { tables, runtime, start, find } = expiring()
    await start('s1')
    const other = createRepository(
      { sessionSettings: settingsOf({ ttlMs: TTL_MS }), runtime },
      tables,
    ).repository
    let kept: Promise<unknown> | undefined
    // After the expiry has read the keep-alives, one is written by a server that dies before marking it. A second
    // keep-alive is then acknowledged.
    tables.afterKeepAlives = async () => {
      const seenAtMs = END_MS - 2
      await tables.write(
        [{ table: 'session_keep_alives', sessionId: 's1', seenAtMs, ttlSeconds: 600 }],
        seenAtMs * 1_000,
      )
      kept = other.keepAlive('s1', END_MS - 1, runtime.deadline(DEADLINE_MS))
    }
    tables.beforeDecision = () => kept
    expect((await find('s1', END_MS)).value).toMatchObject({ status: 'active' })
    expect(await kept).toMatchObject({ session: { status: 'active' }, expiresAtMs: END_MS - 1 + TTL_MS })
  })

  it('[SES-27] returns the ended session if it loses a race with an expiry', async () => {
    const { tables, runtime, start, find, keepAlive } = expiring()
    await start('s1')
    const other = createRepository(
      { sessionSettings: settingsOf({ ttlMs: TTL_MS }), runtime },
      tables,
    ).repository
    const markKept = tables.markKept.bind(tables)
    tables.markKept = async (row, by) => {
      tables.markKept = markKept
      await other.find('s1', END_MS, runtime.deadline(DEADLINE_MS))
      return markKept(row, by)
    }
    const { value } = await tables.losing('session_keep_alives', () => keepAlive('s1', END_MS - 1))
    expect(value).toEqual({
      session: expect.objectContaining({ status: 'expired', exitedAtMs: END_MS }),
    })
    expect((await find('s1', END_MS)).value).toMatchObject({ status: 'expired' })
  })
})
