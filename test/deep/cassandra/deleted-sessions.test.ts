import { describe, expect, it } from '@jest/globals'
import { mapConcurrently } from '#src/backend/storage/cassandra/connection/call.ts'
import { times } from '#support/contract/rules/parallel.ts'
import { delayStatements, type Intercept, newStart, useInterceptedServers } from './intercepted-servers.ts'
import { runtime } from '#support/cassandra/keyspaces.ts'
import { writeDuplicateStart } from './stray-rows.ts'
import { eventually } from '#support/eventually.ts'

const DAY_MS = 86_400_000
const DERIVED_WRITES = /^(INSERT INTO|DELETE FROM|UPDATE) \w+\.(sessions|active_sessions|session_relocations)/

const { keyspace, open, findTraces } = useInterceptedServers()

/** Returns an interceptor that records each statement that matches, and a function that sends them again. */
function recordStatements(pattern: RegExp) {
  const recorded: (() => Promise<unknown>)[] = []
  const intercept: Intercept = (query, send) => {
    if (pattern.test(query)) recorded.push(send)
    return send()
  }
  const replay = async () => {
    for (const send of recorded) await send()
  }
  return { intercept, replay }
}

/** Delivers a second copy of a start's conditional batch after an erasure, which recreates the session's row. */
async function eraseAndReplayStart() {
  const { intercept, replay } = recordStatements(/^INSERT .* IF NOT EXISTS/)
  const start = newStart()
  await open({ intercept }).start(start)
  await open().eraseUser(start.userId)
  await replay()
  expect(await findTraces(start.userId)).toEqual(['user_sessions'])
  return start
}

describe('an erasure', () => {
  it('[DEL-4] removes the rows of a duplicate start request whose list entry was already repaired', async () => {
    const server = open()
    const { session } = await server.start(newStart())
    await writeDuplicateStart(keyspace(), session, 'us')
    await server.userSessions(session.userId)
    await server.store.close()
    await open().eraseUser(session.userId)
    expect(await findTraces(session.userId)).toEqual([])
  })

  it('[DEL-4] discards a keep-alive that is in flight', async () => {
    const { intercept, reached, release } = delayStatements(/^INSERT INTO \w+\.session_keep_alives/)
    const { userId, sessionId } = (await open().start(newStart())).session
    const keepAlive = open({ intercept }).keepAlive(sessionId, Date.now())
    await reached
    await open().eraseUser(userId)
    release()
    await keepAlive
    expect(await findTraces(sessionId)).toEqual([])
  })

  it('[DEL-4] does not discard the keep-alives of a later session with the same ID, even after a clock jump', async () => {
    const server = open()
    const start = newStart()
    const { userId, sessionId } = (await server.start(start)).session
    // The jump exceeds the time by which a socket dates its keep-alives ahead.
    const aheadMs = Date.now() + 300_000
    await server.keepAlive(sessionId, aheadMs)
    await server.eraseUser(userId)
    await server.start({ ...start, nowMs: Date.now() + 1 })
    await server.keepAlive(sessionId, aheadMs - 1)
    expect(await findTraces(sessionId)).toContain('session_keep_alives')
  })

  it('[DEL-2] deletes the rows of a relocation that happens during the erasure', async () => {
    const { intercept, reached, release } = delayStatements(/^INSERT INTO \w+\.deleted_sessions/)
    const { userId, sessionId } = (await open().start(newStart())).session
    const erasure = open({ intercept }).eraseUser(userId)
    await reached
    for (const region of ['us', 'asia']) await open().relocate(sessionId, region)
    release()
    expect(await erasure).toMatchObject([{ region: 'asia' }])
    expect(await findTraces(userId, sessionId)).toEqual([])
  })

  it('[DEL-5] hides the rows of a concurrent change, even if the server crashes before it detects the change', async () => {
    const { intercept, reached, release } = delayStatements(/^INSERT INTO \w+\.deleted_sessions/)
    const lastStep = delayStatements(/^DELETE FROM \w+\.user_sessions/)
    const { userId, sessionId, startedAtMs } = (await open().start(newStart())).session
    const eraser = open({
      intercept: (query, send, options) =>
        intercept(query, () => lastStep.intercept(query, send, options), options),
    })
    const erasure = eraser.eraseUser(userId)
    await reached
    await open().exit(sessionId, startedAtMs)
    release()
    await lastStep.reached
    const traces = await findTraces(userId)
    lastStep.release()
    await erasure
    expect(traces).toEqual(['user_sessions'])
  })
})

describe('an erased session', () => {
  it('[DEL-5] is not restored by delayed copies of its unconditional writes', async () => {
    const { intercept, replay } = recordStatements(/^INSERT (?!.*(IF NOT EXISTS|active_session_hours))/)
    const server = open({ policy: 'allow', consistency: 'LOCAL_QUORUM', intercept })
    const { userId, sessionId, startedAtMs } = (await server.start(newStart())).session
    await server.keepAlive(sessionId, startedAtMs + 1)
    await server.relocate(sessionId, 'us')
    await server.exit(sessionId, startedAtMs + 2)
    await open().eraseUser(userId)
    await replay()
    expect(await findTraces(userId, sessionId)).toEqual([])
  })

  it('[DEL-5] is not restored by a repair that began before the erasure', async () => {
    const { userId, sessionId } = (await open().start(newStart())).session
    await keyspace().cql("UPDATE KS.sessions SET region = 'wrong', version = 1 WHERE session_id = ?", [
      sessionId,
    ])
    const { intercept, reached, release } = delayStatements(DERIVED_WRITES)
    const repairer = open({ intercept })
    await repairer.find(sessionId)
    await reached
    await open().eraseUser(userId)
    release()
    await repairer.store.close()
    expect(await findTraces(userId, sessionId)).toEqual([])
  })

  it('[DEL-5] is not restored by the late row of a duplicate start request, which the next lookup deletes', async () => {
    const { userId, sessionId, startedAtMs } = (await open().start(newStart())).session
    await open().eraseUser(userId)
    await keyspace().cql(
      'INSERT INTO KS.sessions (session_id, user_id, region, started_at, status, epoch, version) ' +
        "VALUES (?, ?, 'us', ?, 'active', 0, 1) USING TIMESTAMP ?",
      [sessionId, userId, new Date(startedAtMs + 50), (startedAtMs + 50) * 1_000 + 1],
    )
    expect(await findTraces(sessionId)).toEqual(['sessions'])
    expect(await open().find(sessionId)).toBeUndefined()
    expect(await findTraces(userId, sessionId)).toEqual([])
  })

  it('[DEL-5] does not hide a new session with the same ID while the erasure is still in flight', async () => {
    const { intercept, reached, release } = delayStatements(DERIVED_WRITES)
    const server = open({ intercept })
    const start = newStart({ mayRepeat: true })
    const erasedStart = server.start(start)
    await reached
    await open().eraseUser(start.userId)
    const restart = server.start({ ...start, nowMs: start.nowMs + 1 })
    await eventually('the new row exists', async () => (await findTraces(start.userId))[0])
    release()
    const [, { session }] = await Promise.all([erasedStart, restart])
    expect(await server.find(start.sessionId)).toEqual(session)
  })

  it('[DEL-5] is not restored by a start request that is retried after a lost response', async () => {
    const start = newStart()
    let isFirstAttempt = true
    const intercept: Intercept = async (query, send) => {
      const result = await send()
      if (!query.endsWith('IF NOT EXISTS') || !isFirstAttempt) return result
      isFirstAttempt = false
      await open().eraseUser(start.userId)
      throw new Error('the response was lost')
    }
    await open({ intercept }).start(start)
    expect(await findTraces(start.userId)).toEqual([])
  })

  it('[DEL-5] is not resumed if a delayed start request recreates it', async () => {
    const { userId, sessionId } = await eraseAndReplayStart()
    expect(await open().find(sessionId)).toBeUndefined()
    expect(await open().start(newStart({ userId }))).toMatchObject({ outcome: 'created' })
    expect(await findTraces(sessionId)).toEqual([])
  })

  it('[DEL-5] is deleted by the repair sweep if a delayed start request recreates it', async () => {
    const { userId } = await eraseAndReplayStart()
    const sweeper = open({ sweep: { pageSize: 100, concurrency: 8, pauseMs: 1, passIntervalMs: 10 } })
    await eventually('the row is deleted', async () => (await findTraces(userId)).length === 0 || undefined)
    await sweeper.store.close()
  })
})

describe('retention', () => {
  it("[DEL-6] leaves no trace of a user's last session", async () => {
    const server = open({ consistency: 'LOCAL_QUORUM' })
    const nowMs = Date.now() - 10 * DAY_MS
    const { userId, sessionId } = (await server.start(newStart({ nowMs }))).session
    await server.keepAlive(sessionId, nowMs + 1)
    await server.relocate(sessionId, 'us', { nowMs })
    await server.exit(sessionId, nowMs + 2)
    await server.deleteEnded(nowMs + 3)
    expect(await findTraces(userId, sessionId)).toEqual([])
  })

  it("[DEL-9] keeps the tombstones in a user's list below Cassandra's warning threshold", async () => {
    const warnings: string[] = []
    const reader = open({
      async intercept(_query, send) {
        const result = await send()
        warnings.push(...(result.info.warnings ?? []))
        return result
      },
    })
    const server = open({ policy: 'allow' })
    const userId = runtime.newId()
    const cutoffMs = Date.now() - 20 * DAY_MS
    const startTimes = times(1_100, (index) => cutoffMs - 1_000 * (index + 1))
    await mapConcurrently(startTimes, 100, async (nowMs) => {
      const { sessionId } = (await server.start(newStart({ userId, nowMs, region: 'old' }))).session
      // This is much faster than 1,100 conditional writes to one partition.
      await keyspace().cql(
        "UPDATE KS.user_sessions SET status = 'exited', exited_at = ? WHERE user_id = ? AND session_id = ?",
        [new Date(nowMs), userId, sessionId],
      )
    })
    const { session } = await server.start(newStart({ userId }))
    expect(await server.deleteEnded(cutoffMs)).toBe(startTimes.length)
    expect(await reader.userSessions(userId)).toEqual([session])
    expect(warnings).toEqual([])
  })

  it("[DEL-9] does not block new sessions or an erasure when a user's tombstones exceed Cassandra's limit", async () => {
    const userId = runtime.newId()
    // These IDs sort before every real session ID, so a scan meets all of their tombstones first.
    for (let batch = 0; batch < 101; batch++) {
      const ids = times(1_000, (index) => `0000${(batch * 1_000 + index).toString(16).padStart(5, '0')}`)
      await keyspace().cql('DELETE FROM KS.user_sessions WHERE user_id = ? AND session_id IN ?', [
        userId,
        ids,
      ])
    }
    const first = await open().start(newStart({ userId }))
    expect(await open().start(newStart({ userId }))).toEqual({ outcome: 'resumed', session: first.session })
    expect(await open().eraseUser(userId)).toEqual([first.session])
    expect((await open().start(newStart({ userId }))).outcome).toBe('created')
    // Delete the partition, because its tombstones would stop other tests from scanning the table.
    await keyspace().cql('DELETE FROM KS.user_sessions WHERE user_id = ?', [userId])
  })
})
