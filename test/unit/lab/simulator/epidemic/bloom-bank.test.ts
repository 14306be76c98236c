import { describe, expect, it } from '@jest/globals'
import { BloomBank, bloomBytes } from '#src/lab/simulator/epidemic/bloom-bank.ts'
import { TICKS_PER_MS } from '#src/lab/simulator/epidemic/options.ts'

const options = {
  nodes: 20,
  bloomIds: 500,
  bloomFalsePositives: 0.01,
  dedupRetentionMs: 1000 / TICKS_PER_MS,
}

describe('per-node Bloom filters', () => {
  it('stay within the configured false-positive rate, even when full', () => {
    const bank = new BloomBank(options)
    let falsePositives = 0
    for (let node = 0; node < options.nodes; node++) {
      // The older filter is full, and the active filter is nearly full.
      for (let id = 0; id < 999; id++) bank.add(node, id, 0)
      for (let id = 1000; id < 3000; id++) if (bank.has(node, id, 0)) falsePositives += 1
    }
    const rate = falsePositives / (2000 * options.nodes)
    expect(rate).toBeLessThanOrEqual(options.bloomFalsePositives)
    expect(rate).toBeGreaterThan(options.bloomFalsePositives / 10)
  })

  it('keep an ID for at least one retention period and at most two', () => {
    const bank = new BloomBank(options)
    for (let id = 0; id < 100; id++) bank.add(3, id, 10 * id)
    for (let id = 0; id < 100; id++) expect(bank.has(3, id, 10 * id + 999)).toBe(true)
    const later = Array.from({ length: 100 }, (_, id) => bank.has(3, id, 4000))
    expect(later.filter(Boolean).length).toBeLessThan(5)
  })

  it('have independent false positives on different nodes', () => {
    const bank = new BloomBank({ ...options, bloomFalsePositives: 0.2 })
    for (let node = 0; node < options.nodes; node++) for (let id = 0; id < 499; id++) bank.add(node, id, 0)
    const falseHits = Array.from(
      { length: 200 },
      (_, index) =>
        Array.from({ length: options.nodes }, (_node, node) => bank.has(node, 5000 + index, 0)).filter(
          Boolean,
        ).length,
    )
    expect(Math.max(...falseHits)).toBeLessThan(options.nodes)
  })

  it('are isolated from each other and can be cleared individually', () => {
    const bank = new BloomBank(options)
    for (let id = 0; id < 100; id++) bank.add(0, id, 0)
    expect(Array.from({ length: 100 }, (_, id) => bank.has(1, id, 0))).not.toContain(true)
    bank.clear(0)
    expect(Array.from({ length: 100 }, (_, id) => bank.has(0, id, 0))).not.toContain(true)
    expect(bloomBytes(options)).toBeLessThan(60_000)
  })
})
