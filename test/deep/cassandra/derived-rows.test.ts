import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import type { StartCommand } from '#src/backend/sessions/decide.ts'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import { eventually } from '#support/eventually.ts'
import {
  inTime,
  runtime,
  emptyKeyspace,
  type TestKeyspace,
  TIMEOUT_MS,
} from '#support/cassandra/keyspaces.ts'

describe('derived rows', () => {
  let keyspace: TestKeyspace
  let store: SessionStore

  beforeAll(async () => {
    keyspace = await emptyKeyspace()
    store = await keyspace.open()
  })
  afterAll(async () => {
    await store.close()
    await keyspace.drop()
  })

  const startWith = (overrides: StartCommand) =>
    inTime(TIMEOUT_MS, (deadline) => store.start(overrides, deadline))
  const exit = (id: string, nowMs: number) =>
    inTime(TIMEOUT_MS, (deadline) => store.exit(id, nowMs, deadline))
  const find = (id: string) => inTime(TIMEOUT_MS, (deadline) => store.find(id, runtime.wallNowMs(), deadline))
  const command = (overrides: { userId?: string } = {}) => ({
    sessionId: runtime.newId(),
    userId: `user-${runtime.newId()}`,
    region: 'eu',
    nowMs: Math.floor(runtime.wallNowMs()),
    idFrom: 'here' as const,
    mayRepeat: false,
    ...overrides,
  })
  const start = async (overrides: { userId?: string } = {}) => {
    const { session } = await startWith(command(overrides))
    return session
  }
  const publicRow = async (id: string) =>
    (await keyspace.cql('SELECT * FROM KS.sessions WHERE session_id = ?', [id]))[0]

  it('[CAS-12] are written before the response to a start or exit request', async () => {
    const session = await start()
    const expected = { session_id: session.sessionId, user_id: session.userId, region: 'eu' }
    expect(await publicRow(session.sessionId)).toMatchObject({ ...expected, status: 'active' })
    const ended = await exit(session.sessionId, session.startedAtMs + 7)
    const end = { status: 'exited', exited_at: new Date(ended?.session.exitedAtMs ?? 0) }
    expect(await publicRow(session.sessionId)).toMatchObject({ ...expected, ...end })
  })

  it('[CAS-12] keep the latest version, regardless of write order', async () => {
    const session = await start()
    await exit(session.sessionId, session.startedAtMs)
    const timestamp = BigInt(session.startedAtMs) * 1_000n + 1n
    await keyspace.cql(
      `INSERT INTO KS.sessions (session_id, user_id, status, version) VALUES (?, ?, 'active', 1) ` +
        `USING TIMESTAMP ${timestamp}`,
      [session.sessionId, session.userId],
    )
    expect(await publicRow(session.sessionId)).toMatchObject({ status: 'exited' })
  })

  it('[CAS-12] are rewritten by a resume if they are missing', async () => {
    const session = await start()
    const at = BigInt(session.startedAtMs) * 1_000n + 1n
    await keyspace.cql(`DELETE FROM KS.sessions USING TIMESTAMP ${at - 1n} WHERE session_id = ?`, [
      session.sessionId,
    ])
    await keyspace.cql(
      `UPDATE KS.sessions USING TIMESTAMP ${at} SET version = null, status = null WHERE session_id = ?`,
      [session.sessionId],
    )
    const resumed = await startWith(command({ userId: session.userId }))
    expect(resumed).toEqual({ outcome: 'resumed', session })
  })

  it('[CAS-12] are repaired by any read that finds them stale', async () => {
    const session = await start()
    // Simulate a server that died after the conditional write but before writing the derived rows.
    await keyspace.cql(
      `UPDATE KS.user_sessions SET status = 'exited', exited_at = ?, version = ? WHERE user_id = ? AND session_id = ?`,
      [new Date(session.startedAtMs + 5), 2n.toString(), session.userId, session.sessionId],
    )
    const found = await find(session.sessionId)
    expect(found).toMatchObject({ status: 'exited', exitedAtMs: session.startedAtMs + 5, version: 2 })
    const row = await eventually('the row is repaired', async () => {
      const stored = await publicRow(session.sessionId)
      return stored?.['status'] === 'exited' && stored
    })
    expect(row).toMatchObject({ status: 'exited', exited_at: new Date(session.startedAtMs + 5) })
    const active = await inTime(TIMEOUT_MS, (deadline) =>
      store.listActive({ region: 'eu', nowMs: runtime.wallNowMs(), limit: 100 }, deadline),
    )
    expect(active.sessions.map(({ sessionId }) => sessionId)).not.toContain(session.sessionId)
  })

  it('[CAS-3] do not create a session if another program inserts them', async () => {
    const { sessionId, userId } = command()
    await keyspace.cql(
      'INSERT INTO KS.sessions (session_id, user_id, region, started_at, status, epoch, version) ' +
        "VALUES (?, ?, 'us', toTimestamp(now()), 'active', 0, 1)",
      [sessionId, userId],
    )
    expect(await find(sessionId)).toBeUndefined()
    expect(await exit(sessionId, Date.now())).toBeUndefined()
    expect(await startWith(command({ userId }))).toMatchObject({ outcome: 'created' })
  })
})
