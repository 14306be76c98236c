import { expect, it } from '@jest/globals'
import type { MatchStore } from '../../../src/backend/matches/ports.ts'
import { MAX_WRITES_IN_FLIGHT } from '../../../src/backend/storage/cassandra/matches/match-store.ts'
import { WriteQueue } from '../../../src/backend/storage/cassandra/connection/write-queue.ts'
import { within } from '../../../src/base/runtime-port.ts'
import { manualRuntime } from '../../support/manual-runtime.ts'
import { memoryMatchmaking, memoryMatchStore, testQueues } from '../../support/memory-matches.ts'
import { offer } from './matcher/support.ts'

const TICKETS = 2_500

/** Offers all tickets at once, as happens when a new matcher takes over, and waits until they are all matched. */
async function drainBacklog(writeMs: number) {
  const { runtime, advance } = manualRuntime()
  const memory = memoryMatchStore()
  const queues = {
    tickets: new WriteQueue(MAX_WRITES_IN_FLIGHT, Infinity),
    matches: new WriteQueue(MAX_WRITES_IN_FLIGHT, Infinity),
  }
  const totals = { matched: 0, voided: 0, seconds: 0 }
  /** Queues its writes as the Cassandra store does. */
  const store: MatchStore = {
    ...memory,
    compareAndSet(table, key, expected, row, deadline) {
      const write = queues[table].run(async () => {
        if (deadline.remainingMs() <= 0) return false
        await runtime.sleep(writeMs)
        const isApplied = await memory.compareAndSet(table, key, expected, row, deadline)
        if (table === 'matches' && isApplied) {
          if (JSON.parse(row.data).status === 'void') totals.voided += 1
          else totals.matched += 2
        }
        return isApplied
      })
      return within(deadline, 'writing', write)
    },
  }
  const server = memoryMatchmaking(runtime, { queues: testQueues({}), store })
  const offers = Array.from({ length: TICKETS }, (_, index) => offer(`p${index}`))
  const deadline = runtime.deadline(1_000)
  for (const { userId, version } of offers)
    await memory.compareAndSet('tickets', userId, undefined, { version, data: '' }, deadline)
  server.start()
  while (totals.matched < TICKETS && totals.seconds < 60) {
    // Each poll renews the offer of an unclaimed ticket.
    const rows = await Promise.all(
      offers.map(({ userId }) => memory.read('tickets', userId, 'local', deadline)),
    )
    const unclaimed = offers.filter(({ version }, index) => rows[index]?.version === version)
    server.receiveOffers(JSON.stringify(unclaimed.map((one) => ({ offer: one, isWithdrawn: false }))))
    await advance(2_000)
    totals.seconds += 2
  }
  return totals
}

it.each([
  { store: 'a nearby store', writeMs: 5, maxSeconds: 2 },
  { store: 'a store that spans sites', writeMs: 400, maxSeconds: 20 },
])(
  '[MATCH-27] a backlog drains at the speed of $store, without voiding matches',
  async ({ writeMs, maxSeconds }) => {
    const { seconds, ...outcome } = await drainBacklog(writeMs)
    expect(outcome).toEqual({ matched: TICKETS, voided: 0 })
    expect(seconds).toBeLessThanOrEqual(maxSeconds)
  },
)
