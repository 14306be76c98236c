import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { LONG_TTL_MS } from '#src/backend/matches/async/async-match.ts'
import { reminderKey } from '#src/backend/matches/reminders/reminders.ts'
import { RECORD_KINDS, type StoreRecord } from '#src/backend/storage/transfer.ts'
import { SeededRandom } from '#src/base/rng.ts'
import { parseExactly } from '../properties.ts'
import { Client, History } from './client.ts'
import { playOrdinaryMatch, playWithNamesOfKind, revisit, SCENARIOS } from './scenarios.ts'
import { rowName, startStoredServer } from './stored-server.ts'
import {
  createEmbedded,
  expectRoundTrip,
  expectSame,
  exportFrom,
  importInto,
  readRecords,
  type Store,
} from './transfer.ts'

const DAY_MS = 24 * 3_600_000
/** Longer than the first delay of every sweep. */
const SWEEP_MS = 120_000

/** The kinds of strings that must reach the store, so that stricter validation cannot make the campaign pointless. */
const STRING_KINDS: Readonly<Record<string, RegExp>> = {
  'a control character': /\p{Cc}/u,
  'NUL before a control character': /\0\p{Cc}/u,
  'a delimiter': /[ :/|]/,
  'a character outside the BMP': /[\u{10000}-\u{10ffff}]/u,
  'at least 64 characters': /^.{64}/s,
}

export interface AftermathCampaign {
  readonly title: string
  readonly seed: number
  /** How many times each scenario runs. */
  readonly rounds: number
  /** Creates an empty store. The default is an embedded store. */
  readonly createStore?: (cleanup: AsyncDisposableStack) => Promise<Store>
}

/** Fills a store through the API with hostile strings, and then checks everything that happens to them later. */
export function fuzzAftermath({ title, seed, rounds, createStore }: AftermathCampaign): void {
  describe(title, () => {
    const cleanup = new AsyncDisposableStack()
    let store: Store
    let filled: Filled
    /** A failed export must not hide the results of the tests that do not need it. */
    let exported: Promise<string>

    beforeAll(async () => {
      store = (await createStore?.(cleanup)) ?? createEmbedded(cleanup)
      filled = await fill(store, seed, rounds)
      exported = exportFrom(store, cleanup)
      await exported.catch(() => {})
    })
    afterAll(() => cleanup.disposeAsync())

    it('accepts hostile strings of every kind', () => {
      const { accepted } = filled.history
      const count = (field: string, kind: RegExp) =>
        accepted.filter((one) => one.field === field && kind.test(one.value)).length

      const missing = ['pool', 'update_id', 'data', 'profile', 'move'].flatMap((field) =>
        Object.entries(STRING_KINDS)
          .filter(([, kind]) => count(field, kind) === 0)
          .map(([name]) => `${field} with ${name}`),
      )
      expect(missing).toEqual([])
      expect(count('user_id', /\P{ASCII}/u)).toBeGreaterThan(rounds)
    })

    it('exports exactly what it has acknowledged, which includes every kind of record', async () => {
      const records = readRecords(await exported)
      const { sessions, scores } = filled.history

      expectSame(records.flatMap(describeAcknowledged), [
        ...filled.rows.entries().map(([name, data]) => `${name} ${data}`),
        ...sessions.entries().map((session) => rowName('sessions', ...session)),
        ...scores.entries().map(([id, metadata]) => rowName('scores', id, JSON.stringify(metadata))),
      ])
      // A new table needs a scenario that writes to it.
      expect(new Set(records.map(({ kind }) => kind))).toEqual(new Set(Object.keys(RECORD_KINDS)))
    })

    it('loses nothing in an import into the embedded store', async () =>
      expectRoundTrip(await exported, createEmbedded(cleanup)))

    it('keeps working after the longest TTL', () => checkFuture(store, filled, seed))

    if (!createStore) return

    it('loses nothing in an import into the same kind of store', async () =>
      expectRoundTrip(await exported, await createStore(cleanup)))

    it('leaves data that expires in the embedded store', async () =>
      checkFuture(await importInto(createEmbedded(cleanup), await exported), filled, seed))
  })
}

type Filled = Awaited<ReturnType<typeof fill>>

/** Runs all scenarios at once, and stops the server. */
async function fill({ env }: Store, seed: number, rounds: number) {
  const history = new History()
  await using server = await startStoredServer(env, Date.now(), seed)

  const runs = Object.entries(SCENARIOS).flatMap(([name, scenario]) =>
    Array.from({ length: rounds }, (_, round) =>
      scenario(new Client(server, history, new SeededRandom(seed, `${name} ${round}`))),
    ),
  )
  // A short campaign could miss a kind by chance.
  for (const [name, kind] of Object.entries(STRING_KINDS))
    runs.push(playWithNamesOfKind(new Client(server, history, new SeededRandom(seed, name)), kind))

  await server.run(Promise.all(runs)).finally(() => server.check())
  return { history, rows: server.rows, endedAtMs: server.runtime.wallNowMs() }
}

/** On the next day, sessions expire and reminders are due. After the longest TTL, the sweeps delete everything. */
async function checkFuture(store: Store, filled: Filled, seed: number): Promise<void> {
  await checkServerAt(filled.endedAtMs + DAY_MS, store, filled, seed + 1)

  // A sweep would otherwise read one partition for each hour since its cursor.
  await store.expireCursors?.()
  const laterMs = filled.endedAtMs + LONG_TTL_MS + 2 * DAY_MS
  await checkServerAt(laterMs, store, filled, seed + 2)

  const remains = (record: StoreRecord) =>
    record.kind === 'sessions'
      ? filled.history.sessions.has(record.session.sessionId)
      : !store.expireCursors && 'expiresAtMs' in record && record.expiresAtMs < laterMs
  // The export uses the real time, so it includes the rows that have expired but have not been deleted.
  await using cleanup = new AsyncDisposableStack()
  const records = readRecords(await exportFrom(store, cleanup))
  expect(records.filter(remains).slice(0, 5)).toEqual([])
}

/** Starts a server at this time, lets every sweep run, brings the users back, and plays ordinary matches. */
async function checkServerAt(nowMs: number, { env }: Store, filled: Filled, seed: number): Promise<void> {
  await using server = await startStoredServer(env, nowMs, seed)
  const client = new Client(server, new History(), new SeededRandom(seed, 'ordinary'))

  await server.run(server.runtime.sleep(SWEEP_MS))
  server.check()
  expect(await server.run(server.request('GET /ready'))).toMatchObject({ status: 200 })

  const cursors = [...filled.rows.keys()].filter((name) => name.startsWith('["match_cursors"'))
  expect(cursors.filter((name) => (server.rows.get(name) ?? '') < reminderKey(nowMs))).toEqual([])

  const matches = ['live', 'daily'].map((queue) => playOrdinaryMatch(client, queue, `at-${nowMs}`))
  const visits = new Set(filled.history.sessions.values()).values().map((userId) => revisit(client, userId))
  await server.run(Promise.all([...visits, ...matches])).finally(() => server.check())
}

/** Returns nothing for the kinds of records whose writes the campaign does not keep track of. */
function describeAcknowledged(record: StoreRecord): string[] {
  if ('partition' in record) return [`${rowName(record.kind, record.partition, record.key)} ${record.value}`]
  if ('data' in record) return [`${rowName(record.kind, record.key)} ${record.data}`]
  if (record.kind === 'sessions')
    return [rowName('sessions', record.session.sessionId, record.session.userId)]
  if (record.kind !== 'scores') return []
  return [rowName('scores', record.id, JSON.stringify(parseExactly(record.metadata ?? '{}')))]
}
