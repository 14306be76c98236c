// Tests each rule of the limit with single samples. `store-limit.test.ts` tests their effect on a simulated store.
import { describe, expect, it } from '@jest/globals'
import { AdaptiveLimit, type CallSample } from '#src/backend/admission/adaptive-limit.ts'

/** Unless a sample says otherwise, its call succeeds after 50 ms, among 100 others, on an idle server. */
function createLimit() {
  const limit = new AdaptiveLimit()

  /** Records the sample `count` times, and returns the new limit. */
  function record(sample: Partial<CallSample> = {}, count = 1): number {
    const usual = { operation: 'write', latencyMs: 50, idleMs: 50, inFlight: 100, hasSucceeded: true }
    for (let index = 0; index < count; index++) limit.record({ ...usual, ...sample })
    return limit.current
  }

  /** Counts a call as late if a few of its kind lower the limit. */
  function isLate(sample: Partial<CallSample>): boolean {
    const before = limit.current
    return record(sample, 4) < before
  }
  return { limit, record, isLate }
}

describe('the limit', () => {
  it('starts at 64, and stays between 8 and 2,048', () => {
    const { limit, record } = createLimit()
    expect(limit.current).toBe(64)
    expect(record({ inFlight: 2_000 }, 3_000)).toBe(2_048)
    expect(record({ latencyMs: 1_000 }, 5_000)).toBe(8)
  })

  it('rises by one for a call that is on time, and falls by a half for a late one', () => {
    const { record } = createLimit()
    expect([record({}, 10), record({ latencyMs: 1_000 }, 10)]).toEqual([74, 69])
  })

  it('rises faster while it is small, so that servers converge to equal shares', () => {
    const { record } = createLimit()
    record()
    record({ latencyMs: 1_000 }, 200)

    expect(record({}, 8)).toBe(8 + 9)
  })

  it('rises only to twice the calls in flight', () => {
    expect(createLimit().record({ inFlight: 50 }, 200)).toBe(100)
  })

  it('returns to 64 even if few calls are in flight', () => {
    const { record } = createLimit()
    record()
    record({ latencyMs: 1_000 }, 200)

    expect(record({ inFlight: 1 }, 200)).toBe(64)
  })

  it('does not rise for calls that fail quickly', () => {
    expect(createLimit().record({ hasSucceeded: false }, 10)).toBe(64)
  })

  it.each([
    [600, 75],
    [601, 65],
  ])('on a busy server, after calls of %i ms, is %i', (latencyMs, expected) => {
    const { record } = createLimit()
    record()

    expect(record({ latencyMs, idleMs: 0 }, 10)).toBe(expected)
  })
})

describe('a call', () => {
  it.each([
    ['takes twice the baseline plus 100 ms', { latencyMs: 200 }, false],
    ['takes longer than that', { latencyMs: 201 }, true],
    ['is slow while the event loop is busy', { latencyMs: 300, idleMs: 24 }, false],
    ['is slow while the event loop is idle', { latencyMs: 300, idleMs: 25 }, true],
    ['fails slowly while the event loop is busy', { latencyMs: 300, idleMs: 0, hasSucceeded: false }, true],
  ])('that %s (%j) is late: %s', (_title, sample, expected) => {
    const { record, isLate } = createLimit()
    record()

    expect(isLate(sample)).toBe(expected)
  })

  it('that fails slowly is late even if its operation has never succeeded', () => {
    expect(createLimit().isLate({ latencyMs: 150, hasSucceeded: false })).toBe(true)
  })
})

describe('the first baseline', () => {
  it.each([
    [[2], 500],
    [[100], 900],
    [[100, 3_000], 900],
  ])('after probes of %j ms lets a call take %i ms', (probesMs, maxMs) => {
    const isLate = (latencyMs: number) => {
      const created = createLimit()
      for (const probeMs of probesMs) created.limit.recordProbe(probeMs)
      return created.isLate({ latencyMs })
    }

    expect([isLate(maxMs), isLate(maxMs + 1)]).toEqual([false, true])
  })
})

describe('the baseline', () => {
  it('follows calls that have become slower only while at most 8 are in flight', () => {
    const isLateAfter = (inFlight: number) => {
      const { record, isLate } = createLimit()
      record()
      record({ latencyMs: 190, inFlight }, 50)
      return isLate({ latencyMs: 400 })
    }

    expect([isLateAfter(8), isLateAfter(9)]).toEqual([false, true])
  })

  it('rises only a little for one very slow call', () => {
    const { record, isLate } = createLimit()
    record()
    record({ latencyMs: 5_000, inFlight: 1 })

    expect(isLate({ latencyMs: 250 })).toBe(true)
  })

  it.each([
    [5, false],
    [200, true],
  ])('after %i fast calls under load makes the old latency late: %s', (count, expected) => {
    const { record, isLate } = createLimit()
    record({ latencyMs: 200 })
    record({ latencyMs: 1 }, count)

    expect(isLate({ latencyMs: 200 })).toBe(expected)
  })
})
