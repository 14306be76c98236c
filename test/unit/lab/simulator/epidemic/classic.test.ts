import { describe, expect, it } from '@jest/globals'
import type { EpidemicReport } from '#src/lab/simulator/epidemic/report.ts'
import { runEpidemic } from '#src/lab/simulator/epidemic/epidemic.ts'

const RUNS = 1000

const mean = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0) / values.length

function many(nodes: number, runs = RUNS): EpidemicReport[] {
  return Array.from({ length: runs }, (_, index) => runEpidemic({ nodes, seed: index + 1 }))
}

describe('the default run (10 nodes, fanout 3, 10 ms, 5% loss)', () => {
  const reports = many(10)

  it('[EPI-19] always converges, in about 4 rounds and with at most 30 messages on average', () => {
    expect(reports.filter(({ converged }) => !converged)).toEqual([])
    expect(mean(reports.map(({ totalMessages }) => totalMessages))).toBeLessThanOrEqual(30)
    const rounds = reports.map((report) => report.rounds ?? Infinity)
    expect(mean(rounds)).toBeGreaterThan(3)
    expect(mean(rounds)).toBeLessThan(5)
    // Late in a spread, random selection can miss the same node many times.
    expect(Math.max(...rounds)).toBeLessThanOrEqual(25)
  })

  it('[EPI-19] drops one message in twenty', () => {
    const total = reports.reduce((sum, { totalMessages }) => sum + totalMessages, 0)
    const dropped = reports.reduce((sum, { droppedMessages }) => sum + droppedMessages, 0)
    expect(Math.abs(dropped / total - 0.05)).toBeLessThan(0.005)
  })

  it('[EPI-19] never decreases its coverage from one round to the next', () => {
    for (const { coverageByRound, rounds } of reports) {
      expect(coverageByRound.toSorted((a, b) => a - b)).toEqual(coverageByRound)
      expect(coverageByRound.at(-1)).toBe(10)
      expect(coverageByRound.findIndex((count) => count === 10) + 1).toBe(rounds)
    }
  })
})

describe('push with fanout 3 and 5% loss', () => {
  it('[EPI-19] covers 100 nodes with far fewer messages than N F log N (1,500) or all-to-all (9,900)', () => {
    const messages = many(100, 200).map(({ totalMessages }) => totalMessages)
    expect(mean(messages)).toBeLessThan(600)
    expect(Math.max(...messages)).toBeLessThanOrEqual(1500)
  })

  it('[EPI-19] takes at most O(log N) rounds and O(N log N) messages', () => {
    const sizes = [10, 100, 1000, 10_000].map((nodes) => {
      const reports = many(nodes, nodes > 1000 ? 5 : 60)
      return {
        rounds: mean(reports.map((report) => report.rounds ?? Infinity)),
        perNode: mean(reports.map(({ totalMessages }) => totalMessages)) / nodes,
      }
    })
    for (const [index, { rounds, perNode }] of sizes.entries()) {
      const before = sizes[index - 1]
      if (!before) continue
      expect(rounds - before.rounds).toBeGreaterThan(1)
      expect(rounds - before.rounds).toBeLessThan(12)
      expect(perNode - before.perNode).toBeLessThan(4)
    }
  })
})
