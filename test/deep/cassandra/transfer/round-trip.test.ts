import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { ROW_TTL_MS } from '#src/backend/matches/ports.ts'
import { hashId, REMOVAL_TTL_SECONDS, SessionErasedError } from '#src/backend/players/player-row.ts'
import { markerKey } from '#src/backend/storage/cassandra/deletion/session-deleter.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import type { OpenedStore } from '#src/backend/storage/opened-store.ts'
import { UNUSED_IMPORT } from '#src/backend/storage/transfer.ts'
import { msToNanos } from '#src/mesh/crdt/hlc.ts'
import { runtime, emptyKeyspace, type TestKeyspace } from '#support/cassandra/keyspaces.ts'
import { callCli } from '#support/cli.ts'
import { noStoreEvents } from '#support/no-events.ts'
import { readCassandraRows, readEmbeddedRows, tablesContaining } from '#support/stored-rows.ts'
import { FILLED_AT_MS, fillStore, SETTINGS, startCommand } from './fill-store.ts'

/** Every other table and column must be used by `fillStore`, and must survive a transfer. */
const NOT_TRANSFERRED = new Set([
  // The import creates the schema.
  'schema_steps',
  // Servers compute these again.
  'leaderboard_state',
  'active_session_hours.changed_at',
  'active_session_hours.counted_at',
  'active_session_hours.sessions',
  // These matter only to writes that are in flight, or that have not reached every replica.
  'deleted_sessions',
  'session_owners',
  'user_sessions.started_by',
  'user_sessions.ended_by',
  'user_sessions.kept_by',
])

const cleanup = new AsyncDisposableStack()
const folder = cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'gamemesh-transfer-'))).path
const deadline = cleanup.adopt(runtime.deadline(600_000), (held) => held.dispose())
afterAll(() => cleanup.disposeAsync())

/** The name of a data folder, or a keyspace. */
type Place = string | TestKeyspace

function run(place: Place, ...args: string[]) {
  const environment: Record<string, string> =
    typeof place === 'string'
      ? { DATA_DIR: place }
      : {
          ...place.env,
          CASSANDRA_KEYSPACE: place.name,
          CASSANDRA_REGION_TABLE: 'true',
        }
  return callCli(args, { folder, environment })
}

async function transfer(from: Place, to: Place): Promise<void> {
  const file = runtime.newId()
  expect(await run(from, 'export', file)).toEqual(expect.objectContaining({ status: 0 }))
  expect(await run(to, 'import', file)).toEqual(expect.objectContaining({ status: 0 }))
}

async function withStore(place: Place, use: (store: OpenedStore) => Promise<void>, clock = runtime) {
  const options = { sessionSettings: SETTINGS, regionTable: true }
  const store = await (typeof place === 'string'
    ? openEmbeddedSessionStore(
        { ...options, dataDir: join(folder, place) },
        clock,
        noStoreEvents,
        silentLogger,
      )
    : place.open(options))

  try {
    await store.recordVersion()
    await use(store)
  } finally {
    await store.close()
  }
}

/** The first server removes the import's marker. */
const isData = (row: string) => !row.includes(UNUSED_IMPORT)

async function dumpKeyspace(keyspace: TestKeyspace) {
  const tables = new Map<string, Record<string, unknown>[]>()

  for (const [table, rows] of await readCassandraRows(keyspace)) {
    if (NOT_TRANSFERRED.has(table)) continue
    const keep = (column: string, value: unknown) =>
      NOT_TRANSFERRED.has(`${table}.${column}`) ? undefined : value
    // An empty value in this table is a deleted one.
    const live = rows.filter((row) => table !== 'protected_metadata' || !row.includes('"value": ""'))
    tables.set(
      table,
      live.filter(isData).map((row) => JSON.parse(row, keep)),
    )
  }
  return tables
}

/** Ignores the order of JSON fields, and the expiry times, which Cassandra rounds. */
async function dumpFolder(name: string) {
  const tables = new Map<string, unknown[]>()
  const normalize = (row: string) => {
    const at = row.lastIndexOf(' {"')
    if (at < 0) return row

    const [fields = '', ...data] = row.slice(at).split('\n')
    return [row.slice(0, at), { ...JSON.parse(fields), expiresAtMs: undefined }, data]
  }

  for (const [table, rows] of await readEmbeddedRows(join(folder, name))) {
    // Only a running server's audit reads the markers of erased sessions.
    const kept = rows.filter((row) => !row.startsWith('erased ')).filter(isData)
    tables.set(table, kept.map(table === 'match-expiry' ? () => 'entry' : normalize))
  }
  return tables
}

/** Fills both stores with the same calls, and moves the data of each into a new store of the other kind. */
async function fillAndTransfer() {
  const original = cleanup.use(await emptyKeyspace())
  const imported = cleanup.use(await emptyKeyspace())
  const earlierClock = Object.assign(Object.create(runtime), { wallNowMs: () => FILLED_AT_MS })
  await withStore('original', (store) => fillStore(store, deadline), earlierClock)
  await withStore(original, (store) => fillStore(store, deadline))

  await transfer('original', imported)
  await transfer(original, 'imported')
  await transfer(imported, 'returned')

  return {
    original,
    imported,
    keyspaceRows: { original: await dumpKeyspace(original), imported: await dumpKeyspace(imported) },
    folderRows: { original: await dumpFolder('original'), imported: await dumpFolder('imported') },
  }
}

let stores: Awaited<ReturnType<typeof fillAndTransfer>>
beforeAll(async () => {
  stores = await fillAndTransfer()
})

describe('a transfer', () => {
  it('[OPS-700] is tested with every table and column, so that a new one cannot be forgotten', () => {
    const { keyspaceRows, folderRows } = stores
    const unusedTables = [...keyspaceRows.original, ...folderRows.original].filter(([, rows]) => !rows[0])
    const unusedColumns = [...keyspaceRows.original].flatMap(([table, rows]) =>
      Object.keys(rows[0] ?? {})
        .filter((column) => rows.every((row) => row[column] === null))
        .map((column) => `${table}.${column}`),
    )

    expect([...unusedTables, ...unusedColumns]).toEqual([])
  })

  it('[OPS-700] gives Cassandra the rows that servers would have written there', () => {
    expect(stores.keyspaceRows.imported).toEqual(stores.keyspaceRows.original)
  })

  it('[OPS-700] gives the embedded store the rows that servers would have written there', () => {
    expect(stores.folderRows.imported).toEqual(stores.folderRows.original)
  })

  it('[OPS-700] changes no stamp on the way to Cassandra and back', async () => {
    expect(await dumpFolder('returned')).toEqual(stores.folderRows.original)
  })

  it('[OPS-700] keeps the times at which rows expire', async () => {
    const { imported } = stores
    const [ticket] = await imported.cql('SELECT TTL(data) AS ttl FROM KS.tickets')
    const [removal] = await imported.cql(
      'SELECT TTL(deleted_at) AS ttl FROM KS.players WHERE player_hash = ?',
      [hashId('carol')],
    )
    const returned = (await readEmbeddedRows(join(folder, 'returned'))).get('match-rows')?.at(-1) ?? ''
    const ageSeconds = (Date.now() - FILLED_AT_MS) / 1_000

    // The tolerance is 50 seconds, and the rows are ten minutes old.
    expect(ticket?.['ttl']).toBeCloseTo(ROW_TTL_MS / 1_000 - ageSeconds, -2)
    expect(removal?.['ttl']).toBeCloseTo(REMOVAL_TTL_SECONDS - ageSeconds, -2)
    expect(Number(/"expiresAtMs":(\d+)/.exec(returned)?.[1])).toBeCloseTo(FILLED_AT_MS + ROW_TTL_MS, -5)
  })

  it.each([
    { table: 'matches', days: 60, query: "SELECT TTL(data) AS ttl FROM KS.matches WHERE match_id = 'async'" },
    {
      table: 'match_values',
      days: 460,
      query: "SELECT TTL(data) AS ttl FROM KS.match_values WHERE name = 'async'",
    },
    {
      table: 'match_log',
      days: 460,
      query: "SELECT TTL(value) AS ttl FROM KS.match_log WHERE bucket = 'async'",
    },
  ])('[OPS-700] keeps a row of $table for its $days days', async ({ table, days, query }) => {
    const expiresAtMs = FILLED_AT_MS + days * 86_400_000
    const [imported] = await stores.imported.cql(query)
    const rows = (await readEmbeddedRows(join(folder, 'returned'))).get('match-rows')
    const returned = rows?.find((row) => row.startsWith(table) && row.includes('async')) ?? ''

    expect(Date.now() + imported?.['ttl'] * 1_000).toBeCloseTo(expiresAtMs, -5)
    expect(Number(/"expiresAtMs":(\d+)/.exec(returned)?.[1])).toBeCloseTo(expiresAtMs, -5)
  })

  it.each(['embedded', 'Cassandra'])('[OPS-700] leaves data that the %s store can query and change', (kind) =>
    withStore(kind === 'embedded' ? 'imported' : stores.imported, async (store) => {
      const { players, matches } = store
      const now = msToNanos(Date.now())
      const ranking = async () => (await players.best(10, deadline)).map(({ id }) => id)

      expect(await store.start(startCommand('bob', 'second'), deadline)).toMatchObject({ outcome: 'resumed' })
      expect(await store.countActive('eu', deadline)).toBe(2)
      await store.exit(startCommand('bob').sessionId, Date.now(), deadline)
      expect(await store.countActive('eu', deadline)).toBe(1)
      expect(await store.start(startCommand('bob', 'third'), deadline)).toMatchObject({ outcome: 'created' })

      expect(await ranking()).toEqual(['alice', 'carol', 'bob'])
      await players.write('alice', { score: 0n, metadata: 'keep' }, now, deadline)
      expect(await ranking()).toEqual(['carol', 'alice', 'bob'])

      const lateScore = { score: 1n, metadata: 'keep', sessionStartedAtMs: FILLED_AT_MS } as const
      await expect(players.write('erased', lateScore, now, deadline)).rejects.toThrow(SessionErasedError)

      await matches.compareAndSet('matches', 'key', 7, { version: 8, data: 'next' }, deadline)
      expect(await matches.read('matches', 'key', 'local', deadline)).toEqual({ version: 8, data: 'next' })
    }),
  )

  it('[OPS-700] does not revive a session whose erasure was interrupted', async () => {
    const { original } = stores
    const command = startCommand('half-erased')
    await withStore(original, async (store) => void (await store.start(command, deadline)))
    await original.cql('INSERT INTO KS.deleted_sessions (hash, deleted_through) VALUES (?, ?)', [
      markerKey(command),
      FILLED_AT_MS * 1_000 + 500,
    ])

    await transfer(original, 'after-erasure')

    expect(tablesContaining(await readEmbeddedRows(join(folder, 'after-erasure')), ['half-erased'])).toEqual(
      [],
    )
  })

  it('[OPS-701] does not export a mistyped keyspace as an empty one', async () => {
    expect(await run({ ...stores.original, name: 'mistyped' }, 'export', 'mistyped')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('keyspace mistyped does not exist'),
    })
  })

  it('[OPS-702] rejects a keyspace that has other data', async () => {
    await run('original', 'export', 'rejected')

    expect(await run(stores.original, 'import', 'rejected')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('already has data'),
    })
  })
})
