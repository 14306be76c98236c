import { describe, expect, it } from '@jest/globals'
import { ServerLoad } from '#src/backend/admission/server-load.ts'

const WALL_OFFSET_MS = 1_000_000

function startServer() {
  const time = { nowMs: 0, idleMs: 0 }
  const storeLimit = { inFlight: 0, current: 64, saturatedAtMs: -Infinity, highPriorityLateAtMs: -Infinity }
  const runtime = { monotonicNowMs: () => time.nowMs, wallNowMs: () => time.nowMs + WALL_OFFSET_MS }
  const load = new ServerLoad({ storeLimit, runtime, idleMs: () => time.idleMs })
  load.start()

  /** Lets time pass in which the event loop works for the given share, and nothing reads the load. */
  function pass(ms: number, utilization: number): ServerLoad {
    time.nowMs += ms
    time.idleMs += ms * (1 - utilization)
    return load
  }

  /** Like `pass`, but reads the load four times per second. Returns when the sustained saturation began. */
  function run(ms: number, utilization: number): number | undefined {
    let sinceMs: number | undefined
    for (let passedMs = 0; passedMs < ms; passedMs += 250) sinceMs = pass(250, utilization).sustainedSinceMs
    return sinceMs && sinceMs - WALL_OFFSET_MS
  }
  return { load, storeLimit, runtime, pass, run }
}

describe('a saturated event loop', () => {
  it('[LOAD-23] is noticed within 250 ms, and remembered for 2 seconds', () => {
    const { pass } = startServer()
    expect(pass(60_000, 0.89).isSaturated).toBe(false)
    expect(pass(250, 0.91).isSaturated).toBe(true)
    expect(pass(1_999, 0.1).isSaturated).toBe(true)
    expect(pass(1, 0.1).isSaturated).toBe(false)
  })

  it('is not inferred from one shorter turn', () => {
    expect(startServer().pass(249, 1).isLoopSaturated).toBe(false)
  })

  it('[MATCH-1400] is sustained only after a whole second, so short bursts never are', () => {
    const { load, run } = startServer()
    run(10_000, 0.89)
    run(1_000, 0)
    for (let burst = 0; burst < 5; burst++) expect([run(750, 1), run(250, 0)]).toEqual([undefined, undefined])
    expect([load.isLoopSaturated, load.sustainedAtMs]).toEqual([true, 0])

    expect([run(1_000, 0.91), load.sustainedAtMs]).toEqual([16_000, 17_000])
  })

  it('[HEALTH-2] is sustained although one sample of that second had some idle time', () => {
    const { run } = startServer()
    run(10_000, 0)
    expect([run(750, 1), run(250, 0.8)]).toEqual([undefined, 10_000])
  })

  it('[MATCH-1400] keeps its start time after a lull of under 8 seconds, but not after a longer one', () => {
    const { run } = startServer()
    run(10_000, 0)
    expect([run(3_000, 1), run(1_750, 0), run(250, 0)]).toEqual([10_000, 10_000, undefined])
    expect([run(5_750, 0), run(1_000, 1)]).toEqual([undefined, 10_000])
    expect([run(8_000, 0), run(1_000, 1)]).toEqual([undefined, 29_750])
  })

  it("[MATCH-1400] counts from before the server's start if the players return a few seconds later", () => {
    const { run } = startServer()
    run(7_000, 0)
    expect(run(1_000, 1)).toBe(-1_000)
  })

  it('[MATCH-1400] counts from the start of serving, however long the server took to prepare', () => {
    const { load, run } = startServer()
    run(20_000, 0)
    load.start()
    run(7_000, 0)
    expect(run(1_000, 1)).toBe(19_000)
  })
})

it('[LOAD-23] a saturated store counts for 5 seconds', () => {
  const { load, storeLimit, pass } = startServer()
  storeLimit.saturatedAtMs = 0
  pass(4_999, 0)
  expect([load.isSaturated, load.isLoopSaturated, load.isHighPriorityLate]).toEqual([true, false, false])
  expect(pass(1, 0).isSaturated).toBe(false)
})

it('[MATCH-427] a late high-priority call counts for 5 seconds', () => {
  const { storeLimit, pass } = startServer()
  storeLimit.highPriorityLateAtMs = 0
  expect([pass(4_999, 0).isHighPriorityLate, pass(1, 0).isHighPriorityLate]).toEqual([true, false])
})

it('[LOAD-1745] reports the utilization of the more loaded resource, and smooths out a spike', () => {
  const { storeLimit, pass } = startServer()
  expect(pass(120_000, 0.4).ratio).toBeCloseTo(0.4)
  expect(pass(1_000, 1).ratio).toBeCloseTo(0.457)

  storeLimit.inFlight = 48
  expect(pass(120_000, 0.4).ratio).toBeCloseTo(0.75)
  // The later calls of an admitted request can exceed the limit.
  storeLimit.inFlight = 100
  expect(pass(120_000, 0.4).ratio).toBeCloseTo(1)
})

it('[MATCH-207] reports the time in long turns, which is zero unless something measures it', () => {
  const { load, storeLimit, runtime } = startServer()
  const measured = new ServerLoad({ storeLimit, runtime, longTurnMs: () => 400 })
  expect([measured.longTurnMs(), load.longTurnMs()]).toEqual([400, 0])
})
