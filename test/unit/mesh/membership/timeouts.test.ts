import { describe, expect, it } from '@jest/globals'
import { LocalHealth, MAX_HEALTH_SCORE, StallDetector } from '#src/mesh/membership/local-health.ts'
import { RoundTrips, smooth } from '#src/mesh/membership/round-trip.ts'
import {
  indirectProbeTimeoutMs,
  probeTimeoutMs,
  suspicionTimeouts,
  TIMING_PRESETS,
} from '#src/mesh/membership/timing.ts'

const { local, lan, wan } = TIMING_PRESETS

describe('the round-trip estimate', () => {
  it('is smoothed, with an upper bound of four times the variation above the average', () => {
    const first = smooth(undefined, 100)
    expect(first).toEqual({ smoothedMs: 100, variationMs: 50, boundMs: 300 })
    expect(smooth(first, 180)).toEqual({ smoothedMs: 110, variationMs: 57.5, boundMs: 340 })
  })

  it('converges to just above constant samples and tracks rising samples', () => {
    const trips = new RoundTrips(100)
    for (let count = 0; count < 40; count++) trips.record('a', 1)
    expect(trips.boundMs('a')).toBeLessThan(1.1)
    for (let count = 0; count < 60; count++) trips.record('a', 400)
    expect(trips.get('a')?.smoothedMs).toBeGreaterThan(390)
    expect(trips.boundMs('a')).toBeLessThan(500)
  })

  it('is not distorted by one paused peer', () => {
    const trips = new RoundTrips(100)
    for (let count = 0; count < 40; count++) trips.record('a', 1)
    trips.record('a', 8_000)
    expect(trips.boundMs('a')).toBeLessThan(150)
  })

  it('falls back to the mesh-wide value for a peer that has not been measured', () => {
    const trips = new RoundTrips(100)
    expect(trips.boundMs('a')).toBeUndefined()
    for (let count = 0; count < 40; count++) trips.record('a', 400)
    expect(trips.boundMs('b')).toBe(trips.mesh?.boundMs)
    trips.record('b', 400)
    expect(trips.boundMs('b')).toBeLessThan(420)
  })
})

describe('the timeout calculation', () => {
  it('adapts the probe timeout to the round-trip time within limits, and scales it by the local health score', () => {
    expect(probeTimeoutMs(local, 1, 0)).toBe(50)
    expect(probeTimeoutMs(local, 400, 0)).toBe(410)
    expect(probeTimeoutMs(local, 9_999, 0)).toBe(2_000)
    expect(probeTimeoutMs(local, 400, 8)).toBe(9 * 410)
    expect(probeTimeoutMs(local, undefined, 0)).toBe(510)
    expect(indirectProbeTimeoutMs(local, 400, 0)).toBe(820)
  })

  it('increases the suspicion timeout with log10(N), the probe interval and the round-trip time', () => {
    expect(suspicionTimeouts(local, 16, 0)).toEqual({ minMs: 300, maxMs: 1_500, confirmations: 2 })
    expect(suspicionTimeouts(local, 1_000, 0).minMs).toBeCloseTo(540)
    expect(suspicionTimeouts(lan, 1_000, 0).minMs).toBeCloseTo(2_400)
    expect(suspicionTimeouts(local, 16, 400).minMs).toBe(900)
    expect(suspicionTimeouts(local, 3, 0).confirmations).toBe(0)
  })

  it('uses one probe per second, a 500 ms timeout and three relays in the lan preset', () => {
    expect(lan).toMatchObject({ probeIntervalMs: 1_000, minProbeTimeoutMs: 500, indirectProbes: 3 })
    expect(probeTimeoutMs(lan, 1, 0)).toBe(500)
    expect(local.probeIntervalMs).toBe(100)
    expect(wan.probeIntervalMs).toBe(5_000)
  })
})

describe('local health', () => {
  it('worsens with misses and refutations, recovers with successes, and stays between 0 and 8', () => {
    const health = new LocalHealth()
    health.change(-1)
    expect(health.score).toBe(0)
    health.change(1)
    health.change(2)
    health.change(1)
    expect(health.score).toBe(4)
    health.change(-1)
    expect(health.score).toBe(3)
    for (let count = 0; count < 20; count++) health.change(1)
    expect(health.score).toBe(MAX_HEALTH_SCORE)
  })

  it('stays 0 if Lifeguard is off', () => {
    const health = new LocalHealth(false)
    health.change(1)
    expect(health.score).toBe(0)
  })
})

describe('a paused process', () => {
  it('is detected once, when a wake-up arrives much later than scheduled', () => {
    const watch = new StallDetector(50)
    expect(watch.detectStall(1_000)).toBe(0)
    watch.expectWake(1_100)
    expect(watch.detectStall(1_150)).toBe(0)
    expect(watch.detectStall(9_100)).toBe(8_000)
    expect(watch.detectStall(9_100)).toBe(0)
  })
})
