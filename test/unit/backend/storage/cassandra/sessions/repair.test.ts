import { describe, expect, it } from '@jest/globals'
import { bucketFor } from '#src/backend/storage/cassandra/sessions/active-list.ts'
import { START_MS, createRepository, settingsOf } from './repository-fixture.ts'

const SWEEP = { pageSize: 10, concurrency: 2, pauseMs: 100, passIntervalMs: 1_000 }
const TWO_PASSES_MS = 5_000

describe('the repair sweep', () => {
  it('[CAS-12] restores missing rows in the background after a server crash', async () => {
    const { tables, start, repository, advance } = createRepository({ sweep: SWEEP })
    await tables.losing('sessions', () => start('s1'))
    repository.run()
    await advance(TWO_PASSES_MS)
    expect(tables.publicRow('s1')).toMatchObject({ status: 'active', version: 1 })
    await repository.close()
  })

  it('[CAS-12] ends expired sessions', async () => {
    const { tables, start, repository, advance, events } = createRepository({
      sweep: SWEEP,
      sessionSettings: settingsOf({ ttlMs: 60_000 }),
    })
    await start('s1')
    repository.run()
    await advance(TWO_PASSES_MS)
    expect(tables.row('ann', 's1')?.session).toMatchObject({
      status: 'expired',
      exitedAtMs: START_MS + 60_000,
    })
    expect(tables.publicRow('s1')).toMatchObject({ status: 'expired' })
    expect(events.expired).toBe(1)
    await repository.close()
  })

  it('[CAS-12] continues after an unreadable page, and stops when the store closes', async () => {
    const { tables, start, repository, advance } = createRepository({
      sweep: { ...SWEEP, passIntervalMs: 100_000 },
    })
    await tables.losing('sessions', () => start('s1'))
    const readAuthorityPage = tables.readAuthorityPage.bind(tables)
    let failures = 3
    tables.readAuthorityPage = async (...args) => {
      if (failures-- > 0) throw new Error('cut off')
      return readAuthorityPage(...args)
    }
    repository.run()
    // The sweep starts within one idle interval, and retries a failed page after a pause.
    await advance(100_000 + TWO_PASSES_MS)
    expect(tables.publicRow('s1')).toBeDefined()
    await repository.close()
    tables.statements.length = 0
    await advance(TWO_PASSES_MS)
    expect(tables.statements).toEqual([])
  })
})

describe('after two servers run the same start request', () => {
  const sessionSettings = settingsOf({ policy: 'allow' })
  const late = { region: 'us', nowMs: START_MS + 50 }

  /** The second attempt commits first. The first attempt's unconditional writes then arrive with a later timestamp. */
  const afterDuplicateStart = async () => {
    const server = createRepository({ sessionSettings })
    await server.start('s1', { mayRepeat: true })
    await server.start('s1', late)
    server.tables.statements.length = 0
    return server
  }
  const authoritative = { sessionId: 's1', region: 'eu', startedAtMs: START_MS, status: 'active' }

  it("[CAS-12] the conditional write wins, and the next read repairs the session's row", async () => {
    const { tables, find } = await afterDuplicateStart()
    expect(tables.publicRow('s1')).toMatchObject({ region: 'us' })
    expect((await find('s1', START_MS + 99)).value).toMatchObject(authoritative)
    expect(tables.publicRow('s1')).toMatchObject(authoritative)
    const deleted = tables.written.filter(({ row }) => 'deleted' in row).map(({ row }) => row.table)
    expect(deleted.sort()).toEqual(['active_sessions', 'sessions_by_region_and_user', 'sessions_by_user'])
  })

  it("[CAS-12] a query skips and removes the incorrect entry in the user's list", async () => {
    const { tables, listByUser } = await afterDuplicateStart()
    expect((await listByUser(START_MS + 99)).value?.sessions).toMatchObject([authoritative])
    const deleted = { sessionId: 's1', startedAtMs: late.nowMs }
    expect(tables.written.map(({ row }) => row)).toContainEqual({
      table: 'sessions_by_user',
      userId: 'ann',
      deleted,
    })
  })

  it('[CAS-12] a query skips and removes the incorrect entry in the active list', async () => {
    const { tables, runToCompletion, repository } = await afterDuplicateStart()
    const { value } = await runToCompletion((deadline) =>
      repository.listActive({ region: 'us', nowMs: START_MS + 99, limit: 10 }, deadline),
    )
    expect(value?.sessions).toEqual([])
    const bucket = bucketFor({ sessionId: 's1', region: 'us', startedAtMs: late.nowMs })
    expect(tables.written.map(({ row }) => row)).toContainEqual({
      table: 'active_sessions',
      bucket,
      deleted: { sessionId: 's1', startedAtMs: late.nowMs },
    })
  })
})
