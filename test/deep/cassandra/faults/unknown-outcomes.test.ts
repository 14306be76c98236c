import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { seededStream } from '#src/base/rng.ts'
import type { ListPosition } from '#src/backend/sessions/ports.ts'
import { type Session, SESSION_POLICIES, type SessionPolicy } from '#src/backend/sessions/session.ts'
import { connect } from '#src/backend/storage/cassandra/connection/connect.ts'
import { DriverTables } from '#src/backend/storage/cassandra/sessions/driver-tables.ts'
import { consistencyLevels } from '#src/backend/storage/cassandra/connection/levels.ts'
import { SessionRepository } from '#src/backend/storage/cassandra/sessions/session-repository.ts'
import { FAULT_NAMES, StatementFaults } from './statement-faults.ts'
import { noStoreEvents } from '#support/no-events.ts'
import {
  inTime,
  runtime,
  emptyKeyspace,
  type TestKeyspace,
  TIMEOUT_MS,
} from '#support/cassandra/keyspaces.ts'
import { expectConsistentHistory } from '#support/cassandra/history/final-state.ts'
import type { Entry } from '#support/cassandra/history/history.ts'
import { play } from '#support/cassandra/history/players.ts'

const USERS = 10
const FAULT_RATE = 0.2
const TTL_MS = 15_000
const CALLS_PER_PLAYER = 12
/** A quarter of the calls get a deadline that can expire in the middle of the call. */
const DEADLINES_MS = [20, 200, ...Array<number>(6).fill(TIMEOUT_MS)]
const REGIONS = ['eu', 'us']

let keyspace: TestKeyspace

beforeAll(async () => {
  keyspace = await emptyKeyspace()
})
afterAll(() => keyspace.drop())

it('when statements fail, every response stays valid under every policy, and a retry resolves each unknown outcome', async () => {
  const faults = new StatementFaults(seededStream(1, 'faults'), FAULT_RATE)
  const entries: Entry[] = []
  for (const policy of SESSION_POLICIES) entries.push(...(await playAndVerify(policy, faults)))

  expect(faults.injected).toEqual(new Set(FAULT_NAMES))
  const failures = entries.filter(({ result }) => result.kind === 'failed')
  expect(failures.length).toBeGreaterThan(0)
  expect(failures.length).toBeLessThan(entries.length / 2)
})

async function openStore(policy: SessionPolicy, faults: StatementFaults, index = 0) {
  const sessionSettings = { policy, ttlMs: TTL_MS }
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

async function playAndVerify(policy: SessionPolicy, faults: StatementFaults): Promise<Entry[]> {
  faults.isOn = true
  const stores = await Promise.all([0, 1].map((index) => openStore(policy, faults, index)))
  const users = Array.from({ length: USERS }, (_, index) => `${policy}-${index + 1}`)
  const histories = new Map<string, Entry[]>()
  try {
    await Promise.all(
      users.map(async (userId) => {
        const random = seededStream(0, userId)
        const startedMs = Math.floor(runtime.wallNowMs())
        const history: Entry[] = []
        histories.set(userId, history)
        const deadlinesMs = DEADLINES_MS
        const game = { stores, runtime, random, userId, regions: REGIONS, startedMs, deadlinesMs }
        await play(game, history, (calls) => calls < CALLS_PER_PLAYER)
      }),
    )
  } finally {
    await faults.heal()
    await Promise.all(stores.map((store) => store.close()))
  }

  const sessionsByUser = new Map<string, ReadonlyMap<string, Session>>()
  await withHealthyStore(policy, async (store) => {
    for (const [userId, history] of histories)
      sessionsByUser.set(userId, await expectConsistentHistory(store, userId, history, policy !== 'allow'))
    for (const region of REGIONS) await readActiveList(store, region)
  })
  await withHealthyStore(policy, async (store) => {
    for (const [userId, sessions] of sessionsByUser) await expectDerivedRows(store, userId, sessions)
  })

  return [...histories.values()].flat()
}

/** Closing the store waits for the repairs that its reads have started. */
async function withHealthyStore(policy: SessionPolicy, use: (store: SessionRepository) => Promise<void>) {
  const store = await openStore(policy, new StatementFaults(seededStream(3, 'none'), 0))
  try {
    await use(store)
  } finally {
    await store.close()
  }
}

/**
 * Reads the whole list, as a server's expiry sweep does.
 * A start that races its own retry leaves rows in the region that lost, and this read removes them.
 */
async function readActiveList(store: SessionRepository, region: string): Promise<void> {
  let after: ListPosition | undefined
  do {
    const query = { region, nowMs: 0, limit: 100, ...(after && { after }) }
    after = (await inTime(TIMEOUT_MS, (deadline) => store.listActive(query, deadline))).next
  } while (after)
}

async function expectDerivedRows(
  store: SessionRepository,
  userId: string,
  sessions: ReadonlyMap<string, Session>,
): Promise<void> {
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
  const listed = await inTime(TIMEOUT_MS, (deadline) =>
    store.listByUser({ userId, nowMs: 0, limit: 200 }, deadline),
  )
  expect(listed.sessions.map(({ sessionId }) => sessionId).sort()).toEqual([...sessions.keys()].sort())
}
