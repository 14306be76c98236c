import { afterAll, beforeAll } from '@jest/globals'
import type cassandra from 'cassandra-driver'
import { silentLogger } from '#src/base/logger-port.ts'
import type { StartCommand } from '#src/backend/sessions/decide.ts'
import type { SessionPolicy } from '#src/backend/sessions/session.ts'
import { connect, type Connection } from '#src/backend/storage/cassandra/connection/connect.ts'
import { DriverTables } from '#src/backend/storage/cassandra/sessions/driver-tables.ts'
import { consistencyLevels } from '#src/backend/storage/cassandra/connection/levels.ts'
import type { CassandraOptions } from '#src/backend/storage/cassandra/options.ts'
import {
  type RepositoryDeps,
  SessionRepository,
} from '#src/backend/storage/cassandra/sessions/session-repository.ts'
import { Server } from '#support/contract/contract-servers.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { readCassandraRows, tablesContaining } from '#support/stored-rows.ts'
import { runtime, emptyKeyspace, type TestKeyspace } from '#support/cassandra/keyspaces.ts'

type Send = () => Promise<cassandra.types.ResultSet>

/** Decides when a statement reaches Cassandra, and what the server sees as its result. */
export type Intercept = (
  query: string,
  send: Send,
  options: cassandra.QueryOptions,
) => Promise<cassandra.types.ResultSet>

interface ServerOptions extends Pick<RepositoryDeps, 'sweep'> {
  readonly policy?: SessionPolicy
  readonly consistency?: CassandraOptions['consistency']
  readonly intercept?: Intercept
}

/** Splits unlogged batches into single statements, because Cassandra can apply just a part of such a batch. */
export function interceptClient(client: cassandra.Client, intercept: Intercept): cassandra.Client {
  const execute = (query: string, params: unknown[], options: cassandra.QueryOptions) =>
    intercept(query, () => client.execute(query, params, options), options)
  const batch = (statements: { query: string; params: unknown[] }[], options: cassandra.QueryOptions) =>
    options.logged === false
      ? Promise.all(statements.map(({ query, params }) => execute(query, params, options)))
      : intercept(statements[0]?.query ?? '', () => client.batch(statements, options), options)
  return { execute, batch } as never
}

/** Creates a keyspace for the test file. Its session stores share one connection, so they are cheap to open. */
export function useInterceptedServers() {
  let keyspace: TestKeyspace
  let connection: Connection
  const stores: SessionRepository[] = []

  beforeAll(async () => {
    keyspace = await emptyKeyspace()
    connection = await connect(keyspace.options, runtime, silentLogger)
  })
  afterAll(async () => {
    await Promise.all(stores.map((store) => store.close()))
    await connection.close()
    await keyspace.drop()
  })

  return {
    keyspace: () => keyspace,
    findTraces: async (...ids: string[]) => tablesContaining(await readCassandraRows(keyspace), ids),
    open: ({ policy = 'resume', consistency = 'QUORUM', intercept, ...deps }: ServerOptions = {}): Server => {
      const client = intercept ? interceptClient(connection.client, intercept) : connection.client
      const levels = consistencyLevels({ ...keyspace.options, consistency })
      const tables = new DriverTables({ client, close: async () => {} }, keyspace.name, levels)
      const sessionSettings = { policy, ttlMs: 600_000 }
      const store = new SessionRepository({
        tables,
        sessionSettings,
        runtime,
        events: noStoreEvents,
        log: silentLogger,
        ...deps,
      })
      store.run()
      stores.push(store)
      return new Server(store, runtime)
    },
  }
}

export function newStart(overrides: Partial<StartCommand> = {}): StartCommand {
  const ids = { sessionId: runtime.newId(), userId: runtime.newId() }
  const nowMs = Math.floor(runtime.wallNowMs())
  return { ...ids, region: 'eu', nowMs, idFrom: 'here', mayRepeat: false, ...overrides }
}

/** Delays the statements that match until `release` is called. */
export function delayStatements(pattern: RegExp) {
  const reached = Promise.withResolvers<void>()
  const released = Promise.withResolvers<void>()
  const intercept: Intercept = async (query, send) => {
    if (pattern.test(query)) {
      reached.resolve()
      await released.promise
    }
    return send()
  }
  return { intercept, reached: reached.promise, release: released.resolve }
}
