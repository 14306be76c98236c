import cassandra from 'cassandra-driver'
import { v4 } from 'uuid'
import type { Deadline } from '#src/base/runtime-port.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import {
  openCassandraSessionStore,
  withCassandraValues,
} from '#src/backend/storage/cassandra/open-session-store.ts'
import type { CassandraOptions } from '#src/backend/storage/cassandra/options.ts'
import type { OpenedStore } from '#src/backend/storage/opened-store.ts'
import { CASSANDRA_IS_DISPOSABLE } from './settings.ts'
import { noStoreEvents } from '../no-events.ts'

/** Generous, so that a busy machine never reaches it. */
export const TIMEOUT_MS = 120_000

/** Returns the test cluster's hosts as `host:port`. Jest's global setup starts a cluster unless one is configured. */
export function testHosts(): string[] {
  const list = process.env['CASSANDRA_TEST_HOSTS']
  if (!list) {
    throw new Error('CASSANDRA_TEST_HOSTS is not set: run these tests by `npm test`, or name a Cassandra')
  }
  return list.split(',').map((host) => (host.includes(':') ? host : `${host}:9042`))
}

export function cassandraOptions(keyspace: string): CassandraOptions {
  return {
    contactPoints: testHosts(),
    keyspace,
    consistency: 'QUORUM',
    serialConsistency: 'SERIAL',
    timeoutMs: TIMEOUT_MS,
    connectTimeoutMs: TIMEOUT_MS,
    sessionSettings: DEFAULT_SESSION_SETTINGS,
  }
}

/** A keyspace for one test file, with direct CQL access that bypasses the store. */
export interface TestKeyspace extends AsyncDisposable {
  readonly name: string
  readonly options: CassandraOptions
  /** The variables for a server or command that uses this keyspace. */
  readonly env: Readonly<Record<string, string>>
  open(changed?: Partial<CassandraOptions>): Promise<OpenedStore>
  cql(query: string, params?: readonly unknown[]): Promise<cassandra.types.Row[]>
  drop(): Promise<void>
}

export const runtime = systemRuntime()

/** The keyspaces that earlier tests in this process got from `emptyKeyspace`, and no longer use. */
const unusedNames: string[] = []

const newName = () => `test_${v4().replaceAll('-', '').slice(0, 16)}`

/**
 * Returns a keyspace that does not exist yet. Prefer `emptyKeyspace`, unless the test creates or changes the schema.
 */
export function testKeyspace(): Promise<TestKeyspace> {
  return connectTo(newName())
}

/**
 * Returns a keyspace that has every table, but no data and no settings.
 * Keyspaces are reused, because creating one takes seconds, and longer with every table that the node already has.
 * Stop everything that uses it before you drop it.
 */
export async function emptyKeyspace(): Promise<TestKeyspace> {
  const reusedName = unusedNames.pop()
  const name = reusedName ?? newName()
  const isDisposable = Boolean(process.env[CASSANDRA_IS_DISPOSABLE])
  const keyspace = await connectTo(name, () => isDisposable && unusedNames.push(name))

  if (reusedName) {
    const tables = await keyspace.cql('SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?', [
      name,
    ])
    const names = tables.map((row) => row['table_name']).filter((table) => table !== 'schema_steps')
    await Promise.all(names.map((table) => keyspace.cql(`TRUNCATE KS.${table}`)))
    return keyspace
  }

  // Without durable writes, Cassandra does not flush a table before it truncates it.
  const replication = "{'class': 'SimpleStrategy', 'replication_factor': 1}"
  await keyspace.cql(`CREATE KEYSPACE ${name} WITH replication = ${replication} AND durable_writes = false`)
  await withCassandraValues(keyspace.options, runtime, silentLogger, async () => {})
  return keyspace
}

async function connectTo(name: string, onDrop = (): unknown => undefined): Promise<TestKeyspace> {
  const options = cassandraOptions(name)
  const client = new cassandra.Client({
    contactPoints: testHosts(),
    policies: { loadBalancing: new cassandra.policies.loadBalancing.RoundRobinPolicy() },
    socketOptions: { readTimeout: TIMEOUT_MS, connectTimeout: TIMEOUT_MS },
  })
  await client.connect()
  let isDropped = false
  const drop = async () => {
    // A second call would offer the keyspace to two tests at once.
    if (isDropped) return
    isDropped = true

    if (!process.env[CASSANDRA_IS_DISPOSABLE]) await client.execute(`DROP KEYSPACE IF EXISTS ${name}`)
    await client.shutdown()
    onDrop()
  }
  return {
    name,
    options,
    env: {
      STORAGE: 'cassandra',
      CASSANDRA_HOSTS: testHosts().join(),
      CASSANDRA_KEYSPACE: name,
      CASSANDRA_TIMEOUT_SECONDS: '60',
      STORAGE_WAIT_SECONDS: '600',
    },
    open: (changed = {}) =>
      openCassandraSessionStore({ ...options, ...changed }, runtime, noStoreEvents, silentLogger),
    cql: async (query, params = []) => {
      const text = query.replaceAll('KS.', `${name}.`)
      return (await client.execute(text, [...params], { prepare: params.length > 0 })).rows
    },
    drop,
    [Symbol.asyncDispose]: drop,
  }
}

/** Runs one call with a separate deadline. */
export async function inTime<T>(ms: number, work: (deadline: Deadline) => Promise<T>): Promise<T> {
  const deadline = runtime.deadline(ms)
  try {
    return await work(deadline)
  } finally {
    deadline.dispose()
  }
}
