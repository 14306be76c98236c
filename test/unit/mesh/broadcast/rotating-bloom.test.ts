import { describe, expect, it } from '@jest/globals'
import { BloomFilter, RotatingBloom } from '#src/mesh/broadcast/rotating-bloom.ts'

const PROBES = 20_000
const HOUR_MS = 3_600_000
/**
 * Allows about two standard deviations for 20,000 lookups at a 1% rate. The IDs are fixed, so the test is
 * deterministic.
 */
const SPREAD = 1.15

function filled(expectedIds: number, rate: number): BloomFilter {
  const filter = new BloomFilter(expectedIds, rate)
  for (let index = 0; index < expectedIds; index++) filter.add(`node-${index % 7}:${index}`)
  return filter
}

describe('a Bloom filter', () => {
  it.each([
    [1000, 0.05],
    [10_000, 0.01],
    [50_000, 0.001],
  ])('with %d IDs has a false-positive rate of at most %d', (expectedIds, rate) => {
    const filter = filled(expectedIds, rate)
    let wrong = 0
    for (let index = 0; index < PROBES; index++) if (filter.has(`other-${index % 7}:${index}`)) wrong += 1
    expect(wrong / PROBES).toBeLessThanOrEqual(rate * SPREAD)
  })

  it('has no false negatives', () => {
    const filter = filled(10_000, 0.01)
    let known = 0
    for (let index = 0; index < 10_000; index++) if (filter.has(`node-${index % 7}:${index}`)) known += 1
    expect(known).toBe(10_000)
    filter.clear()
    expect(filter.has('node-0:0')).toBe(false)
  })

  it('uses as much memory as the theory predicts', () => {
    expect(new BloomFilter(100_000, 0.01).byteLength).toBe(119_816)
  })

  it.each([
    [0, 0.01],
    [1.5, 0.01],
    [100, 0],
    [100, 1],
    [100, Number.NaN],
  ])('rejects a capacity of %d IDs with a false-positive rate of %d', (expectedIds, rate) => {
    expect(() => new BloomFilter(expectedIds, rate)).toThrow(RangeError)
  })
})

describe('rotating Bloom filters', () => {
  const options = {
    retentionMs: HOUR_MS,
    expectedIds: 10_000,
    falsePositiveRate: 0.01,
    maxLifetimeMs: 60_000,
  }

  it('remember every ID for between one and two hours', () => {
    for (const firstMs of [0, 1000, HOUR_MS / 2, HOUR_MS - 1]) {
      const bloom = new RotatingBloom(options)
      bloom.testAndAdd('starts', 0)
      expect(bloom.testAndAdd('x', firstMs)).toBe(false)
      for (let atMs = firstMs; atMs < firstMs + HOUR_MS; atMs += HOUR_MS / 8)
        expect(bloom.testAndAdd('x', atMs)).toBe(true)
      expect(bloom.testAndAdd('x', firstMs + 2 * HOUR_MS)).toBe(false)
    }
  })

  it('are empty after a long idle period', () => {
    const bloom = new RotatingBloom(options)
    const ids = Array.from({ length: 1000 }, (_, index) => `id-${index}`)
    for (const id of ids) bloom.testAndAdd(id, 0)
    expect(ids.filter((id) => bloom.testAndAdd(id, 0))).toEqual(ids)
    expect(ids.filter((id) => bloom.testAndAdd(id, 2 * HOUR_MS))).toEqual([])
  })

  it('keep a constant error rate over 100,000 IDs', () => {
    const bloom = new RotatingBloom(options)
    let wrong = 0
    for (let index = 0; index < 100_000; index++) if (bloom.testAndAdd(`node-3:${index}`, 0)) wrong += 1
    expect(wrong / 100_000).toBeLessThanOrEqual(0.01)
  })

  it('remember the most recent IDs, no matter how many came before', () => {
    const bloom = new RotatingBloom(options)
    const newIds = new Set<string>()
    for (let index = 0; index < 55_000; index++) {
      if (!bloom.testAndAdd(`id-${index}`, 0)) newIds.add(`id-${index}`)
    }
    const last = Array.from({ length: 10_000 }, (_, index) => `id-${45_000 + index}`).filter((id) =>
      newIds.has(id),
    )
    expect(last.length).toBeGreaterThan(9_900)
    expect(last.filter((id) => !bloom.testAndAdd(id, 0))).toEqual([])
  })

  it('reject a retention period shorter than the message lifetime', () => {
    expect(() => new RotatingBloom({ ...options, retentionMs: 60_000 })).toThrow(
      /increase the retention period/,
    )
  })
})
