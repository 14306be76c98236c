import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import cassandra from 'cassandra-driver'
import { v4, validate as isUuid } from 'uuid'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import type { SessionEvent } from '#src/backend/index.ts'
import { connect, type Connection } from '#src/backend/storage/cassandra/connection/connect.ts'
import { consistencyLevels } from '#src/backend/storage/cassandra/connection/levels.ts'
import { MAX_DELETED_PER_BATCH } from '#src/backend/storage/cassandra/deletion/session-deleter.ts'
import { CassandraStartError } from '#src/backend/storage/cassandra/options.ts'
import { Schema } from '#src/backend/storage/cassandra/schema/schema.ts'
import { AdoptedRows } from '#src/backend/storage/cassandra/sessions/adopted-rows.ts'
import { DriverTables } from '#src/backend/storage/cassandra/sessions/driver-tables.ts'
import { SessionRepository } from '#src/backend/storage/cassandra/sessions/session-repository.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { callApi } from '#support/call-api.ts'
import { inTime, runtime, testKeyspace, type TestKeyspace, TIMEOUT_MS } from '#support/cassandra/keyspaces.ts'
import { callCli } from '#support/cli.ts'
import { InProcessCluster, type InProcessServer } from '#support/cluster.ts'
import { Server } from '#support/contract/contract-servers.ts'
import { eventually } from '#support/eventually.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { readCassandraRows, tablesContaining } from '#support/stored-rows.ts'
import { delayStatements, type Intercept, interceptClient, newStart } from './intercepted-servers.ts'

const { consistencies } = cassandra.types

const COLUMNS = 'session_id text PRIMARY KEY, user_id text, region text, started_at timestamp, status text'
const CREATE_TABLE = `CREATE TABLE IF NOT EXISTS KS.sessions (${COLUMNS})`
const CREATE_INDEX = 'CREATE INDEX IF NOT EXISTS ON KS.sessions (user_id)'
const DAY_MS = 86_400_000

const ACTIVE = {
  session_id: '550e8400-e29b-41d4-a716-446655440000',
  user_id: 'user123',
  region: 'main',
  started_at: '2024-01-15 10:30:00.000Z',
  status: 'active',
}
const OLD_ROWS = [
  ACTIVE,
  { ...ACTIVE, session_id: v4(), status: 'exited' },
  { ...ACTIVE, session_id: v4(), region: 'mars', status: 'paused' },
  { ...ACTIVE, session_id: v4(), region: null, started_at: null, status: null },
  { ...ACTIVE, session_id: v4(), user_id: null },
  { ...ACTIVE, session_id: 'sess/1 ü' },
]

/** Returns a keyspace in which another program has run these statements. */
async function foreignKeyspace(...statements: string[]): Promise<TestKeyspace> {
  const keyspace = await testKeyspace()
  await keyspace.cql(
    `CREATE KEYSPACE ${keyspace.name} WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}`,
  )
  for (const statement of statements) await keyspace.cql(statement)
  return keyspace
}

async function insert(keyspace: TestKeyspace, rows: readonly object[]): Promise<void> {
  await Promise.all(
    rows.map((row) => keyspace.cql('INSERT INTO KS.sessions JSON ? DEFAULT UNSET', [JSON.stringify(row)])),
  )
}

async function expectOldRows(keyspace: TestKeyspace): Promise<void> {
  const rows = await keyspace.cql(
    'SELECT JSON session_id, user_id, region, started_at, status FROM KS.sessions WHERE session_id IN ?',
    [OLD_ROWS.map((row) => row.session_id)],
  )
  expect(new Set(rows.map((row) => JSON.parse(row['[json]'])))).toEqual(new Set(OLD_ROWS))
}

async function readSchema(keyspace: TestKeyspace) {
  const read = async (columns: string, table: string) => {
    const query = `SELECT ${columns} FROM system_schema.${table} WHERE keyspace_name = ?`
    const rows = await keyspace.cql(query, [keyspace.name])
    return rows.map((row) => row.values().join(' '))
  }
  return {
    columns: await read('table_name, column_name, type', 'columns'),
    indexes: await read('table_name, index_name', 'indexes'),
  }
}

/** `sessions_by_region_and_user` is always Gamemesh's own table, and has the columns that `sessions` needs. */
async function expectAdopted(keyspace: TestKeyspace, indexName = 'sessions_user_id_idx'): Promise<void> {
  const { columns, indexes } = await readSchema(keyspace)
  const of = (table: string, lines: string[]) =>
    lines.filter((line) => line.startsWith(`${table} `)).map((line) => line.slice(table.length + 1))
  expect(of('sessions', columns)).toEqual(of('sessions_by_region_and_user', columns))
  expect(of('sessions', indexes)).toEqual([indexName])
  await expectOldRows(keyspace)
}

async function withStore(keyspace: TestKeyspace, use: (server: Server) => Promise<void>): Promise<void> {
  const store = await keyspace.open()
  await use(new Server(store, runtime)).finally(() => store.close())
}

describe('a sessions table that three servers adopt at once', () => {
  let keyspace: TestKeyspace

  beforeAll(async () => {
    keyspace = await foreignKeyspace(
      CREATE_TABLE,
      CREATE_INDEX,
      'CREATE TABLE KS.invoices (id int PRIMARY KEY)',
    )
    await insert(keyspace, OLD_ROWS)
    await Promise.all([1, 2, 3].map(() => withStore(keyspace, async () => {})))
  })
  afterAll(() => keyspace.drop())

  it('[CAS-1540] gains the missing columns, and keeps its rows and its index', async () => {
    await expectAdopted(keyspace)
    const rows = await keyspace.cql("SELECT * FROM KS.sessions WHERE user_id = 'user123'")
    const ids = OLD_ROWS.filter((row) => row.user_id === 'user123').map((row) => row.session_id)
    expect(rows.map((row) => row['session_id'])).toEqual(expect.arrayContaining(ids))
  })

  it('[CAS-1541] has old rows that no route finds or changes, except for an exit of an active row, and that never block a start', async () => {
    await using cluster = new InProcessCluster(keyspace.env)
    const server = await cluster.addServer()
    const token = await cluster.operatorToken()
    const call = (line: string, json?: object) => callApi(server, line, json, token)

    for (const { session_id: id } of OLD_ROWS) {
      const path = `/game/sessions/${encodeURIComponent(id)}`
      const responses = [
        ...(id === ACTIVE.session_id ? [] : [await call('POST /game/exit', { session_id: id })]),
        await call(`GET ${path}`),
        await call(`POST ${path}/heartbeat`),
        await call(`POST ${path}/relocate`, { region: 'main' }),
      ]
      const expected = isUuid(id) ? 'session_not_found' : 'invalid_request'
      for (const { body } of responses) expect([id, body.code]).toEqual([id, expected])
    }

    const started = await call('POST /game/start', { user_id: 'user123' })
    expect(started.status).toBe(201)
    const session = { session_id: started.body.session_id }
    expect((await call('GET /game/sessions?user_id=user123')).body.sessions).toMatchObject([session])
    expect((await call('GET /game/sessions?region=main&status=active')).body.sessions).toMatchObject([
      session,
    ])
    expect((await call('GET /api/regions/status')).text).not.toContain('mars')

    expect((await call('POST /game/exit', session)).status).toBe(200)
    expect(
      await keyspace.cql('SELECT status FROM KS.sessions WHERE session_id = ?', [session.session_id]),
    ).toMatchObject([{ status: 'exited' }])
    await expectOldRows(keyspace)
  })

  it('[CAS-1541] has old rows that counts, expiry, repair and retention ignore', async () => {
    const { options } = keyspace
    const connection = await connect(options, runtime, silentLogger)
    const store = new SessionRepository({
      tables: new DriverTables(connection, keyspace.name, consistencyLevels(options)),
      sessionSettings: { policy: 'reject', ttlMs: DAY_MS },
      runtime,
      events: noStoreEvents,
      log: silentLogger,
      sweep: { pageSize: 100, concurrency: 2, pauseMs: 1, passIntervalMs: 10 },
    })
    await using _ = { [Symbol.asyncDispose]: () => store.close() }
    const server = new Server(store, runtime)
    const { outcome, session } = await server.start(newStart({ userId: 'user123', region: 'main' }))
    expect(outcome).toBe('created')
    expect(await server.countActive('main')).toBe(1)
    expect(await server.activeRegions()).toEqual(['main'])

    // Only the repair sweep can restore this row, which shows that the sweep has run.
    const key = `WHERE session_id = '${session.sessionId}'`
    const readRows = () => keyspace.cql(`SELECT * FROM KS.sessions ${key}`)
    await keyspace.cql(
      `UPDATE KS.sessions USING TIMESTAMP ${session.startedAtMs * 1_000 + 2} SET version = 0 ${key}`,
    )
    store.run()
    await eventually('the row is repaired', async () => (await readRows())[0]?.['version'] > 0)

    const laterMs = session.startedAtMs + 2 * DAY_MS
    expect(await server.sweep('main', laterMs)).toBe(1)
    expect(await server.deleteEnded(laterMs)).toBeGreaterThan(0)
    expect(await readRows()).toEqual([])
    await expectOldRows(keyspace)
  })

  it("[DEL-1540] loses all of a user's old rows, and no others, when the user is erased", async () => {
    const userId = v4()
    const rows = [
      ...OLD_ROWS.map((row) => ({ ...row, session_id: `${row.session_id}-2` })),
      ...Array.from({ length: 2 * MAX_DELETED_PER_BATCH }, () => ({ ...ACTIVE, session_id: v4() })),
    ].map((row) => ({ ...row, user_id: userId }))
    const ids = rows.map((row) => row.session_id)
    await insert(keyspace, rows)
    // The old program updated each column later, once with a timestamp in nanoseconds.
    const update = (id: string | undefined, change: string, timestamp: bigint) =>
      keyspace.cql(`UPDATE KS.sessions USING TIMESTAMP ${timestamp} SET ${change} WHERE session_id = ?`, [id])
    const tomorrowUs = BigInt(Date.now() + DAY_MS) * 1_000n
    await update(ids[0], "status = 'exited'", tomorrowUs)
    await update(ids[1], "region = 'us'", tomorrowUs)
    await update(ids[2], 'started_at = 0', tomorrowUs * 1_000n + 1n)

    await using cluster = new InProcessCluster(keyspace.env)
    const server = await cluster.addServer()
    const token = await cluster.operatorToken()
    const start = () => callApi(server, 'POST /game/start', { user_id: userId }, token)
    ids.push((await start()).body.session_id)

    expect((await callApi(server, `DELETE /api/users/${userId}`, undefined, token)).status).toBe(204)
    expect(tablesContaining(await readCassandraRows(keyspace), [userId, ...ids])).toEqual([])
    await expectOldRows(keyspace)

    const restarted = await start()
    expect(restarted.status).toBe(201)
    await callApi(server, 'POST /game/exit', { session_id: restarted.body.session_id }, token)
  })

  it('[CAS-1541] has old rows that doctor does not report as unreadable', async () => {
    const { stdout } = await callCli(['doctor'], { environment: keyspace.env })
    expect(stdout).toMatch(/^ok +the store is available and its schema is up to date/m)
    expect(stdout).toMatch(/^ok +every stored record is readable/m)
  })
})

describe('an active row of an adopted table', () => {
  const PLAYER_KEY = 'the secret that signs the tokens of players'
  const events: SessionEvent[] = []
  let keyspace: TestKeyspace
  let cluster: InProcessCluster
  let servers: [InProcessServer, InProcessServer]
  let connection: Connection

  beforeAll(async () => {
    keyspace = await foreignKeyspace(`${CREATE_TABLE} WITH default_time_to_live = 86400`, CREATE_INDEX)
    cluster = new InProcessCluster({ ...keyspace.env, PLAYER_KEY })
    const options = { onSessionEvent: (event: SessionEvent) => events.push(event) }
    servers = [await cluster.addServer({}, options), await cluster.addServer({}, options)]
    connection = await connect(keyspace.options, runtime, silentLogger)
  })
  afterAll(async () => {
    await connection.close()
    await cluster.close()
    await keyspace.drop()
  })

  async function insertRow(changed: object = {}, using = 'TTL 0') {
    const row = { ...ACTIVE, session_id: v4(), user_id: v4(), ...changed }
    await keyspace.cql(`INSERT INTO KS.sessions JSON ? DEFAULT UNSET USING ${using}`, [JSON.stringify(row)])
    return row
  }

  const exit = (
    { session_id, user_id }: Pick<typeof ACTIVE, 'session_id' | 'user_id'>,
    server = servers[0],
  ) => callApi(server, 'POST /game/exit', { session_id }, signPlayerToken(PLAYER_KEY, user_id))

  const read = async ({ session_id }: typeof ACTIVE, columns = '*') =>
    (await keyspace.cql(`SELECT ${columns} FROM KS.sessions WHERE session_id = ?`, [session_id]))[0]

  /** Exits the row as a server does that commits its other writes only in its own data center. */
  function exitThrough(intercept: Intercept, { session_id }: typeof ACTIVE) {
    const levels = consistencyLevels({ ...keyspace.options, consistency: 'LOCAL_QUORUM' }, () => true)
    const rows = new AdoptedRows(
      interceptClient(connection.client, intercept),
      keyspace.name,
      levels,
      runtime,
    )
    return inTime(TIMEOUT_MS, (deadline) => rows.exit(session_id, Date.now(), deadline))
  }

  it.each([
    ['ordinary values', {}, 'TTL 0'],
    ['no region or start time', { region: null, started_at: null }, 'TTL 0'],
    ['a write timestamp in nanoseconds', {}, `TIMESTAMP ${BigInt(Date.now()) * 1_000_000n + 1n}`],
  ])('[CAS-2120] exits with %s, and a repeated exit returns the same body', async (_name, changed, using) => {
    const row = await insertRow(changed, using)
    const before = await read(row)
    const startedMs = Date.now()

    const { status, body } = await exit(row)

    const { session_id, user_id } = row
    expect(status).toBe(200)
    expect(body).toEqual({ session_id, user_id, exited_at: expect.any(String), status: 'exited' })
    expect(Date.parse(body.exited_at)).toBeGreaterThan(startedMs - DAY_MS)
    expect({ ...(await read(row)) }).toEqual({
      ...before,
      status: 'exited',
      exited_at: new Date(body.exited_at),
    })
    expect(await exit(row, servers[1])).toMatchObject({ status: 200, body })
  })

  it('[CAS-2120] gets one exit time from concurrent exits', async () => {
    const row = await insertRow()
    const store = await keyspace.open()
    await using _ = { [Symbol.asyncDispose]: () => store.close() }

    const exits = await Promise.all(
      [1_000, 2_000, 3_000, 4_000].map((nowMs) =>
        inTime(TIMEOUT_MS, async (deadline) => store.exitAdopted?.(row.session_id, nowMs, deadline)),
      ),
    )

    const stored = await read(row)
    expect(exits.map((result) => result?.exitedAtMs)).toEqual(Array(4).fill(stored?.['exited_at'].getTime()))
  })

  it('[CAS-2120] gets the time of an earlier exit that a quorum read does not see yet', async () => {
    const row = await insertRow()
    const { body } = await exit(row)
    const staleRow = { ...(await read(row)), status: 'active', exited_at: null, written_at: 1n }
    let writes = 0

    const result = await exitThrough(async (query, send, { consistency }) => {
      if (query.startsWith('UPDATE')) writes += 1
      // The replicas catch up after a second write, so that an exit that keeps retrying still ends.
      const isStale = query.startsWith('SELECT') && consistency !== consistencies.serial && writes < 2
      return isStale ? ({ rows: [staleRow] } as never) : send()
    }, row)

    expect(result?.exitedAtMs).toBe(Date.parse(body.exited_at))
    expect(writes).toBe(1)
  })

  it('[CAS-2120] keeps its own TTL when it exits, whatever the default of the table is', async () => {
    const [permanent, expiring] = [await insertRow(), await insertRow({}, 'TTL 5000')]
    await Promise.all([exit(permanent), exit(expiring)])

    const columns = 'status, TTL(status) AS status_ttl, TTL(exited_at) AS exit_ttl'
    expect(await read(permanent, columns)).toMatchObject({
      status: 'exited',
      status_ttl: null,
      exit_ttl: null,
    })
    const { status, status_ttl, exit_ttl } = { ...(await read(expiring, columns)) }
    expect([status, exit_ttl]).toEqual(['exited', status_ttl])
    expect(status_ttl).toBeLessThanOrEqual(5_000)
  })

  it("[CAS-2121] exits without an event, and leaves the user's newer session alone", async () => {
    const row = await insertRow()
    const { user_id } = row
    const call = (line: string, json?: object) =>
      callApi(servers[0], line, json, signPlayerToken(PLAYER_KEY, user_id))
    const { body: newer } = await call('POST /game/start', { user_id })

    expect((await exit(row)).status).toBe(200)

    expect((await call(`GET /game/sessions?user_id=${user_id}`)).body.sessions).toEqual([newer])
    expect(await call('POST /game/start', { user_id })).toMatchObject({ status: 200, body: newer })
    expect((await call(`GET /game/sessions/${row.session_id}`)).status).toBe(404)
    expect(events.filter(({ session }) => session.userId === user_id)).toMatchObject([{ type: 'started' }])
  })

  it('[CAS-2121] looks like an unknown session to another player, before and after its exit', async () => {
    const row = { ...ACTIVE, session_id: v4(), user_id: v4() }
    const exitAsStranger = async () => {
      const { status, body } = await exit({ ...row, user_id: 'stranger' })
      return { status, body: { ...body, request_id: undefined } }
    }
    const unknown = await exitAsStranger()
    expect(unknown.status).toBe(404)
    await insertRow(row)

    expect(await exitAsStranger()).toEqual(unknown)
    expect((await callApi(servers[0], 'POST /game/exit', { session_id: row.session_id })).status).toBe(401)
    expect(await read(row)).toMatchObject({ status: 'active', exited_at: null })
    expect((await exit(row)).status).toBe(200)
    expect(await exitAsStranger()).toEqual(unknown)
  })

  it('[CAS-2123] is never confused with a Gamemesh row, even one whose session does not exist', async () => {
    const row = await insertRow({ version: 1 })
    const before = await read(row)

    expect((await exit(row)).status).toBe(404)
    expect(await read(row)).toEqual(before)
  })

  it('[CAS-2124] stays deleted if its user is erased during its exit', async () => {
    const row = await insertRow()
    const { intercept, reached, release } = delayStatements(/^UPDATE/)
    const exiting = exitThrough(intercept, row)
    await reached

    await callApi(servers[0], `DELETE /api/users/${row.user_id}`, undefined, await cluster.operatorToken())
    release()

    expect(await exiting).toBeUndefined()
    expect(await read(row)).toBeUndefined()
  })

  it('[CAS-2124] exits at a quorum of all data centers, so that an erasure in any of them sees the exit', async () => {
    const writeLevels = new Set<unknown>()

    await exitThrough(
      (query, send, { consistency }) => {
        if (query.startsWith('UPDATE')) writeLevels.add(consistency)
        return send()
      },
      await insertRow(),
    )

    expect(writeLevels).toEqual(new Set([consistencies.quorum]))
  })

  it('[DEL-1540] is deleted completely by an erasure after its exit', async () => {
    const row = await insertRow()
    expect((await exit(row)).status).toBe(200)

    await callApi(servers[0], `DELETE /api/users/${row.user_id}`, undefined, await cluster.operatorToken())

    expect((await exit(row)).status).toBe(404)
    expect(await read(row)).toBeUndefined()
  })
})

describe('an interrupted adoption', () => {
  /** Runs a migration that crashes after it has added only one column. */
  async function crashBetweenColumns(keyspace: TestKeyspace): Promise<void> {
    const { options } = keyspace
    const connection = await connect(options, runtime, silentLogger)
    const { client } = connection
    const execute = async (query: string, params: unknown[], queryOptions: cassandra.QueryOptions) => {
      if (!/^ALTER TABLE .*exited_at/.test(query)) return client.execute(query, params, queryOptions)
      await keyspace.cql('ALTER TABLE KS.sessions ADD exited_at timestamp')
      throw new CassandraStartError('crashed')
    }
    const crashingClient = { execute, hosts: client.hosts } as never
    const schema = new Schema(crashingClient, options, consistencyLevels(options), runtime, silentLogger)
    await expect(schema.prepare().finally(() => connection.close())).rejects.toThrow('crashed')
  }

  it('[CAS-1540, DEL-1540] is completed by the next server, also if the table has a TTL and no index', async () => {
    await using keyspace = await foreignKeyspace(
      `${CREATE_TABLE} WITH default_time_to_live = 86400`,
      // Gamemesh has no column of this name, so it does not prevent the adoption.
      'ALTER TABLE KS.sessions ADD device text',
      'ALTER TABLE KS.sessions DROP device',
    )
    await insert(keyspace, OLD_ROWS)
    await crashBetweenColumns(keyspace)

    await withStore(keyspace, async (server) => {
      await expectAdopted(keyspace)
      const { session } = await server.start(newStart())
      const query = 'SELECT TTL(status) AS ttl FROM KS.sessions WHERE session_id = ?'
      expect(await keyspace.cql(query, [session.sessionId])).toMatchObject([{ ttl: null }])

      await eventually('Cassandra has built the index', () => server.eraseUser('user123'))
      const users = await keyspace.cql('SELECT user_id FROM KS.sessions')
      expect(new Set(users.map((row) => row['user_id']))).toEqual(new Set([null, session.userId]))
    })
  })
})

describe('a command', () => {
  it('[CAS-1542] leaves the table to a server, and says so', async () => {
    await using keyspace = await foreignKeyspace(CREATE_TABLE)
    await using cluster = new InProcessCluster(keyspace.env)
    const before = await readSchema(keyspace)

    for (const command of [
      'doctor',
      'records list',
      'export game.export',
      'settings --apply',
      'token ann',
      'secret',
      'finish-restore',
      'regions list',
    ]) {
      const { status, stdout, stderr } = await cluster.run(command.split(' '))
      const message = expect.stringMatching(/has not adopted yet, and was not changed; start a server first/)
      expect([command, status, stdout + stderr]).toEqual([command, 1, message])
    }
    expect(await readSchema(keyspace)).toEqual(before)
  })

  it('[CAS-1542, CAS-1543] imports beside the old rows, which an export counts and omits, even after an exit', async () => {
    await using keyspace = await foreignKeyspace(
      CREATE_TABLE,
      'CREATE INDEX by_user ON KS.sessions (user_id)',
    )
    await insert(keyspace, OLD_ROWS)
    await using embedded = new InProcessCluster()
    const server = await embedded.addServer()
    await callApi(server, 'POST /game/start', { user_id: 'user123' })
    await server.close()
    const file = join(embedded.folder, 'first.export')
    expect((await embedded.run(['export', file])).stdout).not.toContain('omits')

    expect(await embedded.run(['import', file], keyspace.env)).toMatchObject({ status: 0 })
    await expectAdopted(keyspace, 'by_user')

    const exited = { ...ACTIVE, session_id: v4() }
    await insert(keyspace, [exited])
    const adopter = await embedded.addServer(keyspace.env)
    expect((await callApi(adopter, 'POST /game/exit', { session_id: exited.session_id })).status).toBe(200)
    await adopter.close()

    const { status, stdout } = await embedded.run(['export', 'second.export'], keyspace.env)
    expect(status).toBe(0)
    expect(stdout).toMatch(/^ +sessions: 1$/m)
    expect(stdout).toContain(`the file omits ${OLD_ROWS.length + 1} rows that another program wrote`)
    await expectOldRows(keyspace)
  })
})

describe('any other foreign table', () => {
  let keyspace: TestKeyspace

  beforeAll(async () => {
    keyspace = await foreignKeyspace()
  })
  afterAll(() => keyspace.drop())

  const withKey = (key: string) => `${COLUMNS.replace(' PRIMARY KEY', '')}, PRIMARY KEY (${key})`

  it.each([
    ['an extra column', { sessions: `${COLUMNS}, exited_at timestamp` }, 'sessions'],
    ['another type', { sessions: COLUMNS.replace('session_id text', 'session_id uuid') }, 'sessions'],
    ['another key', { sessions: withKey('(region, user_id), session_id') }, 'sessions'],
    ['a clustering column', { sessions: withKey('session_id, started_at') }, 'sessions'],
    ['the name of another Gamemesh table', { sessions: COLUMNS, tickets: COLUMNS }, 'tickets'],
  ])('[CAS-1544] is rejected unchanged if it has %s', async (_name, tables, rejected) => {
    await using cleanup = new AsyncDisposableStack()
    for (const [table, columns] of Object.entries(tables)) {
      await keyspace.cql(`CREATE TABLE KS.${table} (${columns})`)
      cleanup.defer(async () => void (await keyspace.cql(`DROP TABLE KS.${table}`)))
    }
    const before = await readSchema(keyspace)

    await expect(keyspace.open()).rejects.toThrow(
      `has a ${rejected} table that Gamemesh did not create, and was not changed; set CASSANDRA_KEYSPACE to a new ` +
        `name. Gamemesh can adopt only this table: sessions (${COLUMNS}). To keep your sessions`,
    )
    expect(await readSchema(keyspace)).toEqual(before)
  })

  it('[CAS-1544] is rejected without advice about sessions if the keyspace has no sessions table', async () => {
    await keyspace.cql('CREATE TABLE KS.players (id text PRIMARY KEY)')
    await using _ = { [Symbol.asyncDispose]: async () => void (await keyspace.cql('DROP TABLE KS.players')) }

    await expect(keyspace.open()).rejects.toThrow(
      /has a players table .*; set CASSANDRA_KEYSPACE to a new name$/,
    )
  })

  it.each([
    ['version', 'text'],
    ['exited_at', 'timestamp'],
  ])('[CAS-2122] is rejected unchanged if it once had the column %s %s', async (column, type) => {
    await keyspace.cql(`CREATE TABLE KS.sessions (${COLUMNS}, ${column} ${type})`)
    await using _ = { [Symbol.asyncDispose]: async () => void (await keyspace.cql('DROP TABLE KS.sessions')) }
    await keyspace.cql(`ALTER TABLE KS.sessions DROP ${column}`)
    const before = await readSchema(keyspace)

    await expect(keyspace.open()).rejects.toThrow(
      `because its ${column} column was once dropped, and was not changed; set CASSANDRA_KEYSPACE`,
    )
    expect(await readSchema(keyspace)).toEqual(before)
  })
})
