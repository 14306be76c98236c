import { describe, expect, it } from '@jest/globals'
import { ByteBudgets, WINDOWS } from '#src/backend/admission/byte-budgets.ts'
import { MAX_EVENT_LOG_BYTES, MAX_TAIL_BYTES } from '#src/backend/matches/log/match-log.ts'
import { MAX_RULES_STATE_BYTES, MAX_STATE_BYTES } from '#src/backend/matches/match-config.ts'
import type { MatchStore } from '#src/backend/matches/ports.ts'
import type { PlayerStore } from '#src/backend/players/player-store.ts'
import { meterMatchStore, meterPlayerStore } from '#src/backend/wiring/metered-stores.ts'
import type { ByteBudget, Transfer } from '#src/base/byte-budget.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryMatchStore, testQueues } from '#support/memory-matches.ts'

const TINY_BYTES = 900

/** The guests at one address, and a store that is 150 ms away. */
function distantSchool(maxStateBytes: number) {
  const { runtime, advance } = manualRuntime()
  const budgets = new ByteBudgets(runtime)
  const link = { bytes: 0, peakBytes: 0 }
  const read: MatchStore['read'] = async (_table, key) => {
    const data = 'x'.repeat(Number(key))
    link.bytes += data.length
    link.peakBytes = Math.max(link.peakBytes, link.bytes)
    await runtime.sleep(150)
    link.bytes -= data.length
    return { version: 1, data }
  }
  const store = meterMatchStore({ ...memoryMatchStore(), read }, testQueues({ maxStateBytes }))

  /** All guests list their matches at once. Returns the number of lists that fail. */
  async function list(guestCount: number, matchCount: number, rowBytes: number): Promise<number> {
    const lists = Array.from({ length: guestCount }, async (_, index) => {
      const payer = { userId: `guest-${index}`, address: 'school', hasReserve: false }
      const deadline = runtime.deadline(5_000, { budget: budgets.open(payer).admit('read') })
      const readRow = () => store.read('matches', String(rowBytes), 'local', deadline)
      await Promise.all(Array.from({ length: matchCount }, readRow))
    })
    const outcomes = Promise.allSettled(lists)
    await advance(6_000)
    return (await outcomes).filter(({ status }) => status === 'rejected').length
  }

  return { link, list }
}

it('[LOAD-2360] serves 144 lists of 20 tiny matches at once', async () => {
  const { list } = distantSchool(MAX_STATE_BYTES)
  await list(1, 20, TINY_BYTES)

  expect(await list(144, 20, TINY_BYTES)).toBe(0)
})

it.each([
  [4, MAX_STATE_BYTES],
  [8, MAX_RULES_STATE_BYTES / 2],
  [8, MAX_RULES_STATE_BYTES],
])(
  '[LOAD-2361] lets guests who have read tiny rows put at most %i windows of rows of %i bytes in flight',
  async (windowCount, maxStateBytes) => {
    const { link, list } = distantSchool(maxStateBytes)
    await list(10, 50, TINY_BYTES)

    await list(300, 5, maxStateBytes)
    expect(link.peakBytes).toBeLessThanOrEqual(windowCount * WINDOWS.read.maxBytes)
  },
)

describe('the bytes that a call is expected to transfer, and those that it pays for', () => {
  const KIB = 1024
  /** Has 100 bytes. */
  const JSON_TEXT = JSON.stringify('é'.repeat(49))
  const ROW = { version: 1, data: JSON_TEXT }

  function meteredStores() {
    const charges: [operation: string, expectedBytes: number, actualBytes: number][] = []
    const budgetFor = (operation: string) => ({
      owner: 'ann',
      admit: budgetFor,
      async transfer<T>({ call, expectedBytes, actualBytes }: Transfer<T>) {
        const expected = expectedBytes()
        const result = await call()
        charges.push([operation, expected, actualBytes(result)])
        return result
      },
    })
    const deadline = manualRuntime().runtime.deadline(5_000, {
      budget: budgetFor('read') as unknown as ByteBudget,
    })

    const matchStore = {
      read: async () => ROW,
      compareAndSet: async () => true,
      listEntries: async () => [{ value: JSON_TEXT }, { value: JSON_TEXT }],
    }
    const playerStore = {
      read: async (ids: string[]) => new Map(ids.map((id) => [id, { metadata: JSON_TEXT }])),
      readProtectedMetadata: async () => JSON_TEXT,
      write: async () => ({ metadata: JSON_TEXT }),
    }
    const matches = meterMatchStore(matchStore as unknown as MatchStore, testQueues({}))
    return { matches, players: meterPlayerStore(playerStore as unknown as PlayerStore), deadline, charges }
  }

  it("[LOAD-1911] are counted for a match's row and its log", async () => {
    const { matches, deadline, charges } = meteredStores()
    await matches.read('matches', 'id', 'local', deadline)
    await matches.compareAndSet('matches', 'id', 0, ROW, deadline)
    await matches.listEntries('match_log', 'id', '', 3, deadline)

    expect(charges).toEqual([
      ['read', 16 * KIB, 100],
      ['read', 100, 100],
      ['read', 3 * (MAX_TAIL_BYTES + MAX_EVENT_LOG_BYTES), 200],
    ])
  })

  it('are not counted for the other tables, whose rows are small', async () => {
    const { matches, deadline, charges } = meteredStores()
    await matches.read('tickets', 'ann', 'local', deadline)
    await matches.compareAndSet('tickets', 'ann', 0, ROW, deadline)
    await matches.listEntries('match_reminders', 'id', '', 3, deadline)

    expect(charges).toEqual([])
  })

  it("[LOAD-1911] are counted for a player's metadata, and a score is admitted as a change", async () => {
    const { players, deadline, charges } = meteredStores()
    await players.read(['ann', 'bob'], deadline)
    await players.readProtectedMetadata('ann', deadline)
    await players.write('ann', { score: 1n, metadata: 'keep' }, 0n, deadline)

    expect(charges).toEqual([
      ['read', 24 * KIB, 200],
      ['read', 12 * KIB, 100],
      ['change', 12 * KIB, 100],
    ])
  })
})
