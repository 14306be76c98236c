import { expect } from '@jest/globals'
import * as fc from 'fast-check'
import { v4 } from 'uuid'
import { ENTRY_TTL_MS, type EntryTable, type MatchTable } from '#src/backend/matches/ports.ts'
import { isUserId } from '#src/backend/sessions/session.ts'
import { MAX_KEY_BYTES } from '#src/backend/storage/keys.ts'
import type { OpenedStore } from '#src/backend/storage/opened-store.ts'
import { Deadline } from '#src/base/runtime-port.ts'
import { msToNanos } from '#src/mesh/crdt/hlc.ts'
import { hostileString } from './hostile-strings.ts'

const ROW_TABLES: readonly MatchTable[] = ['tickets', 'matches', 'match_cursors', 'match_values']
const ENTRY_TABLES = Object.keys(ENTRY_TTL_MS) as EntryTable[]
const SHARED_PARTITION = 'shared'
const ALL = 10_000

/** Two strings that a store could confuse are rarely generated together. */
const LOOK_ALIKES = [
  '',
  '\uffff0000',
  '\ud800',
  '\udc00',
  '\ufffd',
  '\uffffd800',
  '\uffff',
  '\u{10ffff}',
  'a'.repeat(MAX_KEY_BYTES),
]

/** Jest's timeout ends a test that hangs. */
const deadline = new Deadline(
  () => 0,
  60_000,
  () => () => {},
)

export function hostileKeys(count: number): fc.Arbitrary<string[]> {
  return fc
    .array(hostileString, { maxLength: count, size: 'max' })
    .map((keys) => [...new Set([...LOOK_ALIKES, ...keys])])
}

/** Uses each string as every kind of key that a caller can choose. Each value is the string's index. */
export async function writeKeys(store: OpenedStore, keys: readonly string[]): Promise<void> {
  await writeMatchKeys(store, keys)
  await Promise.all(keys.map((key, index) => writePlayer(store, key, index)))
}

export async function writeMatchKeys(
  { matches }: OpenedStore,
  keys: readonly string[],
  ttlMs?: number,
): Promise<void> {
  const write = async (key: string, index: number) => {
    const value = String(index)
    for (const table of ROW_TABLES)
      expect(
        await matches.compareAndSet(table, key, undefined, { version: 1, data: value, ttlMs }, deadline),
      ).toBe(true)
    for (const table of ENTRY_TABLES) {
      await matches.putEntry(table, key, { key: key || 'only', value, ttlMs }, deadline)
      if (key !== '') await matches.putEntry(table, SHARED_PARTITION, { key, value, ttlMs }, deadline)
    }
  }
  await Promise.all(keys.map(write))
}

/** A user ID is validated, so the store must either keep a string or reject it. */
async function writePlayer(store: OpenedStore, id: string, index: number): Promise<void> {
  const nowMs = Date.now()
  const command = {
    sessionId: v4(),
    userId: id,
    region: 'eu',
    nowMs,
    idFrom: 'here',
    mayRepeat: false,
  } as const
  const outcomes = await Promise.allSettled([
    store.start(command, deadline),
    store.players.write(id, { score: BigInt(index), metadata: 'keep' }, msToNanos(nowMs), deadline),
    store.players.writeProtectedMetadata(id, String(index), msToNanos(nowMs), deadline),
  ])

  const [session, ...player] = outcomes.map(({ status }) => status === 'fulfilled')
  if (!id.isWellFormed() || isUserId(id)) expect(session).toBe(isUserId(id))
  expect(player).toEqual([id.isWellFormed(), id.isWellFormed()])
}

export async function expectKeys(store: OpenedStore, keys: readonly string[]): Promise<void> {
  await expectMatchKeys(store, keys)

  const ids = keys.filter((key) => key.isWellFormed())
  const best = await store.players.best(ids.length, deadline)
  expect(best.map(({ id }) => id)).toEqual(ids.toReversed())

  for (const id of ids) {
    expect(await store.players.readProtectedMetadata(id, deadline)).toBe(String(keys.indexOf(id)))
    if (!isUserId(id)) continue
    const { sessions } = await store.listByUser({ userId: id, nowMs: Date.now(), limit: 2 }, deadline)
    expect(sessions).toMatchObject([{ userId: id }])
  }
}

async function expectMatchKeys(store: OpenedStore, keys: readonly string[]): Promise<void> {
  const values = new Map(keys.map((key, index) => [key, String(index)]))
  const entries = new Map([...values].filter(([key]) => key !== ''))

  expect(await readMatchKeys(store, keys)).toEqual({
    rows: ROW_TABLES.map(() => [...values.values()]),
    partitions: ENTRY_TABLES.map(() => [...values].map(([key, value]) => [{ key: key || 'only', value }])),
    shared: ENTRY_TABLES.map(() => entries),
    scanned: values,
  })
}

export async function expectNoMatchKeys(store: OpenedStore, keys: readonly string[]): Promise<void> {
  expect(await readMatchKeys(store, keys)).toEqual({
    rows: ROW_TABLES.map(() => keys.map(() => undefined)),
    partitions: ENTRY_TABLES.map(() => keys.map(() => [])),
    shared: ENTRY_TABLES.map(() => new Map()),
    scanned: new Map(),
  })
}

async function readMatchKeys({ matches }: OpenedStore, keys: readonly string[]) {
  const readRows = (table: MatchTable) =>
    Promise.all(keys.map(async (key) => (await matches.read(table, key, 'serial', deadline))?.data))
  const readPartitions = (table: EntryTable) =>
    Promise.all(keys.map((key) => matches.listEntries(table, key, '', ALL, deadline)))

  // Pages of one entry make every key a cursor.
  async function readShared(table: EntryTable): Promise<Map<string, string>> {
    const found = new Map<string, string>()
    for (let after = ''; ;) {
      const [entry] = await matches.listEntries(table, SHARED_PARTITION, after, 1, deadline)
      if (!entry) return found
      expect(found.has(entry.key)).toBe(false)
      found.set(entry.key, entry.value)
      after = entry.key
    }
  }

  const scanned = new Map<string, string>()
  let cursor: string | undefined
  do {
    const { rows, next } = await matches.scanMatches(cursor, deadline)
    for (const { matchId, data } of rows) scanned.set(matchId, data)
    cursor = next
  } while (cursor !== undefined)

  return {
    rows: await Promise.all(ROW_TABLES.map(readRows)),
    partitions: await Promise.all(ENTRY_TABLES.map(readPartitions)),
    shared: await Promise.all(ENTRY_TABLES.map(readShared)),
    scanned,
  }
}
