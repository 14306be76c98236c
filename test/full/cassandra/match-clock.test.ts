import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { startCassandraStore } from '#support/load/cassandra-store.ts'
import { GRACE_MS } from '#src/backend/regions/outages/outages.ts'
import { CapacityProxy } from '#support/capacity-proxy.ts'
import { itNeeding } from '#support/needs.ts'
import {
  duringFlood,
  expectRestartRefund,
  measurePause,
  startTimedMatch,
} from '../e2e/backend/timed-match.ts'

const WARM_UP_MS = 5_000
const STALL_MS = 6_000

it.each([
  ['stop', 2_000],
  ['kill', 21_000],
] as const)(
  '[MATCH-202] a restart after a %s omits only the downtime, although the lease has expired',
  async (signal, offMs) => {
    await using store = await startCassandraStore()
    await using match = await startTimedMatch(store.env)
    await expectRestartRefund(match, signal, offMs)
  },
)

itNeeding('Linux')('[MATCH-207] a stall of the store stops the clock of a flooded server', async () => {
  await using store = await startCassandraStore()
  using proxy = await CapacityProxy.start(store.env.CASSANDRA_HOSTS)
  await using match = await startTimedMatch({ ...store.env, CASSANDRA_HOSTS: proxy.address })
  await duringFlood(match.main, '/missing', async () => {
    await sleep(WARM_UP_MS)
    proxy.capacity = 0
    await sleep(STALL_MS)
    proxy.capacity = Infinity
    await sleep(WARM_UP_MS)
  })

  const { maxPausedMs } = await measurePause(match, `a stall of ${STALL_MS} ms during a flood`)
  expect(maxPausedMs).toBeGreaterThanOrEqual(STALL_MS + GRACE_MS)
})
