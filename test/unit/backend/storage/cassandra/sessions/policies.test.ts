import { describe, expect, it } from '@jest/globals'
import { ActiveSessionExistsError } from '#src/backend/sessions/errors.ts'
import { OutcomeUnknownError } from '#src/backend/storage/errors.ts'
import { EMPTY_SLOT, INSERT_TIMESTAMP_US } from '#src/backend/storage/cassandra/sessions/table-port.ts'
import { START_MS, createRepository, settingsOf } from './repository-fixture.ts'

describe('the reject policy', () => {
  it('does not report a start request as conflicting with itself after a lost response', async () => {
    const { tables, start } = createRepository({ sessionSettings: settingsOf({ policy: 'reject' }) })
    tables.faults.push('applied-but-unknown')
    expect((await start('s1')).value).toMatchObject({ outcome: 'created', session: { sessionId: 's1' } })
    expect((await start('s2')).error).toBeInstanceOf(ActiveSessionExistsError)
    expect((await start('s1')).value).toMatchObject({ outcome: 'repeated' })
  })
})

describe('the replace policy', () => {
  const replacing = () => createRepository({ sessionSettings: settingsOf({ policy: 'replace' }) })

  it('[SES-23] ends the old session and creates the new one in one conditional write', async () => {
    const { tables, start } = replacing()
    await start('s1')
    tables.statements.length = 0
    const { value } = await start('s2', { nowMs: START_MS + 5 })
    expect(value).toMatchObject({
      outcome: 'created',
      session: { sessionId: 's2' },
      ended: { sessionId: 's1', status: 'exited', exitedAtMs: START_MS + 5, version: 2 },
    })
    expect(tables.statements.filter((statement) => statement === 'decide')).toHaveLength(1)
    expect(tables.slot('ann')).toEqual({ activeSessionId: 's2', lastSessionId: 's2' })
  })

  it('[CAS-12] writes the rows of both sessions before it responds', async () => {
    const { tables, start } = replacing()
    await start('s1')
    await start('s2')
    expect(tables.publicRow('s1')).toMatchObject({ status: 'exited', version: 2 })
    expect(tables.publicRow('s2')).toMatchObject({ status: 'active', version: 1 })
  })

  it('reports the replaced session even after an unknown outcome', async () => {
    const { tables, start } = replacing()
    await start('s1')
    tables.faults.push('lost', 'applied-but-unknown')
    const { value } = await start('s2')
    expect(value).toMatchObject({ outcome: 'created', ended: { sessionId: 's1', status: 'exited' } })
    expect(tables.publicRow('s1')).toMatchObject({ status: 'exited' })
  })

  it('does not end any session when a replacement is delayed', async () => {
    const { tables, start, exit, elsewhere } = replacing()
    await start('s1')
    tables.faults.push('late')
    tables.beforeDecision = () => elsewhere.exit('s1')
    await start('s2')
    await exit('s2', START_MS + 9)
    await start('s3')
    expect(await tables.deliver()).toMatchObject([{ kind: 'rejected' }])
    expect(tables.slot('ann')).toMatchObject({ activeSessionId: 's3' })
  })
})

describe('the allow policy', () => {
  const allowing = () => createRepository({ sessionSettings: settingsOf({ policy: 'allow' }) })

  it('writes each table once for a new session, without reads or conditional writes', async () => {
    const { tables, runtime, start } = allowing()
    // The first start in an hour adds that hour to the index.
    await start('s0', { nowMs: runtime.wallNowMs() })
    tables.statements.length = 0
    expect((await start('s1', { nowMs: runtime.wallNowMs() })).value).toMatchObject({
      outcome: 'created',
      session: { version: 1 },
    })
    expect(tables.statements).toEqual([
      'write user_sessions',
      'write sessions_by_user',
      'write active_sessions',
      'write sessions_by_region_and_user',
      'write sessions',
    ])
    const inserted = tables.written.findLast(({ row }) => row.table === 'user_sessions')
    expect(inserted?.timestampUs).toBe(INSERT_TIMESTAMP_US)
    expect(tables.slot('ann')).toEqual(EMPTY_SLOT)
  })

  it('uses a conditional write for a start request that may be a retry', async () => {
    const { tables, start } = allowing()
    await start('s1')
    tables.statements.length = 0
    expect((await start('s1', { mayRepeat: true, nowMs: START_MS + 9 })).value).toMatchObject({
      outcome: 'repeated',
      session: { startedAtMs: START_MS },
    })
    expect(tables.statements).toContain('decide')
  })

  it('[SES-4] treats a start request with an existing session ID as a retry, even if the request is marked as new', async () => {
    const { start, exit, find } = allowing()
    const forwarded = { idFrom: 'elsewhere', mayRepeat: false } as const
    expect((await start('s1', forwarded)).value).toMatchObject({ outcome: 'created' })
    await exit('s1', START_MS + 5)
    const ended = { sessionId: 's1', status: 'exited', startedAtMs: START_MS, exitedAtMs: START_MS + 5 }
    const again = await start('s1', { ...forwarded, nowMs: START_MS + 9 })
    expect(again.value).toMatchObject({ outcome: 'repeated', session: ended })
    expect((await find('s1', START_MS + 10)).value).toMatchObject(ended)
  })

  it('reports an unknown outcome when an unconditional insert fails', async () => {
    const { tables, start } = allowing()
    tables.failWrites = 1_000
    expect((await start('s1')).error).toBeInstanceOf(OutcomeUnknownError)
  })

  it('[SES-2] does not change the slot on exit', async () => {
    const { tables, start, exit } = allowing()
    await start('s1')
    await start('s2', { mayRepeat: true })
    for (const id of ['s1', 's2']) {
      expect((await exit(id, START_MS + 1)).value).toMatchObject({ outcome: 'ended' })
    }
    expect(tables.slot('ann')).toEqual(EMPTY_SLOT)
  })
})
