import { describe, expect, it } from '@jest/globals'
import {
  between,
  fnv1a,
  integerBelow,
  jittered,
  SeededRandom,
  seededStream,
  thresholdFor,
} from '#src/base/rng.ts'

const DRAWS = 10_000

function draws(seed: number, name: string, count = DRAWS): number[] {
  const stream = seededStream(seed, name)
  return Array.from({ length: count }, () => stream.next())
}

describe('random streams', () => {
  it('are deterministic for a given seed and name', () => {
    expect(draws(7, 'network')).toEqual(draws(7, 'network'))
  })

  it('differ by seed and by name, even for seeds that differ only above 32 bits', () => {
    const firstValues = [
      draws(7, 'network', 1),
      draws(8, 'network', 1),
      draws(7, 'ids', 1),
      draws(7 + 2 ** 40, 'network', 1),
    ]
    expect(new Set(firstValues.flat()).size).toBe(4)
  })

  it('put about 10% of the values in each decile', () => {
    const counts = Array.from({ length: 10 }, () => 0)
    for (const draw of draws(1, 'uniform'))
      counts[Math.floor(draw * 10)] = (counts[Math.floor(draw * 10)] ?? 0) + 1
    for (const count of counts) expect(Math.abs(count - DRAWS / 10)).toBeLessThan(DRAWS / 50)
  })

  it('return numbers within the given bounds', () => {
    const stream = seededStream(3, 'bounds')
    for (let count = 0; count < 1_000; count++) {
      expect(integerBelow(stream, 6)).toBeLessThan(6)
      const number = between(stream, -1, 1)
      expect(number >= -1 && number < 1).toBe(true)
      expect(Math.abs(jittered(stream, 100, 0.1) - 100)).toBeLessThanOrEqual(10)
    }
  })

  it.each([
    [0, 'f8e0034'],
    [1, '9cfb59e'],
    [42, '26877e90'],
    [-7, 'c40a4a7b'],
    [2147483648, '2033bd9a'],
    [1099511627779, '3f41517b'],
    [9007199254740991, '82af9926'],
  ])('produce a fixed sequence for seed %d', (seed, hash) => {
    const numbers = draws(seed, 'losses', 1_000).map((draw) => draw * 2 ** 32)
    expect(fnv1a(numbers.join(' ')).toString(16)).toBe(hash)
  })

  it('produce uniformly distributed integers below a bound', () => {
    const random = new SeededRandom(3, 'below')
    const counts = Array.from({ length: 7 }, () => 0)
    for (let draw = 0; draw < 70_000; draw++) {
      const value = random.below(7)
      counts[value] = (counts[value] ?? 0) + 1
    }
    // With 6 degrees of freedom, chi-square exceeds 22.5 in only one of 1,000 runs.
    expect(counts.reduce((sum, count) => sum + (count - 10_000) ** 2 / 10_000, 0)).toBeLessThan(22.5)
  })

  it('handle probabilities of 0 and 1 exactly', () => {
    const random = new SeededRandom(4, 'share')
    const isBelowThreshold = (share: number) => random.next32() < thresholdFor(share)
    expect(Array.from({ length: 1000 }, () => isBelowThreshold(1))).not.toContain(false)
    expect(Array.from({ length: 1000 }, () => isBelowThreshold(0))).not.toContain(true)
  })
})
