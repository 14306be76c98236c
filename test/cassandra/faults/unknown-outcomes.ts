import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { silentLogger } from '../../../src/base/logger-port.ts'
import { seededStream } from '../../../src/base/rng.ts'
import { type Session, SESSION_POLICIES, type SessionPolicy } from '../../../src/backend/sessions/session.ts'
import { connect } from '../../../src/backend/storage/cassandra/connection/connect.ts'
import { DriverTables } from '../../../src/backend/storage/cassandra/sessions/driver-tables.ts'
import { consistencyLevels } from '../../../src/backend/storage/cassandra/connection/levels.ts'
import { SessionRepository } from '../../../src/backend/storage/cassandra/sessions/session-repository.ts'
import { StatementFaults } from '../../support/cassandra/statement-faults.ts'
import { noStoreEvents } from '../../support/no-events.ts'
import { inTime, runtime, testKeyspace, type TestKeyspace } from '../keyspaces.ts'
import { expectConsistentHistory } from './final-state.ts'
import type { Entry } from './history.ts'
import { play } from './players.ts'

const FAULT_RATE = 0.2
const TTL_MS = 15_000
const DEADLINE_MS = 20_000
const CONCURRENCY = 10
const CALLS_PER_PLAYER = 12
/** The short deadlines expire in the middle of a call. */
const DEADLINES_MS = [80, 500, 5_000, 5_000]
const REGIONS = ['eu', 'us']

/**
 * Runs `seeds` users under each policy while a fraction of the statements fail. Returns counters that the tests update.
 */
export function unknownOutcomes(seeds: number) {
  const counts = new Map<string, number>()
  const totals = { entries: 0, failures: 0 }
  let keyspace: TestKeyspace

  beforeAll(async () => {
    keyspace = await testKeyspace()
    await (await keyspace.open()).close()
  })
  afterAll(() => keyspace.drop())

  describe.each(SESSION_POLICIES)('failing statements under the %s policy', (policy: SessionPolicy) => {
    const sessionSettings = { policy, ttlMs: TTL_MS }

    const server = async (faults: StatementFaults, index = 0) => {
      // One server uses each write path.
      const options = {
        ...keyspace.options,
        sessionSettings,
        consistency: index ? 'LOCAL_QUORUM' : 'QUORUM',
      } as const
      const connection = faults.on(await connect(options, runtime, silentLogger))
      const tables = new DriverTables(connection, keyspace.name, consistencyLevels(options))
      return new SessionRepository({
        tables,
        sessionSettings,
        runtime,
        events: noStoreEvents,
        log: silentLogger,
      })
    }

    it(`[CAS-20] every response stays valid, and a retry resolves each unknown outcome (${seeds} seeds)`, async () => {
      const faults = [1, 2].map((index) => new StatementFaults(seededStream(index, 'faults'), FAULT_RATE))
      const stores = await Promise.all(faults.map(server))
      const users = Array.from({ length: seeds }, (_, index) => `${policy}-${index + 1}`)
      const histories = new Map<string, Entry[]>()
      try {
        for (let at = 0; at < users.length; at += CONCURRENCY) {
          await Promise.all(
            users.slice(at, at + CONCURRENCY).map(async (userId) => {
              const random = seededStream(at, userId)
              const startedMs = Math.floor(runtime.wallNowMs())
              const history: Entry[] = []
              histories.set(userId, history)
              const deadlinesMs = DEADLINES_MS
              const game = { stores, runtime, random, userId, regions: REGIONS, startedMs, deadlinesMs }
              await play(game, history, (calls) => calls < CALLS_PER_PLAYER)
            }),
          )
        }
      } finally {
        for (const each of faults) await each.heal()
        await Promise.all(stores.map((store) => store.close()))
      }
      for (const each of faults)
        for (const [name, count] of each.counts) counts.set(name, (counts.get(name) ?? 0) + count)

      const after = await server(new StatementFaults(seededStream(3, 'none'), 0))
      try {
        for (const [userId, history] of histories) {
          totals.entries += history.length
          totals.failures += history.filter(({ result }) => result.kind === 'failed').length
          const sessions = await expectConsistentHistory(after, userId, history, policy !== 'allow')
          await expectDerivedRows(after, userId, sessions)
        }
      } finally {
        await after.close()
      }
    })

    const expectDerivedRows = async (
      store: SessionRepository,
      userId: string,
      sessions: ReadonlyMap<string, Session>,
    ) => {
      const wanted = [...sessions.values()].map(({ sessionId, region, status }) => ({
        sessionId,
        region,
        status,
      }))
      const bySession = (rows: readonly Record<string, unknown>[]) =>
        rows.map((row) => ({ sessionId: row['session_id'], region: row['region'], status: row['status'] }))
      const sorted = (rows: readonly object[]) => rows.map((row) => JSON.stringify(row)).sort()
      const publicRows = await keyspace.cql(`SELECT * FROM KS.sessions WHERE user_id = '${userId}'`)
      expect(sorted(bySession(publicRows))).toEqual(sorted(wanted))
      const production = await Promise.all(
        REGIONS.map((region) =>
          keyspace.cql('SELECT * FROM KS.sessions_by_region_and_user WHERE region = ? AND user_id = ?', [
            region,
            userId,
          ]),
        ),
      )
      expect(sorted(bySession(production.flat()))).toEqual(sorted(wanted))
      const listed = await inTime(DEADLINE_MS, (deadline) =>
        store.listByUser({ userId, nowMs: 0, limit: 200 }, deadline),
      )
      expect(listed.sessions.map(({ sessionId }) => sessionId).sort()).toEqual([...sessions.keys()].sort())
    }
  })

  return { faults: counts, totals }
}
