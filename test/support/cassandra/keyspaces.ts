import cassandra from 'cassandra-driver'
import { v4 } from 'uuid'
import type { Deadline } from '../../../src/base/runtime-port.ts'
import { silentLogger } from '../../../src/base/logger-port.ts'
import { systemRuntime } from '../../../src/platform/system-runtime.ts'
import { DEFAULT_SESSION_SETTINGS } from '../../../src/backend/sessions/session.ts'
import { openCassandraSessionStore } from '../../../src/backend/storage/cassandra/open-session-store.ts'
import type { CassandraOptions } from '../../../src/backend/storage/cassandra/options.ts'
import type { OpenedStore } from '../../../src/backend/storage/opened-store.ts'
import { CASSANDRA_IS_DISPOSABLE } from './settings.ts'
import { noStoreEvents } from '../no-events.ts'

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
    timeoutMs: 20_000,
    sessionSettings: DEFAULT_SESSION_SETTINGS,
  }
}

/** A keyspace for one test file, with direct CQL access that bypasses the store. */
export interface TestKeyspace {
  readonly name: string
  readonly options: CassandraOptions
  open(changed?: Partial<CassandraOptions>): Promise<OpenedStore>
  cql(query: string, params?: readonly unknown[]): Promise<cassandra.types.Row[]>
  drop(): Promise<void>
}

const STATEMENT_TIMEOUT_MS = 30_000

export const runtime = systemRuntime()

export async function testKeyspace(): Promise<TestKeyspace> {
  const name = `test_${v4().replaceAll('-', '').slice(0, 16)}`
  const options = cassandraOptions(name)
  const client = new cassandra.Client({
    contactPoints: testHosts(),
    policies: { loadBalancing: new cassandra.policies.loadBalancing.RoundRobinPolicy() },
    socketOptions: { readTimeout: STATEMENT_TIMEOUT_MS },
  })
  await client.connect()
  return {
    name,
    options,
    open: (changed = {}) =>
      openCassandraSessionStore({ ...options, ...changed }, runtime, noStoreEvents, silentLogger),
    cql: async (query, params = []) => {
      const text = query.replaceAll('KS.', `${name}.`)
      return (await client.execute(text, [...params], { prepare: params.length > 0 })).rows
    },
    drop: async () => {
      if (!process.env[CASSANDRA_IS_DISPOSABLE]) await client.execute(`DROP KEYSPACE IF EXISTS ${name}`)
      await client.shutdown()
    },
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
