import { describe, expect, it } from '@jest/globals'
import { UpdateRate } from '#src/mesh/engine/flow-control.ts'

const OPTIONS = {
  maxPerSecond: 1_000,
  minPerSecond: 10,
  stepPerSecond: 100,
  burst: 50,
  backlogLimit: 100,
  intervalMs: 500,
}

function taken(rate: UpdateRate, nowMs: number): number {
  let count = 0
  while (rate.take(nowMs)) count++
  return count
}

describe('the write rate', () => {
  it('allows a burst and then the average rate', () => {
    const rate = new UpdateRate(OPTIONS, 0)
    expect(taken(rate, 0)).toBe(50)
    expect(taken(rate, 20)).toBe(20)
    expect(taken(rate, 10_000)).toBe(50)
    expect(rate.nextMs(10_000)).toBe(10_001)
  })

  it('is halved once per interval while the backlog is over the limit and not shrinking', () => {
    const rate = new UpdateRate(OPTIONS, 0)
    rate.recordBacklog(101)
    rate.adapt(499)
    expect(rate.perSecond).toBe(1_000)
    rate.adapt(500)
    rate.adapt(501)
    expect(rate.perSecond).toBe(500)
    rate.recordBacklog(150)
    rate.adapt(1_000)
    expect(rate.perSecond).toBe(250)
  })

  it('stays constant while a backlog shrinks', () => {
    const rate = new UpdateRate(OPTIONS, 0)
    rate.recordBacklog(500)
    rate.adapt(500)
    rate.recordBacklog(400)
    rate.adapt(1_000)
    expect(rate.perSecond).toBe(500)
  })

  it('increases by one step per interval and stays between its minimum and maximum', () => {
    const rate = new UpdateRate(OPTIONS, 0)
    for (let round = 1; round <= 20; round++) {
      rate.recordBacklog(1_000 + round)
      rate.adapt(round * 500)
    }
    expect(rate.perSecond).toBe(10)
    rate.adapt(20 * 500 + 500)
    expect(rate.perSecond).toBe(110)
    for (let round = 22; round <= 60; round++) rate.adapt(round * 500)
    expect(rate.perSecond).toBe(1_000)
  })

  it('allows the next write at the time that nextMs returned', () => {
    const rate = new UpdateRate({ ...OPTIONS, maxPerSecond: 7, burst: 1 }, 0)
    let nowMs = 0
    for (let change = 0; change < 10_000; change++) {
      expect(rate.take(nowMs)).toBe(true)
      nowMs = rate.nextMs(nowMs)
    }
    expect(nowMs).toBeCloseTo((10_000 / 7) * 1_000, 0)
  })
})
