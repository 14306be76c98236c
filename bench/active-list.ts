// `npm run bench -- active-list [<pairs> <pairs per second>]` measures how fast Cassandra lists and counts a region's
// active sessions after many sessions have ended. It writes the list's rows directly, because one node can run fewer
// than a thousand complete starts per second.
import { silentLogger } from '../src/base/logger-port.ts'
import { systemRuntime } from '../src/platform/system-runtime.ts'
import type { ActiveSession, EndedSession } from '../src/backend/sessions/session.ts'
import { ActiveList } from '../src/backend/storage/cassandra/sessions/active-list.ts'
import { connect } from '../src/backend/storage/cassandra/connection/connect.ts'
import { derivedTimestampUs } from '../src/backend/storage/cassandra/sessions/derived-rows.ts'
import { DriverTables } from '../src/backend/storage/cassandra/sessions/driver-tables.ts'
import { consistencyLevels } from '../src/backend/storage/cassandra/connection/levels.ts'
import { startCassandra } from '../test/support/cassandra/start.ts'

const REGION = 'bench'
const LASTING_SESSIONS = 150
const PAGE_SIZE = 100
const TICK_MS = 20
/** Stays below the driver's limit on concurrent requests. */
const MAX_IN_FLIGHT = 1_000
const ROUNDS = 5
const TIMEOUT_MS = 60_000
const READ_DELAYS_SECONDS = [0, 5, 10, 20]

const pairs = Number(process.argv[2] ?? 200_000)
const pairsPerSecond = Number(process.argv[3] ?? 1_000)

const outcome = await startCassandra({})
if (!outcome.ok) throw new Error(outcome.failures.map(({ reason }) => reason).join('; '))
const { cluster } = outcome
process.env['CASSANDRA_TEST_HOSTS'] = cluster.hosts.join(',')
const { testKeyspace } = await import('../test/support/cassandra/keyspaces.ts')
const runtime = systemRuntime()
const keyspace = await testKeyspace()
const store = await keyspace.open()
const connection = await connect(keyspace.options, runtime, silentLogger)
const tables = new DriverTables(connection, keyspace.name, consistencyLevels(keyspace.options))
const list = new ActiveList(tables, runtime, silentLogger)

async function startLastingSession(index: number): Promise<void> {
  const deadline = runtime.deadline(TIMEOUT_MS)
  const nowMs = runtime.wallNowMs()
  const sessionId = runtime.newId()
  await store.start(
    { userId: `stays-${index}`, sessionId, region: REGION, nowMs, idFrom: 'here', mayRepeat: false },
    deadline,
  )
  deadline.dispose()
}

async function startAndExit(index: number): Promise<void> {
  const fields = { sessionId: runtime.newId(), userId: `goes-${index}`, region: REGION, epoch: 0 }
  const startedAtMs = runtime.wallNowMs()
  const session: ActiveSession = { ...fields, startedAtMs, status: 'active', version: 1 }
  await tables.write([await list.buildWrite(session)], derivedTimestampUs(session))
  const ended: EndedSession = {
    ...fields,
    startedAtMs,
    status: 'exited',
    exitedAtMs: startedAtMs,
    version: 2,
  }
  await tables.write([await list.buildWrite(ended)], derivedTimestampUs(ended))
}

async function churn(): Promise<number> {
  const startMs = performance.now()
  const inFlight = new Set<Promise<void>>()
  let started = 0
  while (started < pairs) {
    const due = Math.min(pairs, Math.ceil(((performance.now() - startMs) / 1000) * pairsPerSecond))
    for (; started < due && inFlight.size < MAX_IN_FLIGHT; started++) {
      const pair = startAndExit(started).finally(() => inFlight.delete(pair))
      inFlight.add(pair)
    }
    await runtime.sleep(TICK_MS)
  }
  await Promise.all(inFlight)
  return (performance.now() - startMs) / 1000
}

async function medianMs(work: () => Promise<unknown>): Promise<number> {
  const times: number[] = []
  for (let round = 0; round < ROUNDS; round++) {
    const startMs = performance.now()
    await work()
    times.push(performance.now() - startMs)
  }
  return times.toSorted((a, b) => a - b)[Math.floor(ROUNDS / 2)] ?? Number.NaN
}

async function measureReads(afterSeconds: number): Promise<string> {
  const deadline = runtime.deadline(TIMEOUT_MS)
  const listMs = await medianMs(() =>
    store.listActive({ region: REGION, limit: PAGE_SIZE, nowMs: runtime.wallNowMs() }, deadline),
  )
  const countMs = await medianMs(() => store.countActive(REGION, deadline))
  deadline.dispose()
  return `| ${afterSeconds} s | ${listMs.toFixed(0)} ms | ${countMs.toFixed(0)} ms |`
}

try {
  for (let index = 0; index < LASTING_SESSIONS; index++) await startLastingSession(index)
  const elapsedSeconds = await churn()
  console.log(
    `${pairs} starts and exits in ${elapsedSeconds.toFixed(0)} s, ${LASTING_SESSIONS} sessions still active, Cassandra: ${cluster.description}\n`,
  )
  console.log(`| After | List ${PAGE_SIZE} sessions | Count |\n|---|---|---|`)
  let waitedSeconds = 0
  for (const seconds of READ_DELAYS_SECONDS) {
    await runtime.sleep((seconds - waitedSeconds) * 1000)
    waitedSeconds = seconds
    console.log(await measureReads(seconds))
  }
} finally {
  await store.close()
  await connection.close()
  await keyspace.drop()
  await cluster.stop()
}
