import cassandra from 'cassandra-driver'
import { afterAll, beforeAll } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import type { PlayerWrite } from '#src/backend/players/player-row.ts'
import { connect, type Connection } from '#src/backend/storage/cassandra/connection/connect.ts'
import { consistencyLevels } from '#src/backend/storage/cassandra/connection/levels.ts'
import { DriverPlayerTables } from '#src/backend/storage/cassandra/players/driver-tables.ts'
import { CassandraPlayerStore } from '#src/backend/storage/cassandra/players/player-store.ts'
import {
  inTime,
  runtime,
  emptyKeyspace,
  type TestKeyspace,
  TIMEOUT_MS,
} from '#support/cassandra/keyspaces.ts'

export const SECOND = 1_000_000_000n
export const NOW = 1_700_000_000n * SECOND
export const HOUR_AHEAD = NOW + 3_600n * SECOND
export const RED = { text: '{"team":"red"}' }
export const BLUE = { text: '{"team":"blue"}' }

export let keyspace: TestKeyspace
export let connection: Connection

/** Gives the calling test file its own keyspace. */
export function usePlayerKeyspace(): void {
  beforeAll(async () => {
    keyspace = await emptyKeyspace()
    connection = await connect(keyspace.options, runtime, silentLogger)
  })
  afterAll(async () => {
    await connection.close()
    await keyspace.drop()
  })
}

interface Statement {
  readonly isRead: boolean
  readonly isScan: boolean
  /** False if the statement has to wait for another site. */
  readonly isLocal: boolean
  readonly isQuorum: boolean
}
type Intercept = (statement: Statement, send: () => Promise<unknown>) => Promise<unknown>

/** Returns the player store of a server that runs with LOCAL_QUORUM. Its statements pass through `intercept`. */
export function server(intercept: Intercept = (_, send) => send(), forWrites = connection) {
  const execute = (query: string, params: unknown[], options: cassandra.QueryOptions) => {
    const { consistency } = options
    const isLocal = consistency === cassandra.types.consistencies.localQuorum
    const isRead = query.startsWith('SELECT')
    const isScan = query.endsWith('ALLOW FILTERING')
    const { client } = isRead ? connection : forWrites
    return intercept(
      { isRead, isScan, isLocal, isQuorum: consistency === cassandra.types.consistencies.quorum },
      () => client.execute(query, params, options),
    )
  }
  let skippedMs = 0
  const levels = consistencyLevels({ ...keyspace.options, consistency: 'LOCAL_QUORUM' })
  const store = new CassandraPlayerStore({
    tables: new DriverPlayerTables({ execute } as unknown as cassandra.Client, keyspace.name, levels),
    runtime: { ...runtime, monotonicNowMs: () => runtime.monotonicNowMs() + skippedMs },
    log: silentLogger,
  })
  const best = () => inTime(TIMEOUT_MS, (deadline) => store.best(100, deadline))
  return {
    store,
    best,
    skipTime: (ms: number) => (skippedMs += ms),
    write: (id: string, score: bigint, more: Partial<PlayerWrite> = {}, now = NOW) =>
      inTime(TIMEOUT_MS, (deadline) => store.write(id, { score, metadata: 'keep', ...more }, now, deadline)),
    remove: (id: string, now = NOW) => inTime(TIMEOUT_MS, (deadline) => store.removeScore(id, now, deadline)),
    erase: (id: string) => inTime(TIMEOUT_MS, (deadline) => store.erase(id, NOW, NOW, deadline)),
    writeProtectedMetadata: (id: string, json: string, now = NOW) =>
      inTime(TIMEOUT_MS, (deadline) => store.writeProtectedMetadata(id, json, now, deadline)),
    readProtectedMetadata: (id: string) =>
      inTime(TIMEOUT_MS, (deadline) => store.readProtectedMetadata(id, deadline)),
    read: async (id: string) => (await inTime(TIMEOUT_MS, (deadline) => store.read([id], deadline))).get(id),
    /** Returns the scores with which the ranking lists the player. */
    ranked: async (id: string) =>
      (await best()).filter((player) => player.id === id).map(({ state }) => state.score),
  }
}

/** Returns a server whose writes reach the other sites only after `release`. */
export function distantServer() {
  const [sent, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const distant = server(async ({ isRead, isLocal }, send) => {
    if (isRead || isLocal) return send()
    sent.resolve()
    return released.promise.then(send)
  })
  return { ...distant, sent: sent.promise, release: released.resolve }
}

/**
 * Returns a server at a site that has not received any writes yet. Its statements run in order, so a write
 * is applied before the read that was sent in parallel with it.
 */
export function laggingServer() {
  let last: Promise<unknown> = Promise.resolve()
  return server(async ({ isRead, isLocal }, send) =>
    isRead && isLocal ? { rows: [] } : (last = last.then(send)),
  )
}

export const stamped = (seconds: number) => ({ stamp: NOW + BigInt(seconds) * SECOND })
