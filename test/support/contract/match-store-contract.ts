import { randomUUID } from 'node:crypto'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import type {
  EntryTable,
  Expiring,
  MatchStore,
  MatchTable,
  VersionedRow,
} from '#src/backend/matches/ports.ts'
import { OutcomeUnknownError } from '#src/backend/storage/errors.ts'
import { OperatingError } from '#src/base/errors.ts'
import { type Deadline, type Runtime, withDeadline } from '#src/base/runtime-port.ts'

export interface MatchStoresUnderTest {
  readonly runtime: Runtime
  /** Two servers that share one store. */
  readonly stores: readonly [MatchStore, MatchStore]
  /** A store that runs in virtual time uses this to advance the clock until the call has settled. */
  readonly settle?: <T>(call: Promise<T>) => Promise<T>
  dispose(): Promise<void>
}

const DEADLINE_MS = 60_000
const TABLES = ['tickets', 'matches', 'match_values'] as const
/** Ticket versions start at a timestamp in microseconds. */
const FIRST_VERSION = 1_800_000_000_000_001

export const row = (version: number, data = `{"n":${version}}`): VersionedRow => ({ version, data })

/** Wraps a store so that each call gets its own deadline. */
export function matchStoreClient(
  store: MatchStore,
  { runtime, settle = (call) => call }: Pick<MatchStoresUnderTest, 'runtime' | 'settle'>,
) {
  const call = <T>(work: (deadline: Deadline) => Promise<T>) =>
    settle(withDeadline(runtime, DEADLINE_MS, work))
  return {
    read: (table: MatchTable, key: string, level: 'local' | 'serial' = 'serial') =>
      call((deadline) => store.read(table, key, level, deadline)),
    write: (table: MatchTable, key: string, expected: number | undefined, next: VersionedRow & Expiring) =>
      call((deadline) => store.compareAndSet(table, key, expected, next, deadline)),
    deleteTicket: (userId: string, expected: number) =>
      call((deadline) => store.deleteTicket(userId, expected, deadline)),
    put: (
      partition: string,
      key: string,
      value = '',
      table: EntryTable = 'match_reminders',
      ttlMs?: number,
    ) => call((deadline) => store.putEntry(table, partition, { key, value, ttlMs }, deadline)),
    list: async (partition: string, after = '', limit = 100, table: EntryTable = 'match_reminders') =>
      (await call((deadline) => store.listEntries(table, partition, after, limit, deadline))).map(
        ({ key, value }) => key + value,
      ),
  }
}

/** The behavior that every `MatchStore` must have. Expiry is tested per store, because Cassandra has its own clock. */
export function matchStoreContract(name: string, open: () => Promise<MatchStoresUnderTest>): void {
  describe(`match store: ${name}`, () => {
    let opened: MatchStoresUnderTest
    let a: ReturnType<typeof matchStoreClient>
    let b: typeof a
    beforeAll(async () => {
      opened = await open()
      a = matchStoreClient(opened.stores[0], opened)
      b = matchStoreClient(opened.stores[1], opened)
    })
    afterAll(() => opened.dispose())

    describe.each(TABLES)('%s', (table) => {
      it('[MATCH-30] creates a row only if it does not exist', async () => {
        const key = randomUUID()
        expect(await a.write(table, key, 0, row(1))).toBe(false)
        expect(await b.read(table, key)).toBeUndefined()
        expect(await a.write(table, key, undefined, row(1))).toBe(true)
        expect(await b.write(table, key, undefined, row(2))).toBe(false)
        expect(await b.read(table, key)).toEqual(row(1))
        expect(await a.read(table, key, 'local')).toEqual(row(1))
      })

      it('[MATCH-30] replaces a row only if it has exactly the expected version', async () => {
        const key = randomUUID()
        const next = row(FIRST_VERSION + 1)
        await a.write(table, key, undefined, row(FIRST_VERSION))
        expect(await b.write(table, key, FIRST_VERSION - 1, next)).toBe(false)
        expect(await b.write(table, key, FIRST_VERSION + 1, next)).toBe(false)
        expect(await b.write(table, key, FIRST_VERSION, next)).toBe(true)
        expect(await a.write(table, key, FIRST_VERSION, row(7))).toBe(false)
        expect(await a.read(table, key)).toEqual(next)
      })

      it('[MATCH-30] applies at most one of several concurrent writes', async () => {
        const key = randomUUID()
        await a.write(table, key, undefined, row(1))
        const outcomes = await Promise.all(
          [a, b, a, b].map((server, index) =>
            server.write(table, key, 1, row(2, String(index))).catch((error: unknown) => {
              // Contention can make a conditional write time out in Cassandra.
              if (error instanceof OutcomeUnknownError) return 'unknown'
              throw error
            }),
          ),
        )
        const stored = await b.read(table, key)
        const winner = stored?.version === 2 ? Number(stored.data) : undefined
        expect(outcomes.filter((_, index) => index !== winner)).not.toContain(true)
        if (winner === undefined) expect(outcomes).toContain('unknown')
        else expect(outcomes[winner]).not.toBe(false)
      })

      it('[MATCH-30] stores a large row under a non-ASCII key', async () => {
        const key = `${randomUUID()} 'игрок' 🎲`
        const large = row(1, JSON.stringify({ state: '🎲"\\'.repeat(10_000) }))
        await a.write(table, key, undefined, large)
        expect(await b.read(table, key)).toEqual(large)
      })

      it('[MATCH-30] does not write after the deadline has passed', async () => {
        const { runtime, stores, settle = (call) => call } = opened
        const [key, deadline] = [randomUUID(), runtime.deadline(DEADLINE_MS)]
        deadline.cancel('the caller disconnected')
        const write = stores[0].compareAndSet(table, key, undefined, row(1), deadline)
        const error = await settle(write.catch((reason: unknown) => reason))
        expect(error).toBeInstanceOf(OperatingError)
        expect(error).not.toBeInstanceOf(OutcomeUnknownError)
        expect(await b.read(table, key)).toBeUndefined()
      })
    })

    it('[MATCH-30] deletes a ticket only if it has the expected version, and keeps a match with the same key', async () => {
      const key = randomUUID()
      for (const table of TABLES) expect(await a.write(table, key, undefined, row(FIRST_VERSION))).toBe(true)
      expect(await b.deleteTicket(key, FIRST_VERSION - 1)).toBe(false)
      expect(await b.deleteTicket(key, FIRST_VERSION)).toBe(true)
      expect(await a.deleteTicket(key, FIRST_VERSION)).toBe(false)
      expect(await a.read('tickets', key)).toBeUndefined()
      expect(await a.read('matches', key)).toEqual(row(FIRST_VERSION))
    })

    it('[MATCH-30] rejects a late claim on a deleted ticket, and accepts a new ticket', async () => {
      const key = randomUUID()
      await a.write('tickets', key, undefined, row(1))
      await a.deleteTicket(key, 1)
      expect(await b.write('tickets', key, 1, row(2))).toBe(false)
      expect(await b.write('tickets', key, undefined, row(FIRST_VERSION))).toBe(true)
      expect(await a.read('tickets', key)).toEqual(row(FIRST_VERSION))
    })

    it('accepts a longer TTL for a row or an entry, and does not return it', async () => {
      const [key, ttlMs] = [randomUUID(), 460 * 86_400_000]
      await a.write('tickets', key, undefined, row(1))
      expect(await b.write('tickets', key, 1, { ...row(2), ttlMs })).toBe(true)
      await b.put(key, '10', ' value', 'match_reminders', ttlMs + 0.5)

      expect(await a.read('tickets', key)).toEqual(row(2))
      expect(await a.list(key)).toEqual(['10 value'])
    })

    it('[MATCH-95] lists a partition’s entries in order and in pages, with the last value of each', async () => {
      const partition = randomUUID()
      await Promise.all([a.put(partition, '30'), b.put(partition, '10', ' old'), a.put(partition, '20')])
      await b.put(partition, '10', ' new')
      await a.put(`${partition} 1`, '15')
      await a.put(partition, '25', '', 'match_heartbeats')
      expect(await a.list(partition)).toEqual(['10 new', '20', '30'])
      expect(await b.list(partition, '10', 1)).toEqual(['20'])
      expect(await b.list(partition, '30')).toEqual([])
      expect(await b.list(partition, '', 100, 'match_heartbeats')).toEqual(['25'])
    })

    it('[RULES-830] stores a large chunk of a log, and lets another server overwrite it', async () => {
      const [matchId, chunk] = [randomUUID(), '"7♣"'.repeat(5_000)]
      await a.put(matchId, '0000', 'lost', 'match_log')
      await b.put(matchId, '0000', chunk, 'match_log')
      expect(await a.list(matchId, '', 16, 'match_log')).toEqual([`0000${chunk}`])
    })
  })
}
