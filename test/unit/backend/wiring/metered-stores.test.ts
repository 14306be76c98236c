import { expect, it } from '@jest/globals'
import { ByteBudgets, WINDOWS } from '#src/backend/admission/byte-budgets.ts'
import { MAX_RULES_STATE_BYTES, MAX_STATE_BYTES } from '#src/backend/matches/match-config.ts'
import type { MatchStore } from '#src/backend/matches/ports.ts'
import { meterMatchStore } from '#src/backend/wiring/metered-stores.ts'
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
