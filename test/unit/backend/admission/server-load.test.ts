import { expect, it } from '@jest/globals'
import { Saturation } from '#src/backend/admission/server-load.ts'

function createSaturation() {
  const time = { nowMs: 0, idleMs: 0 }
  const storeLimit = { inFlight: 0, current: 64, isOverloaded: false }
  const runtime = { monotonicNowMs: () => time.nowMs }
  const saturation = new Saturation({ storeLimit, runtime, idleMs: () => time.idleMs })

  /** Lets time pass in which the event loop works for the given share, and takes a sample. */
  function run(ms: number, utilization: number): boolean {
    time.nowMs += ms
    time.idleMs += ms * (1 - utilization)
    return saturation.isSaturated
  }
  return { saturation, storeLimit, run }
}

it('[LOAD-23] notices a saturated event loop within 250 ms, and remembers it for 2 seconds', () => {
  const { run } = createSaturation()
  expect([run(60_000, 0.85), run(250, 1), run(1_900, 0.1), run(300, 0.1)]).toEqual([false, true, true, false])
})

it('[LOAD-23] counts an overloaded store', () => {
  const { saturation, storeLimit } = createSaturation()
  storeLimit.isOverloaded = true
  expect([saturation.isSaturated, saturation.isLoopSaturated]).toEqual([true, false])
})

it('[LOAD-1745] reports the utilization of the busier resource, and smooths out a spike', () => {
  const { saturation, storeLimit, run } = createSaturation()
  run(120_000, 0.4)
  expect(saturation.ratio).toBeCloseTo(0.4)
  run(1_000, 1)
  expect(saturation.ratio).toBeLessThan(0.5)

  storeLimit.inFlight = 48
  run(120_000, 0.4)
  expect(saturation.ratio).toBeCloseTo(0.75)
})
