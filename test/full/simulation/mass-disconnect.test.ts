import { describe, expect, it } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import { StoreLimit } from '#src/backend/admission/store-limit.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import type { Deadline } from '#src/base/runtime-port.ts'
import { createCluster } from '#support/backend/match-cluster.ts'
import { directRules } from '#support/direct-rules.ts'

const MATCHES = 5_000
const TURN_MS = 40_000
const STATEMENTS_PER_SECOND = 500
const LATENCY_MS = 50

const RULES: Rules = {
  reduce: (_state, { type }, { nowMs }) =>
    type === 'timer' ? { state: 0, result: 'timeout' } : { state: 0, timerAtMs: nowMs + TURN_MS },
  view: () => null,
}

/** Limits the store's throughput, and puts the production admission control in front of it. */
function slowDown({ faults, memory, runtime }: ReturnType<typeof createCluster>) {
  const limit = new StoreLimit(runtime, silentLogger)
  const counts = { statements: 0 }
  let freeAtMs = 0

  const run = <T>(deadline: Deadline, statement: () => Promise<T>) =>
    limit.run('statement', deadline.priority ?? 'normal', deadline, async () => {
      const nowMs = runtime.monotonicNowMs()
      counts.statements += 1
      freeAtMs = Math.max(freeAtMs, nowMs) + 1_000 / STATEMENTS_PER_SECOND
      await runtime.sleep(freeAtMs - nowMs + LATENCY_MS)
      return statement()
    })

  faults.store.read = (...args) => run(args[3], () => memory.read(...args))
  faults.store.compareAndSet = (...args) => run(args[4], () => memory.compareAndSet(...args))
  faults.store.putEntry = (...args) => run(args[3], () => memory.putEntry(...args))
  faults.store.listEntries = (...args) => run(args[4], () => memory.listEntries(...args))
  return counts
}

describe('a disconnect of 10,000 players with a slow store', () => {
  it('ends every match with bounded work, while another match keeps playing', async () => {
    const cluster = createCluster({ rules: directRules(RULES), webhook: 'http://studio' })
    const { connect, put, play, deliveries, runtime, advance } = cluster
    const sockets = []
    for (let index = 0; index < 2 * MATCHES; index++) {
      sockets.push(connect(`p${index}`))
      await put(`p${index}`)
      if (index % 500 === 499) await advance(500)
    }
    await advance(3_000)
    for (const userId of ['ann', 'bob']) connect(userId)
    const attended = await play('ann', 'bob')

    const counts = slowDown(cluster)
    for (const socket of sockets) socket.close()

    const moveTimesMs: number[] = []
    while (deliveries.length < MATCHES && moveTimesMs.length < 60) {
      const sentAtMs = runtime.monotonicNowMs()
      const moved = attended.move('ann', 1).then(() => moveTimesMs.push(runtime.monotonicNowMs() - sentAtMs))
      await Promise.all([moved, advance(5_000)])
    }

    expect(new Set(deliveries.map(({ id }) => id)).size).toBe(MATCHES)
    expect(counts.statements / MATCHES).toBeLessThan(10)
    expect(Math.max(...moveTimesMs)).toBeLessThan(1_000)
  })
})
