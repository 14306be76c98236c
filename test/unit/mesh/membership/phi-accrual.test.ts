import { describe, expect, it } from '@jest/globals'
import { between, seededStream } from '#src/base/rng.ts'
import { minusLog10Tail, phi, PhiAccrual } from '#src/mesh/membership/phi-accrual.ts'

/** Reference values of -log10 P(Z > z), computed with 30-digit precision. */
const KNOWN: ReadonlyArray<readonly [z: number, phi: number]> = [
  [-3, 0.0005866493137900705],
  [-1, 0.07502601295781802],
  [0, 0.3010299956639812],
  [0.5, 0.5106919892652408],
  [1, 0.7995455414919704],
  [2, 1.6430160801409368],
  [3, 2.8696990359293686],
  [4, 4.499334907556478],
  [5, 6.542645672390654],
  [6, 9.005864327476703],
  [8, 15.206142551017152],
  [10, 23.118053405486073],
  [20, 88.56009534307559],
  [40, 349.4370064593458],
  [100, 2173.871542869034],
]

function beats(detector: PhiAccrual, intervalMs: number, count: number): number {
  for (let beat = 0; beat <= count; beat++) detector.recordHeartbeat('peer', beat * intervalMs)
  return count * intervalMs
}

describe('phi', () => {
  for (const [z, expected] of KNOWN)
    it(`is ${expected.toFixed(4)} at ${z} standard deviations from the mean`, () => {
      expect(minusLog10Tail(z) / expected).toBeCloseTo(1, 11)
      expect(phi(1_000 + z * 100, 1_000, 100)).toBeCloseTo(expected, 8)
    })

  it('rises continuously without heartbeats and stays finite', () => {
    let before = -1
    for (let z = -8; z < 60; z += 0.01) {
      const now = minusLog10Tail(z)
      expect(now).toBeGreaterThan(before)
      before = now
    }
    expect(Number.isFinite(minusLog10Tail(1e12))).toBe(true)
    expect(Number.isFinite(minusLog10Tail(Number.MAX_VALUE))).toBe(true)
  })
})

describe('the phi accrual detector', () => {
  it('[PHI-9] suspects a silent peer after a delay that depends on its usual heartbeat interval', () => {
    const options = { threshold: 8, minDeviationMs: 10, firstIntervalMs: 100 }
    const regular = new PhiAccrual(options)
    const irregular = new PhiAccrual(options)
    const lastMs = beats(regular, 100, 300)
    const random = seededStream(1, 'beats')
    let nowMs = 0
    for (let beat = 0; beat < 300; beat++)
      irregular.recordHeartbeat('peer', (nowMs += between(random, 20, 180)))
    expect(regular.isSuspicious('peer', lastMs + 150)).toBe(false)
    expect(regular.isSuspicious('peer', lastMs + 200)).toBe(true)
    expect(irregular.isSuspicious('peer', nowMs + 200)).toBe(false)
    expect(irregular.isSuspicious('peer', nowMs + 500)).toBe(true)
  })

  it('reports a level near 0 after a heartbeat, a rising level during silence, and 0 for an unknown peer', () => {
    const detector = new PhiAccrual({ minDeviationMs: 10, firstIntervalMs: 100 })
    const lastMs = beats(detector, 100, 50)
    const levels = [0, 50, 100, 150, 200, 1_000, 1e6].map((silence) =>
      detector.level('peer', lastMs + silence),
    )
    expect(levels).toEqual([...levels].sort((a, b) => a - b))
    expect(levels[0]).toBeLessThan(0.001)
    expect(levels[2]).toBeCloseTo(0.301, 1)
    expect(detector.level('stranger', lastMs)).toBe(0)
    detector.forget('peer')
    expect(detector.level('peer', lastMs + 1e6)).toBe(0)
  })

  it('uses only the heartbeat intervals in the sliding window', () => {
    const small = new PhiAccrual({ windowSize: 10, minDeviationMs: 1, firstIntervalMs: 1_000 })
    const large = new PhiAccrual({ windowSize: 1_000, minDeviationMs: 1, firstIntervalMs: 1_000 })
    const lastMs = beats(small, 100, 20)
    beats(large, 100, 20)
    expect(small.level('peer', lastMs + 110)).toBeGreaterThan(8)
    expect(large.level('peer', lastMs + 110)).toBeLessThan(1)
  })

  it('uses firstIntervalMs until it has measured an interval', () => {
    const fresh = new PhiAccrual({ firstIntervalMs: 1_000 })
    fresh.recordHeartbeat('peer', 0)
    expect(fresh.level('peer', 1_000)).toBeCloseTo(0.301, 3)
    expect(fresh.isSuspicious('peer', 1_500)).toBe(false)
    expect(fresh.isSuspicious('peer', 3_000)).toBe(true)
  })

  it('ignores the time during which this process was paused', () => {
    const detector = new PhiAccrual({ minDeviationMs: 10, firstIntervalMs: 100 })
    const lastMs = beats(detector, 100, 50)
    detector.shift(5_000)
    expect(detector.isSuspicious('peer', lastMs + 5_100)).toBe(false)
  })
})

describe('the sliding window of heartbeat intervals', () => {
  it('starts at the first missed probe for a peer that has never sent a heartbeat', () => {
    const detector = new PhiAccrual({ firstIntervalMs: 100 })
    expect(detector.isSuspicious('silent', 1_000)).toBe(false)
    detector.recordMiss('silent', 1_000)
    detector.recordMiss('silent', 1_500)
    expect(detector.isSuspicious('silent', 1_100)).toBe(false)
    expect(detector.isSuspicious('silent', 3_000)).toBe(true)
  })
})
