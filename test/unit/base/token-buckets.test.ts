import { describe, expect, it, jest } from '@jest/globals'
import { perSecond, TokenBucket, TokenBuckets } from '#src/base/token-buckets.ts'

const LIMITS = { burstUnits: 10, msPerUnit: 100 }

/** Takes single units until the bucket has none, and returns their number. */
function takeAll(bucket: TokenBucket, nowMs: number): number {
  return Array.from({ length: 100 }).filter(() => bucket.tryCharge(1, nowMs)).length
}

describe('a bucket', () => {
  it('starts full at any time, refills evenly, and never has more than its burst', () => {
    const bucket = new TokenBucket(LIMITS)
    const taken = [-1_000, -901, -900, -400, 60_000].map((nowMs) => takeAll(bucket, nowMs))
    expect(taken).toEqual([10, 0, 1, 5, 10])
  })

  it('with a rate per second has that many units as its burst', () => {
    const bucket = new TokenBucket(perSecond(20))
    expect([0, 500].map((nowMs) => takeAll(bucket, nowMs))).toEqual([20, 10])
  })

  it('deducts nothing for a charge that it rejects, and always rejects more than its burst', () => {
    const bucket = new TokenBucket(LIMITS)
    expect([11, 6, 5, 4].map((units) => bucket.tryCharge(units, 0))).toEqual([false, true, false, true])
  })

  it('says how many units are in use, and how long a charge has to wait', () => {
    const bucket = new TokenBucket(LIMITS)
    bucket.charge(13, 0)
    expect([0, 500, 60_000].map((nowMs) => bucket.usedUnits(nowMs))).toEqual([13, 8, 0])
    expect([0, 2].map((units) => bucket.waitMs(units, 0))).toEqual([300, 500])
    expect(bucket.waitMs(2, 60_000)).toBe(0)
  })

  it('takes refunds, but not beyond its burst', () => {
    const bucket = new TokenBucket(LIMITS)
    bucket.charge(10, 0)
    bucket.charge(-3, 0)
    expect(takeAll(bucket, 0)).toBe(3)

    bucket.charge(-50, 0)
    expect(takeAll(bucket, 0)).toBe(10)
  })

  it.each([
    [0, 0],
    [4, 0],
    [13, 300],
  ])('that is drained after a charge of %i is empty, and overdrawn for %i ms', (units, overdrawnMs) => {
    const bucket = new TokenBucket(LIMITS)
    bucket.charge(units, 0)
    bucket.drain(0)
    expect(bucket.waitMs(1, 0)).toBe(overdrawnMs + 100)
  })
})

describe('the buckets of many keys', () => {
  function createBuckets(limits: { maxKeys?: number } = {}) {
    const clock = { nowMs: 0, monotonicNowMs: () => clock.nowMs }
    return { buckets: new TokenBuckets(clock, { ...LIMITS, ...limits }), clock }
  }

  it('are separate, and have no limit on their number by default', () => {
    const { buckets } = createBuckets()
    buckets.drain('ann')
    const others = Array.from({ length: 11_000 }, (_, index) => `player-${index}`)
    expect(others.every((key) => buckets.tryCharge(key, 10))).toBe(true)
    expect(buckets.tryCharge('ann', 1)).toBe(false)
  })

  it('forget the oldest key to make room for a new one', () => {
    const { buckets } = createBuckets({ maxKeys: 2 })
    for (const key of ['ann', 'bob', 'eve']) buckets.drain(key)
    expect(['ann', 'bob', 'eve'].map((key) => buckets.waitMs(key, 1))).toEqual([0, 100, 100])
  })

  it('are deleted once they are completely full', () => {
    const { buckets, clock } = createBuckets({ maxKeys: 2 })
    buckets.charge('ann', 10.5)
    buckets.charge('bob', 1)

    clock.nowMs = 1_000
    buckets.charge('eve', 1)
    expect(buckets.waitMs('ann', 10)).toBe(50)
  })

  it('are searched for full ones only once a second, because that visits every key', () => {
    const { buckets, clock } = createBuckets()
    const visit = jest.spyOn(TokenBucket.prototype, 'usedUnits')
    for (; clock.nowMs <= 3_000; clock.nowMs += 100) buckets.charge('ann', 2)
    const visits = visit.mock.calls.length
    visit.mockRestore()

    expect(visits).toBe(3)
  })
})
