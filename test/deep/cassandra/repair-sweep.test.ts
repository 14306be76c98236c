import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { connect } from '#src/backend/storage/cassandra/connection/connect.ts'
import { DriverTables } from '#src/backend/storage/cassandra/sessions/driver-tables.ts'
import { consistencyLevels } from '#src/backend/storage/cassandra/connection/levels.ts'
import { SessionRepository } from '#src/backend/storage/cassandra/sessions/session-repository.ts'
import { eventually } from '#support/eventually.ts'
import {
  inTime,
  runtime,
  emptyKeyspace,
  type TestKeyspace,
  TIMEOUT_MS,
} from '#support/cassandra/keyspaces.ts'

const FAST = { pageSize: 3, concurrency: 2, pauseMs: 1, passIntervalMs: 10 }
const SETTINGS = { policy: 'resume', ttlMs: 3_600_000 } as const
const SESSIONS = 10

describe('the repair sweep on Cassandra', () => {
  let keyspace: TestKeyspace

  beforeAll(async () => {
    keyspace = await emptyKeyspace()
  })
  afterAll(() => keyspace.drop())

  it('[CAS-12] repairs the incomplete writes of a crashed server and ends expired sessions, page by page', async () => {
    const store = await keyspace.open({ sessionSettings: SETTINGS })
    const nowMs = Math.floor(runtime.wallNowMs())
    const sessions = await Promise.all(
      Array.from({ length: SESSIONS }, async (_, index) => {
        const startedAtMs = index % 2 === 0 ? nowMs : nowMs - 2 * SETTINGS.ttlMs
        const command = {
          sessionId: runtime.newId(),
          userId: `user-${runtime.newId()}`,
          region: 'eu',
          nowMs: startedAtMs,
          idFrom: 'here' as const,
          mayRepeat: false,
        }
        return (await inTime(TIMEOUT_MS, (deadline) => store.start(command, deadline))).session
      }),
    ).finally(() => store.close())
    await keyspace.cql('TRUNCATE KS.sessions')

    let expired = 0
    const options = { ...keyspace.options, sessionSettings: SETTINGS }
    const connection = await connect(options, runtime, silentLogger)
    const repository = new SessionRepository({
      tables: new DriverTables(connection, keyspace.name, consistencyLevels(options)),
      sessionSettings: SETTINGS,
      runtime,
      events: { sessionExpired: () => (expired += 1) },
      log: silentLogger,
      sweep: FAST,
    })
    repository.run()
    try {
      const statuses = async () => {
        const rows = await keyspace.cql('SELECT session_id, status FROM KS.sessions')
        return new Map(rows.map((row) => [row['session_id'], row['status']]))
      }
      await eventually('every row is rebuilt', async () => (await statuses()).size === SESSIONS)
      const wanted = sessions.map(({ sessionId, startedAtMs }): [string, string] => [
        sessionId,
        startedAtMs === nowMs ? 'active' : 'expired',
      ])
      expect(await statuses()).toEqual(new Map(wanted))
      expect(expired).toBe(SESSIONS / 2)
    } finally {
      await repository.close()
    }
  })
})
