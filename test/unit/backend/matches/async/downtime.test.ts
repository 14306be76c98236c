import { expect, it } from '@jest/globals'
import { Downtime } from '#src/backend/matches/async/downtime.ts'
import { BackgroundWork } from '#src/backend/matches/background-work.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryMatchStore, testQueues } from '#support/memory-matches.ts'

const HOUR_MS = 3_600_000

it('a server without matches keeps the same total as its peer, although the time jumps away and back', async () => {
  const { runtime, advance, setClock } = manualRuntime()
  const background = new BackgroundWork(runtime, silentLogger, undefined)
  const deps = { queues: testQueues({ isAsync: true }), store: memoryMatchStore(), background, runtime }
  const [busy, idle] = [new Downtime(deps), new Downtime(deps)]
  for (const downtime of [busy, idle]) downtime.start()
  await advance(2_000)

  for (const errorMs of [-HOUR_MS, 0]) {
    setClock(errorMs)
    busy.ensureCurrent()
    await advance(20_000)
  }

  expect(busy.totalMs).not.toBe(0)
  expect([idle.ensureCurrent(), idle.totalMs]).toEqual([true, busy.totalMs])
})
