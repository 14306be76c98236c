import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from '@jest/globals'
import { connect } from '#src/backend/storage/cassandra/connection/connect.ts'
import { consistencyLevels } from '#src/backend/storage/cassandra/connection/levels.ts'
import { Schema } from '#src/backend/storage/cassandra/schema/schema.ts'
import { FORMAT, SCHEMA_STEPS, type SchemaStep } from '#src/backend/storage/cassandra/schema/schema-steps.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import { DEFAULT_SESSION_SETTINGS, describeSettings } from '#src/backend/sessions/session.ts'
import {
  openCassandraSessionStore,
  updateCassandraSettings,
} from '#src/backend/storage/cassandra/open-session-store.ts'
import { eventually } from '#support/eventually.ts'
import {
  emptyKeyspace,
  inTime,
  runtime,
  testKeyspace,
  type TestKeyspace,
  TIMEOUT_MS,
} from '#support/cassandra/keyspaces.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { recordingLogger } from '#support/recording-logger.ts'

async function closed(opening: Promise<SessionStore>): Promise<void> {
  await (await opening).close()
}

describe('the schema', () => {
  let keyspace: TestKeyspace

  beforeAll(async () => {
    keyspace = await testKeyspace()
    await Promise.all([1, 2, 3].map(() => closed(keyspace.open())))
  })
  afterAll(() => keyspace.drop())

  const readColumns = async (table: string) => {
    const rows = await keyspace.cql(
      'SELECT column_name, type, kind, position, clustering_order FROM system_schema.columns ' +
        'WHERE keyspace_name = ? AND table_name = ?',
      [keyspace.name, table],
    )
    return Object.fromEntries(
      rows.map((row) => [row['column_name'], [row['type'], row['kind'], row['clustering_order']]]),
    )
  }

  it('[CAS-1] is created once when three servers start concurrently on an empty cluster', async () => {
    const steps = await keyspace.cql('SELECT step FROM KS.schema_steps')
    expect(new Set(steps.map((row) => row['step']))).toEqual(new Set(SCHEMA_STEPS.map(({ step }) => step)))
  })

  it('[CAS-1] is unchanged by a restart', async () => {
    const query = 'SELECT table_name, id FROM system_schema.tables WHERE keyspace_name = ?'
    const before = await keyspace.cql(query, [keyspace.name])
    await closed(keyspace.open())
    expect(await keyspace.cql(query, [keyspace.name])).toEqual(before)
  })

  it('[CAS-1] is completed at the next startup if its creation was interrupted', async () => {
    await keyspace.cql('DROP TABLE KS.session_relocations')
    await keyspace.cql('DELETE FROM KS.schema_steps WHERE step = 1')
    await closed(keyspace.open())
    expect(await keyspace.cql('SELECT * FROM KS.session_relocations')).toEqual([])
    expect(await keyspace.cql('SELECT step FROM KS.schema_steps')).toMatchObject([{ step: 1 }])
  })

  it('[CAS-2] defaults to SimpleStrategy with one replica', async () => {
    const [row] = await keyspace.cql(
      'SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?',
      [keyspace.name],
    )
    expect(row?.['replication']).toEqual({
      class: 'org.apache.cassandra.locator.SimpleStrategy',
      replication_factor: '1',
    })
  })

  it('[CAS-3] has a sessions table with five public columns, keyed by session_id', async () => {
    expect(await readColumns('sessions')).toMatchObject({
      session_id: ['text', 'partition_key', 'none'],
      user_id: ['text', 'regular', 'none'],
      region: ['text', 'regular', 'none'],
      started_at: ['timestamp', 'regular', 'none'],
      status: ['text', 'regular', 'none'],
    })
  })

  it('[CAS-3] supports querying sessions by user', async () => {
    const indexes = await keyspace.cql(
      'SELECT index_name, options FROM system_schema.indexes WHERE keyspace_name = ? AND table_name = ?',
      [keyspace.name, 'sessions'],
    )
    expect(indexes).toMatchObject([{ index_name: 'sessions_user_id_idx', options: { target: 'user_id' } }])
    expect(await keyspace.cql("SELECT * FROM KS.sessions WHERE user_id = 'user123'")).toEqual([])
  })

  it('[CAS-3] has a table keyed by region and user, with the newest session ID first', async () => {
    expect(await readColumns('sessions_by_region_and_user')).toMatchObject({
      region: ['text', 'partition_key', 'none'],
      user_id: ['text', 'partition_key', 'none'],
      session_id: ['text', 'clustering', 'desc'],
      started_at: ['timestamp', 'regular', 'none'],
      status: ['text', 'regular', 'none'],
    })
  })

  it('[CAS-4] stores the session policy, and a server with a different policy fails to start', async () => {
    for (const sessionSettings of [
      { policy: 'reject', ttlMs: 0 },
      { policy: 'resume', ttlMs: 60_000 },
    ] as const) {
      await expect(keyspace.open({ sessionSettings })).rejects.toThrow(
        `uses ACTIVE_SESSION_POLICY=resume SESSION_TTL_SECONDS=0, but this server is configured with ${describeSettings(sessionSettings)}`,
      )
    }
    await closed(keyspace.open())
  })

  it('[CAS-2] is not created if the keyspace name is not a valid identifier', async () => {
    for (const name of ['x; DROP KEYSPACE y', "x'", '1x', '', 'x'.repeat(49), 'x-y', '"x"']) {
      await expect(keyspace.open({ keyspace: name })).rejects.toThrow('is not a valid keyspace name')
    }
  })

  it('[CAS-2] is not created if the replication setting contains CQL', async () => {
    const replication = { class: "SimpleStrategy'}; DROP KEYSPACE x; --", replication_factor: 1 }
    await expect(keyspace.open({ keyspace: `${keyspace.name}_r`, replication })).rejects.toThrow(
      'is not a valid replication option',
    )
  })
})

describe('a migration', () => {
  let keyspace: TestKeyspace

  beforeEach(async () => {
    keyspace = await testKeyspace()
  })
  afterEach(() => keyspace.drop())

  const migrate = async (...steps: SchemaStep[]) => {
    const { options } = keyspace
    const connection = await connect(options, runtime, silentLogger)
    const { log, lines } = recordingLogger()
    const schema = new Schema(connection.client, options, consistencyLevels(options), runtime, log, steps)
    try {
      await schema.prepare()
      return lines.map((line): string => JSON.parse(line).message)
    } finally {
      await connection.close()
    }
  }
  const addTable = (step: number, table: string): SchemaStep => ({
    step,
    name: table,
    statements: (name) => [`CREATE TABLE IF NOT EXISTS ${name}.${table} (id int PRIMARY KEY)`],
  })
  const readTables = async () => {
    const query = 'SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?'
    return (await keyspace.cql(query, [keyspace.name])).map((row): string => row['table_name'])
  }

  it('[CAS-2660] is announced before it changes anything, and only if a step is pending', async () => {
    const announcement = 'creating or updating the Cassandra tables; this can take a minute'
    const steps = [addTable(1, 'first'), addTable(2, 'second')]

    const firstStart = await migrate(...steps.slice(0, 1))
    expect(firstStart.slice(0, firstStart.indexOf('keyspace created'))).toContain(announcement)
    expect(await migrate(...steps)).toContain(announcement)
    expect(await migrate(...steps)).not.toContain(announcement)
  })

  it('[CAS-1] runs only the steps that are not recorded yet', async () => {
    await migrate(addTable(1, 'first'))
    await migrate(addTable(1, 'skipped'), addTable(2, 'second'))
    expect(await readTables()).toEqual(['first', 'schema_steps', 'second'])
  })

  it.each([
    ['no format number', '', /another format \(found 0,.*To keep the data/],
    ['a later format', `Gamemesh format ${FORMAT + 1}`, /"gamemesh export FILE" with the version that wrote/],
  ])('[CAS-42] rejects a keyspace with %s, and changes nothing', async (_name, comment, message) => {
    await migrate(addTable(13, 'other'))
    await keyspace.cql(`ALTER TABLE KS.schema_steps WITH comment = '${comment}'`)
    await expect(keyspace.open()).rejects.toThrow(message)
    await expect(updateCassandraSettings(keyspace.options, {}, runtime, silentLogger)).rejects.toThrow(
      message,
    )
    expect(await readTables()).toEqual(['other', 'schema_steps'])
    expect(await keyspace.cql('SELECT step FROM KS.schema_steps')).toMatchObject([{ step: 13 }])
  })

  it('[CAS-42] rejects a keyspace whose sessions table was created by hand, and changes nothing', async () => {
    await keyspace.cql(
      `CREATE KEYSPACE IF NOT EXISTS ${keyspace.name} WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}`,
    )
    await keyspace.cql('CREATE TABLE KS.sessions (session_id text PRIMARY KEY, user_id text)')
    await expect(keyspace.open()).rejects.toThrow(/Gamemesh did not create.*CASSANDRA_KEYSPACE/)
    expect(await readTables()).toEqual(['sessions'])
  })
})

describe('replication', () => {
  let keyspace: TestKeyspace

  beforeAll(async () => {
    keyspace = await testKeyspace()
  })
  afterAll(() => keyspace.drop())

  it('[CAS-2, DEL-1] matches the configuration, and an erasure works as soon as the schema exists', async () => {
    const [local] = await keyspace.cql('SELECT data_center FROM system.local')
    const dataCenter: string = local?.['data_center']
    const store = await keyspace.open({ replication: { class: 'NetworkTopologyStrategy', [dataCenter]: 1 } })
    // An erasure reads indexes, which Cassandra builds in the background.
    const erasure = inTime(TIMEOUT_MS, (deadline) => store.eraseUser('nobody', deadline))
    expect(await erasure.finally(() => store.close())).toEqual([])
    const [row] = await keyspace.cql(
      'SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?',
      [keyspace.name],
    )
    expect(row?.['replication']).toEqual({
      class: 'org.apache.cassandra.locator.NetworkTopologyStrategy',
      [dataCenter]: '1',
    })
  })

  it('[CAS-2] is quoted in the error if Cassandra rejects it', async () => {
    const replication = { class: 'UnknownStrategy', replication_factor: 1 }
    const opening = keyspace.open({ keyspace: `${keyspace.name}_n`, replication })
    await expect(opening).rejects.toThrow(/UnknownStrategy.*check CASSANDRA_REPLICATION/)
  })

  it('[CAS-2] is quoted in the error if it names only an unknown data center', async () => {
    const replication = { class: 'NetworkTopologyStrategy', nowhere: 1 }
    const opening = keyspace.open({ keyspace: `${keyspace.name}_n`, replication })
    await expect(opening).rejects.toThrow(/nowhere=1.*CASSANDRA_REPLICATION/)
  })
})

describe('connecting', () => {
  it('[CAS-6] times out if no host is listening, and the error lists the hosts', async () => {
    const open = () =>
      openCassandraSessionStore(
        {
          contactPoints: ['127.0.0.1:1', '[::1]:2'],
          keyspace: 'unreachable',
          consistency: 'QUORUM',
          serialConsistency: 'SERIAL',
          connectTimeoutMs: 1_500,
          sessionSettings: DEFAULT_SESSION_SETTINGS,
        },
        runtime,
        noStoreEvents,
        silentLogger,
      )
    const message =
      /^could not connect to Cassandra at 127.0.0.1:1, \[::1\]:2 within 1.5 s \(.*127.0.0.1:1: .*ECONNREFUSED/
    // On a busy machine, the timeout can come before the first connection is refused.
    await eventually('the error has a reason', () =>
      expect(open())
        .rejects.toThrow(message)
        .then(() => true),
    )
  })

  it('[CAS-6] fails for an unknown data center, and the error lists the available data centers', async () => {
    const keyspace = await emptyKeyspace()
    try {
      const [local] = await keyspace.cql('SELECT data_center FROM system.local')
      await expect(keyspace.open({ localDataCenter: 'atlantis' })).rejects.toThrow(
        `Cassandra has no data center "atlantis" (found "${local?.['data_center']}")`,
      )
      await closed(keyspace.open({ localDataCenter: local?.['data_center'] }))
    } finally {
      await keyspace.drop()
    }
  })

  it('[CAS-6] fails if a TLS file is missing, and the error names the file', async () => {
    const keyspace = await testKeyspace()
    try {
      await expect(keyspace.open({ tls: { caFile: '/nowhere/ca.pem' } })).rejects.toThrow(
        'cannot read the TLS file /nowhere/ca.pem',
      )
    } finally {
      await keyspace.drop()
    }
  })
})
