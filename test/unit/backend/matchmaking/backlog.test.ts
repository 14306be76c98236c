import { expect, it } from '@jest/globals'
import type { MatchStore } from '#src/backend/matches/ports.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { StoreLimit } from '#src/backend/admission/store-limit.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { within } from '#src/base/runtime-port.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryMatchmaking, memoryMatchStore, testQueues } from '#support/memory-matches.ts'
import { createCluster } from '#support/backend/match-cluster.ts'
import { offer } from '#support/backend/matcher-samples.ts'

const TICKETS = 2_500

/** Offers all tickets at once, as happens when a new matcher takes over, and waits until they are all matched. */
async function drainBacklog(writeMs: number, writesPerSecond: number) {
  const { runtime, advance } = manualRuntime()
  const memory = memoryMatchStore()
  const storeLimit = new StoreLimit(runtime, silentLogger)
  let freeAtMs = 0
  const totals = { matched: 0, voided: 0, seconds: 0 }
  const store: MatchStore = {
    ...memory,
    compareAndSet(table, key, expected, row, deadline) {
      const write = async () => {
        const nowMs = runtime.monotonicNowMs()
        freeAtMs = Math.max(freeAtMs, nowMs) + 1_000 / writesPerSecond
        await runtime.sleep(freeAtMs - nowMs + writeMs)
        const isApplied = await memory.compareAndSet(table, key, expected, row, deadline)
        if (table === 'matches' && isApplied) {
          if (JSON.parse(row.data).status === 'void') totals.voided += 1
          else totals.matched += 2
        }
        return isApplied
      }
      return storeLimit.run(table, deadline.priority ?? 'normal', deadline, () =>
        within(deadline, 'writing', write()),
      )
    },
  }
  const server = memoryMatchmaking(runtime, { queues: testQueues({}), store, storeLimit })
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
  { store: 'a nearby store', writeMs: 5, writesPerSecond: 10_000, maxSeconds: 2 },
  { store: 'a small store', writeMs: 5, writesPerSecond: 200, maxSeconds: 22 },
  { store: 'a store that spans sites', writeMs: 400, writesPerSecond: 10_000, maxSeconds: 6 },
])(
  '[MATCH-27] a backlog drains at the speed of $store, without voiding matches',
  async ({ writeMs, writesPerSecond, maxSeconds }) => {
    const { seconds, ...outcome } = await drainBacklog(writeMs, writesPerSecond)
    expect(outcome).toEqual({ matched: TICKETS, voided: 0 })
    expect(seconds).toBeLessThanOrEqual(maxSeconds)
  },
)

it('[LOAD-3] polls of players without a ticket back off while the store fails', async () => {
  const { connect, faults, advance } = createCluster()
  let reads = 0
  faults.store.read = () => Promise.reject(new StoreUnavailableError(`read ${++reads} failed`))
  for (let index = 0; index < 100; index++) connect(`player-${index}`)
  await advance(60_000)
  reads = 0
  await advance(60_000)
  expect(reads).toBeLessThan(100 * 4)
})
