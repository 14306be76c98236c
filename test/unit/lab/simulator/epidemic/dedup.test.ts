import { describe, expect, it } from '@jest/globals'
import { Epidemic, runEpidemic } from '#src/lab/simulator/epidemic/epidemic.ts'
import type { EpidemicOptions } from '#src/lab/simulator/epidemic/options.ts'

function deliveries(options: EpidemicOptions): Map<string, number> {
  const counts = new Map<string, number>()
  const note = (node: number, broadcast: number) =>
    void counts.set(`${broadcast}/${node}`, (counts.get(`${broadcast}/${node}`) ?? 0) + 1)
  runEpidemic(options, { delivery: (_atMs, node, _from, broadcast) => note(node, broadcast) })
  return counts
}

describe('deduplication IDs', () => {
  it('outlive every copy in flight, even with a short retention period', () => {
    for (const dedupRetentionMs of [20, 60, 100, 400]) {
      for (const strategy of ['push', 'push-pull', 'rumor', 'tree', 'flood'] as const) {
        const counts = deliveries({
          strategy,
          nodes: 40,
          dedupRetentionMs,
          duplicate: 0.5,
          drop: 0.3,
          antiEntropyMs: 50,
          durationMs: 3000,
          latency: { kind: 'uniform', fromMs: 1, toMs: 90 },
        })
        expect(Math.max(...counts.values())).toBe(1)
      }
    }
  })

  it('expire with their broadcast, so nodes stop sending and accepting that broadcast', () => {
    const sentAt: number[] = []
    const report = runEpidemic(
      { drop: 0.9, nodes: 50, dedupRetentionMs: 100, durationMs: 1000 },
      { message: (atMs, _from, _to, _broadcast, type) => void (type === 'ping' || sentAt.push(atMs)) },
    )
    expect(Math.max(...sentAt)).toBeLessThan(100)
    expect(report.converged).toBe(false)
  })

  it('are retained for an hour by default', () => {
    const epidemic = new Epidemic()
    expect(epidemic.settings.dedupRetentionMs).toBe(3_600_000)
  })

  it('prevent duplicates from counting twice', () => {
    const counts = deliveries({ nodes: 100, messages: 5, duplicate: 1 })
    expect(counts.size).toBe(500)
    expect(new Set(counts.values())).toEqual(new Set([1]))
  })
})

describe('Bloom filter deduplication', () => {
  const many: EpidemicOptions = {
    nodes: 60,
    messages: 400,
    messageEveryMs: 20,
    dedup: 'bloom',
    bloomIds: 100,
    antiEntropyMs: 1000,
    drop: 0.02,
  }

  it('stays within the configured false-positive rate as the filters rotate', () => {
    const { bloom } = runEpidemic({ ...many, bloomFalsePositives: 0.01 })
    expect(bloom?.lookups).toBeGreaterThan(20_000)
    expect((bloom?.falsePositives ?? Infinity) / (bloom?.lookups ?? 1)).toBeLessThanOrEqual(0.01)
  })

  it('does not lose broadcasts, because anti-entropy repairs false positives', () => {
    const report = runEpidemic({ ...many, bloomFalsePositives: 0.3 })
    expect(report.bloom?.falsePositives).toBeGreaterThan(200)
    expect(report).toMatchObject({ converged: true, reached: 60 })
  })

  it('loses some broadcasts without anti-entropy', () => {
    const fewer = { ...many, messages: 50, bloomIds: 10, bloomFalsePositives: 0.3, durationMs: 5_000 }
    expect(runEpidemic(fewer).converged).toBe(true)
    expect(runEpidemic({ ...fewer, antiEntropyMs: 0 }).converged).toBe(false)
  })
})
