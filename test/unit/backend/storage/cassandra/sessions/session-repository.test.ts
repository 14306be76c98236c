import { beforeEach, describe, expect, it } from '@jest/globals'
import { LimitError } from '#src/backend/admission/admission.ts'
import { assert } from '#src/base/errors.ts'
import { OutcomeUnknownError, StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { MAX_QUEUED_CALLS_PER_USER } from '#src/backend/admission/user-queue.ts'
import { createRepository, DEADLINE_MS } from './repository-fixture.ts'

const LONG_MS = 120_000

describe('session repository', () => {
  let { tables, repository, runtime, advance, command, runToCompletion, start, exit, find, elsewhere } =
    createRepository()

  beforeEach(() => {
    ;({ tables, repository, runtime, advance, command, runToCompletion, start, exit, find, elsewhere } =
      createRepository())
  })

  const decisions = () => tables.statements.filter((statement) => statement === 'decide').length

  describe('a start request whose outcome is unknown', () => {
    it('succeeds if its session is found', async () => {
      tables.faults.push('applied-but-unknown')
      const { value } = await start('s1')
      expect(value).toMatchObject({ outcome: 'created', session: { sessionId: 's1', version: 1 } })
      expect(decisions()).toBe(1)
      expect(tables.publicRow('s1')).toMatchObject({ status: 'active' })
    })

    it('succeeds if the driver sent it twice and the second copy conflicted with the first', async () => {
      tables.faults.push('applied-twice')
      expect((await start('s1')).value).toMatchObject({ outcome: 'created' })
    })

    it('is retried if no session is found', async () => {
      tables.faults.push('lost', 'lost')
      expect((await start('s1')).value).toMatchObject({ outcome: 'created' })
      expect(decisions()).toBe(3)
    })

    it('resumes the other session if another request has claimed the slot', async () => {
      tables.faults.push('lost')
      tables.beforeDecision = () => elsewhere.start('s2')
      expect((await start('s1')).value).toMatchObject({ outcome: 'resumed', session: { sessionId: 's2' } })
      expect(tables.row('ann', 's1')).toBeUndefined()
    })

    it('[CAS-21] is reported as unknown after the deadline, and found by a retry', async () => {
      tables.faults.push(...Array.from({ length: 500 }, () => 'lost' as const))
      const { error } = await start('s1')
      expect(error).toBeInstanceOf(OutcomeUnknownError)
      tables.faults.length = 0
      expect((await start('s1')).value).toMatchObject({ outcome: 'created' })
    })

    it('has no effect if it arrives after another session has started and ended', async () => {
      tables.faults.push('late')
      tables.beforeDecision = () => elsewhere.start('s2')
      expect((await start('s1')).value).toMatchObject({ outcome: 'resumed' })
      await elsewhere.exit('s2')
      expect(await tables.deliver()).toMatchObject([{ kind: 'rejected' }])
    })
  })

  it('[CAS-21] reports a definite failure for a start request that could not be sent', async () => {
    tables.faults.push(...Array.from({ length: 500 }, () => 'not-sent' as const))
    const { error } = await start('s1')
    expect(error).toBeInstanceOf(StoreUnavailableError)
  })

  it('[SITE-2] never returns the result of a stale read', async () => {
    await start('s1')
    tables.staleSlot = { activeSessionId: undefined, lastSessionId: undefined }
    expect((await start('s2')).value).toMatchObject({ outcome: 'resumed', session: { sessionId: 's1' } })
    tables.staleSlot = { activeSessionId: 's1', lastSessionId: 's1' }
    await exit('s1', 2_000)
    expect((await start('s2')).value).toMatchObject({ outcome: 'created', session: { sessionId: 's2' } })
    tables.staleSlot = { activeSessionId: undefined, lastSessionId: undefined }
    expect((await start('s1')).value).toMatchObject({ outcome: 'repeated', session: { status: 'exited' } })
  })

  it('[SITE-2] never returns a session row that another server has replaced', async () => {
    await start('s1')
    const known = tables.row('ann', 's1')
    assert(known, 'the start is written')
    tables.staleRow = { ...known, session: { ...known.session, region: 'us', startedAtMs: 900 } }
    const found = await find('s1', 1_000)
    expect(found.value).toEqual(known.session)
  })

  it('[SITE-2] treats a slot that points to an ended session as free', async () => {
    await start('s1')
    const active = tables.row('ann', 's1')
    assert(active, 'the start is written')
    const session = { ...active.session, status: 'exited', exitedAtMs: 2_000, version: 2 } as const
    await tables.decide({ to: { session }, ifVersion: 1, slot: { kind: 'keep' } })
    expect(tables.slot('ann').activeSessionId).toBe('s1')
    expect((await start('s2')).value).toMatchObject({ outcome: 'created' })
  })

  describe('an exit request whose outcome is unknown', () => {
    it('succeeds if its write is found', async () => {
      await start('s1')
      tables.faults.push('applied-but-unknown')
      const { value } = await exit('s1', 2_000)
      expect(value).toMatchObject({ outcome: 'ended', session: { exitedAtMs: 2_000, version: 2 } })
      expect((await exit('s1', 9_000)).value).toMatchObject({
        outcome: 'repeated',
        session: { exitedAtMs: 2_000 },
      })
    })

    it('is retried if the session is still active', async () => {
      await start('s1')
      tables.faults.push('lost')
      expect((await exit('s1', 2_000)).value).toMatchObject({ outcome: 'ended' })
      expect(tables.slot('ann')).toEqual({ activeSessionId: undefined, lastSessionId: 's1' })
    })
  })

  describe('derived rows', () => {
    it('[CAS-12] are written before the response, with the sessions table last', async () => {
      await start('s1')
      const writes = tables.statements.filter((statement) => statement.startsWith('write '))
      expect(writes.at(-1)).toBe('write sessions')
      expect(new Set(writes)).toEqual(
        new Set([
          'write sessions_by_user',
          'write sessions_by_region_and_user',
          'write active_session_hours',
          'write active_sessions',
          'write sessions',
        ]),
      )
    })

    it('[CAS-12] are written even if the caller has disconnected', async () => {
      tables.failWrites = 4
      const deadline = runtime.deadline(LONG_MS)
      tables.beforeDecision = () => deadline.cancel('the caller is gone')
      const result = repository.start(command('s1'), deadline)
      await expect(result).rejects.toBeInstanceOf(OutcomeUnknownError)
      await advance(LONG_MS)
      expect(tables.publicRow('s1')).toMatchObject({ status: 'active', version: 1 })
    })

    it('[CAS-12] finish writing before the store closes', async () => {
      tables.failWrites = 4
      const starting = repository.start(command('s1'), runtime.deadline(LONG_MS))
      const closing = repository.close()
      await advance(LONG_MS)
      await closing
      expect(await starting).toMatchObject({ outcome: 'created' })
      expect(tables.publicRow('s1')).toBeDefined()
    })

    it('[CAS-12] are rewritten when a resume finds them missing', async () => {
      await tables.losing('sessions', () => start('s1'))
      expect((await start('s2')).value).toMatchObject({ outcome: 'resumed' })
      expect(tables.publicRow('s1')).toMatchObject({ version: 1 })
    })

    it('[CAS-12] are never overwritten by an older version', async () => {
      await start('s1')
      const first = tables.written.find(({ row }) => row.table === 'sessions')
      await exit('s1', 2_000)
      if (!first) throw new Error('the start wrote the row')
      await tables.write([first.row], first.timestampUs)
      expect(tables.publicRow('s1')).toMatchObject({ status: 'exited' })
    })
  })

  it('[SITE-2] retries a lookup at QUORUM if it finds nothing', async () => {
    await find('s9', 1_000)
    expect(tables.statements).toEqual(['public plain', 'public quorum', 'owner'])
  })

  it('[SES-31] confirms with a fresh read that a relocation is a no-op', async () => {
    await start('s1')
    const relocate = (to: string) =>
      runToCompletion((deadline) => repository.relocate('s1', { to, nowMs: 2_000 }, deadline))
    tables.statements.length = 0
    expect((await relocate('us')).value).toMatchObject({ hasRelocated: true })
    expect(tables.statements.filter((statement) => statement.endsWith('serial'))).toEqual([])
    expect((await relocate('us')).value).toMatchObject({ hasRelocated: false, session: { region: 'us' } })
    expect(tables.statements.filter((statement) => statement.endsWith('serial'))).toHaveLength(1)
  })

  it('queues the calls for one user, up to a limit', async () => {
    const deadline = runtime.deadline(DEADLINE_MS)
    const calls = Array.from({ length: MAX_QUEUED_CALLS_PER_USER + 1 }, (_, index) =>
      repository.start(command(`s${index}`), deadline).catch((error: unknown) => error),
    )
    await advance(DEADLINE_MS + 1)
    const results = await Promise.all(calls)
    expect(results.filter((result) => result instanceof LimitError)).toMatchObject([
      { code: 'overloaded', limit: 'user_queue' },
    ])
  })
})
