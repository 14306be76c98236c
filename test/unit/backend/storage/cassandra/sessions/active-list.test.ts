import { describe, expect, it } from '@jest/globals'
import { withDeadline } from '#src/base/runtime-port.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memorySessionStore, MemoryTables } from '#support/memory-session-store.ts'
import { createRepository, settingsOf } from './repository-fixture.ts'

const HOUR_MS = 3_600_000
const TTL_MS = 60_000

describe('the hour index', () => {
  const swept = async (hoursAgo: number) => {
    const { tables, runtime, runToCompletion, repository } = createRepository({
      sessionSettings: settingsOf({ ttlMs: TTL_MS }),
    })
    const nowMs = runtime.wallNowMs()
    const hour = Math.floor(nowMs / HOUR_MS) - hoursAgo
    tables.readHours = async () => [{ hour, changedAtMs: 0, sessions: 0, countedAtMs: 0 }]
    const query = { region: 'eu', nowMs, graceMs: 0, limit: 10 }
    const { value } = await runToCompletion((deadline) => repository.expireDue(query, deadline))
    expect(value).toEqual({ expired: 0 })
    return { hour, nowMs, rows: tables.written }
  }

  it('removes an hour that a sweep finds empty, using a timestamp that a later entry can override', async () => {
    const { hour, nowMs, rows } = await swept(5)
    expect(rows.map(({ row }) => row)).toEqual([
      { table: 'active_session_hours', region: 'eu', hour, present: false },
    ])
    expect(rows[0]?.timestampUs).toBeLessThan(nowMs * 1_000)
  })

  it('keeps an hour in which a server may still start sessions', async () => {
    expect((await swept(2)).rows).toEqual([])
  })
})

describe('the count of a region with one abandoned session in each hour of 30 days', () => {
  const HOURS = 720

  async function abandonSessions() {
    const { runtime, advance } = manualRuntime()
    const tables = new MemoryTables()
    const inTime = <T>(work: Parameters<typeof withDeadline<T>>[2]) => withDeadline(runtime, 5_000, work)
    const store = memorySessionStore(runtime, { tables })
    for (let age = 0; age < HOURS; age++) {
      const ids = { sessionId: `session-${age}`, userId: `user-${age}`, region: 'eu' }
      const nowMs = runtime.wallNowMs() - age * HOUR_MS
      await inTime((deadline) => store.start({ ...ids, nowMs, idFrom: 'here', mayRepeat: false }, deadline))
    }
    await advance(60_000)
    /** Counts on a server that has just started. */
    const count = async (region = 'eu') => {
      const observed = new MemoryTables(tables.database)
      const countBucket = observed.countActive.bind(observed)
      let reads = 0
      observed.countActive = (bucket) => {
        reads += 1
        return countBucket(bucket)
      }
      const counter = memorySessionStore(runtime, { tables: observed })
      return { sessions: await inTime((deadline) => counter.countActive(region, deadline)), reads }
    }
    await count()
    return { store, tables, runtime, advance, inTime, count }
  }

  it('reads only the recent hours and one old hour', async () => {
    const { advance, count } = await abandonSessions()
    expect(await count()).toEqual({ sessions: HOURS, reads: 3 * 16 })
    await advance(HOUR_MS)
    expect(await count()).toEqual({ sessions: HOURS, reads: 4 * 16 })
  })

  it('immediately reflects an exit, a relocation and an erasure in old hours', async () => {
    const { store, runtime, advance, inTime, count } = await abandonSessions()
    const nowMs = runtime.wallNowMs()
    await inTime((deadline) => store.exit('session-100', nowMs, deadline))
    await inTime((deadline) => store.relocate('session-200', { to: 'us', nowMs }, deadline))
    await inTime((deadline) => store.eraseUser('user-300', deadline))
    expect([await count(), await count('us')]).toMatchObject([{ sessions: HOURS - 3 }, { sessions: 1 }])
    await advance(60_000)
    await inTime((deadline) => store.relocate('session-200', { to: 'eu', nowMs }, deadline))
    expect([await count(), await count('us')]).toMatchObject([{ sessions: HOURS - 2 }, { sessions: 0 }])
  })

  it('eventually corrects a wrong saved count', async () => {
    const { tables, runtime, advance, count } = await abandonSessions()
    const hour = Math.floor(runtime.wallNowMs() / HOUR_MS) - 3
    const wrong = { table: 'active_session_hours', region: 'eu', hour, sessions: 5 } as const
    await tables.write([wrong], runtime.wallNowMs() * 1_000 + 1)
    expect(await count()).toMatchObject({ sessions: HOURS + 4 })
    await advance(HOUR_MS)
    expect(await count()).toMatchObject({ sessions: HOURS })
  })
})
