import { describe, expect, it } from '@jest/globals'
import { expectedRounds, fitLine, textbookPush } from '#src/lab/simulator/compare/scaling.ts'
import { manyRuns } from '#src/lab/simulator/compare/many-runs.ts'
import { runBench } from '#src/lab/simulator/compare/run-bench.ts'
import { benchCsv } from '#src/lab/simulator/report/bench/bench-csv.ts'
import { formatBench } from '#src/lab/simulator/report/bench/bench-text.ts'

const TIMELESS = { wallMs: () => 0, memoryBytes: () => 0 }
const SEEDS = { from: 1, seeds: 100 }

function bench(part: 'strategies' | 'fanout' | 'sizes', sizes: readonly number[], seeds: number) {
  return runBench(
    {
      parts: [part],
      nodes: 100,
      fanout: 3,
      sizes,
      from: 1,
      seeds,
      conditions: { drop: 0, latency: { kind: 'constant', ms: 10 } },
    },
    TIMELESS,
    () => {},
  )
}

describe('the fanout benchmark', () => {
  // An independent simulation of textbook push measured 7.4, 5.6 and 4.2 rounds over 1,000 runs.
  it.each([
    [2, 7, 7.4],
    [3, 5, 5.6],
    [5, 3, 4.2],
  ])('with fanout %d and 100 nodes, predicts %d rounds and measures about %d', (fanout, estimate, rounds) => {
    expect(Math.ceil(Math.log(100) / Math.log(fanout))).toBe(estimate)
    const runs = manyRuns(textbookPush(100, fanout), SEEDS)
    expect(runs.converged).toBe(100)
    expect(Math.abs((runs.rounds?.mean ?? 0) - rounds)).toBeLessThan(0.4)
    expect((runs.rounds?.mean ?? 0) - expectedRounds(100, fanout)).toBeLessThan(1)
  })

  it('reports predicted and measured rounds for every fanout up to N - 1', () => {
    const { fanouts = [] } = bench('fanout', [100], 1)
    expect(fanouts.map(({ fanout }) => fanout)).toEqual(Array.from({ length: 99 }, (_, index) => index + 1))
    expect([2, 3, 5].map((fanout) => fanouts[fanout - 1]?.ruleOfThumb)).toEqual([7, 5, 3])
  })

  it('covers 100 nodes at fanout 3 with fewer than N x F x k = 1,500 messages', () => {
    const { messages, converged, runs } = manyRuns({ nodes: 100, drop: 0 }, SEEDS)
    expect(converged).toBe(runs)
    expect(messages).toBeLessThan(1500)
  })
})

describe('the size benchmark', () => {
  it('finds O(log N) rounds and O(N log N) messages', () => {
    const { sizes } = bench('sizes', [10, 20, 50, 100, 200, 500, 1000], 10)
    expect(sizes?.rounds.r2).toBeGreaterThan(0.9)
    expect(sizes?.messages.r2).toBeGreaterThan(0.99)
    const thousand = sizes?.rows.at(-1)?.textbook
    expect(thousand?.roundsTo99).toBeCloseTo(7, 0)
    expect(thousand?.rounds?.mean).toBeLessThan(8.5)
  })

  it('fits a line by least squares', () => {
    const { base, slope, r2 } = fitLine([
      [0, 1],
      [1, 3],
      [2, 5],
    ])
    expect([base, slope, r2]).toEqual([1, 2, 1])
  })
})

describe('the strategy benchmark', () => {
  const report = bench('strategies', [100], 10)
  const of = (strategy: string) => report.strategies?.find((row) => row.strategy === strategy)

  it('measures one round for a direct broadcast and n - 1 rounds for a chain', () => {
    expect(of('broadcast')?.rounds?.mean).toBe(1)
    expect(of('chain')?.rounds?.mean).toBe(99)
    expect(of('flood')?.messages).toBeGreaterThan(9000)
  })

  it('includes push, pull, push-pull, the blockchain preset and the coverage of relay-once', () => {
    for (const strategy of ['push', 'pull', 'push-pull']) expect(of(strategy)?.converged).toBe(10)
    expect(of('relay-once')?.converged).toBe(0)
    expect(report.strategies?.find(({ preset }) => preset === 'blockchain')?.fanout).toBe(8)
  })

  it('reports the share of duplicates in each round', () => {
    const push = report.duplicates?.filter(({ strategy }) => strategy === 'push') ?? []
    expect(push[0]?.wasted).toBe(0)
    expect(push.at(-1)?.wasted).toBeGreaterThan(0.9)
  })

  it('compares the connections that gossip used with those of a full mesh', () => {
    expect(report.connections?.fullMesh).toBe(4950)
    expect(report.connections?.gossip).toBeLessThan(1000)
  })

  it('reports the same numbers in text and CSV', () => {
    const row = of('push')
    expect(formatBench(report)).toContain('n(n-1)/2 = 4,950')
    expect(benchCsv(report)).toContain(`strategies,push,100,3,,,10,10,${row?.rounds?.mean},${row?.messages},`)
  })
})
