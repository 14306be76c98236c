import { describe, expect, it } from '@jest/globals'
import { ActiveSessionExistsError } from '#src/backend/sessions/errors.ts'
import { ALL_REPLICAS } from '#support/simulation/fleet/database/sites.ts'
import { derivedTimestampUs } from '#src/backend/storage/cassandra/sessions/derived-rows.ts'
import { SimClock } from '#support/simulation/world/sim-clock.ts'
import { repositoryOnTables } from '#support/simulation/fleet/database/repository-on-tables.ts'

const LOCAL_ID = '11111111-1111-4111-8111-111111111111'
const REMOTE_ID = '22222222-2222-4222-8222-222222222222'
const HOUR_MS = 3_600_000
const onlyAt = (...replicas: number[]) =>
  ALL_REPLICAS.map((replica) => (replicas.includes(replica) ? 0 : Infinity))

describe('regressions found by random seeds', () => {
  it('[CAS-12] the session in a conflict error can be ended even if the server that created it died before responding', async () => {
    const { open } = repositoryOnTables({ policy: 'reject', ttlMs: 0 }, 'QUORUM')
    const [dying, other] = [open('dying'), open('other')]
    dying.crashes.arm('before write lists', 0)
    expect(await dying.start(LOCAL_ID)).toBe('dead')
    const rejection = await other.start(REMOTE_ID)
    expect(rejection).toBeInstanceOf(ActiveSessionExistsError)
    expect(rejection).toMatchObject({ session: { sessionId: LOCAL_ID } })
    expect(await other.exit(LOCAL_ID)).toMatchObject({ outcome: 'ended' })
  })

  it('[SITE-2] a retried start request makes the session readable by ID even if only one replica has its sessions row', async () => {
    const { open, database, scheduler } = repositoryOnTables({ policy: 'resume', ttlMs: 0 }, 'ONE')
    const [other, far] = [open('other'), open('far', 'dc2')]
    // Each read picks a random replica, so some of these starts see the row and skip the repair.
    for (let number = 0; number < 12; number++) {
      const userId = `user-${number}`
      const sessionId = LOCAL_ID.replace('1111', String(1_000 + number))
      const dying = open(`dying-${number}`)
      dying.crashes.arm('before write sessions', 0)
      expect(await dying.start(sessionId, { userId })).toBe('dead')
      const row = database.user(userId).row(sessionId, ALL_REPLICAS, scheduler.nowMs)
      if (!row) throw new Error('the start was not decided')
      const { session } = row
      database.write({ table: 'sessions', session }, derivedTimestampUs(session), onlyAt(0), scheduler.nowMs)
      expect(await other.start(sessionId, { userId })).toMatchObject({ outcome: 'repeated' })
      expect(await far.find(sessionId)).toEqual(session)
    }
  })

  it('[CAS-12] a row with a lower version is replaced even if its timestamp is later', async () => {
    const { open, database, scheduler } = repositoryOnTables({ policy: 'allow', ttlMs: 0 }, 'QUORUM')
    const server = open('server')
    expect(await server.start(LOCAL_ID)).toMatchObject({ outcome: 'created' })
    expect(await server.exit(LOCAL_ID)).toMatchObject({ outcome: 'ended' })
    const row = database.user('user').row(LOCAL_ID, ALL_REPLICAS, scheduler.nowMs)
    if (!row) throw new Error('the start was not decided')
    const { startedAtMs } = row.session
    const rival = { ...row.session, region: 'us', startedAtMs: startedAtMs + 1_000, version: 1 }
    const active = { ...rival, status: 'active' as const }
    const nowMs = scheduler.nowMs
    const everywhere = ALL_REPLICAS.map(() => nowMs)
    database.write({ table: 'sessions', session: active }, derivedTimestampUs(active), everywhere, nowMs)
    await server.find(LOCAL_ID)
    const view = { replicas: ALL_REPLICAS, nowMs: scheduler.nowMs }
    expect(database.publicRow(LOCAL_ID, view)).toMatchObject({ region: 'eu', status: 'exited', startedAtMs })
  })

  it('[DEL-2] a session created during an erasure never survives without its owner row', async () => {
    const { open, database, scheduler } = repositoryOnTables({ policy: 'resume', ttlMs: 0 }, 'LOCAL_QUORUM')
    const server = open('server')
    // The start writes its owner row before the erasure, and everything else after it.
    const command = server.command(LOCAL_ID)
    const owner = { table: 'session_owners', sessionId: LOCAL_ID, userId: 'user' } as const
    await server.play(server.tables.write([owner], command.nowMs * 1_000))
    await server.erase()
    await server.start(LOCAL_ID, command)
    expect(database.owner(LOCAL_ID, { replicas: ALL_REPLICAS, nowMs: scheduler.nowMs })).toBeUndefined()
    expect(await server.find(LOCAL_ID)).toBeUndefined()
    expect(await server.start(REMOTE_ID)).toMatchObject({ outcome: 'created' })
  })

  it.each([
    ['the erasing server jumps ahead', 3 * HOUR_MS, 0],
    ['the starting server is an hour behind', 0, HOUR_MS],
  ])(
    '[DEL-9] a range tombstone does not hide a concurrently created session if the clock of %s',
    async (_, jumpMs, behindMs) => {
      const { open, database, scheduler } = repositoryOnTables({ policy: 'allow', ttlMs: 0 }, 'QUORUM')
      const clock = new SimClock(scheduler)
      const [erasing, starting] = [open('erasing', 'dc1', clock), open('starting')]
      const nowMs = starting.runtime.wallNowMs() - behindMs
      await scheduler.runUntil(1_000)
      await erasing.start(LOCAL_ID)
      clock.jump(jumpMs)
      await erasing.erase()
      await starting.start(REMOTE_ID, { nowMs })
      const view = { replicas: ALL_REPLICAS, nowMs: scheduler.nowMs }
      expect(database.userPage('user', 10, undefined, view)).toMatchObject([{ sessionId: REMOTE_ID }])
    },
  )
})
