import { describe, expect, it } from '@jest/globals'
import { compact, csv, grouped, percent, short } from '#src/lab/simulator/report/format.ts'
import {
  formatEpidemic,
  epidemicCsv,
  formatStates,
  outcomeLine,
  roundLines,
} from '#src/lab/simulator/report/epidemic/epidemic-report.ts'
import { runEpidemic } from '#src/lab/simulator/epidemic/epidemic.ts'
import { seedRow, seedsCsv, formatSeeds } from '#src/lab/simulator/report/epidemic/seeds.ts'
import type { EpidemicReport } from '#src/lab/simulator/epidemic/report.ts'

const report = runEpidemic({ seed: 1 })
const changed = (fields: Partial<EpidemicReport>): EpidemicReport => ({ ...report, ...fields })

describe('number formatting', () => {
  it('does not depend on the locale', () => {
    expect([grouped(1_234_567.8), grouped(-1234, 1), grouped(12)]).toEqual(['1,234,568', '-1,234.0', '12'])
    expect([short(2.5), short(3), short(0.1 + 0.2)]).toEqual(['2.5', '3', '0.3'])
    expect([compact(999), compact(20_000), compact(1_500_000)]).toEqual(['999', '20k', '1.5M'])
    expect([percent(0.05), percent(0.123, 1)]).toEqual(['5%', '12.3%'])
  })

  it('never rounds a small number to 0 or a fraction below 1 to 100%', () => {
    expect([short(0.004), short(0.3, 0), short(0)]).toEqual(['0.004', '0.3', '0'])
    expect([grouped(0.04, 1), grouped(0.04), grouped(0)]).toEqual(['0.04', '0.04', '0'])
    expect([percent(0.00001), percent(0.9996), percent(0.9996, 1), percent(1)]).toEqual([
      '0.001%',
      '99%',
      '99.9%',
      '100%',
    ])
  })
})

describe('CSV', () => {
  it('[SIMR-5] quotes fields where necessary and escapes formulas', () => {
    expect(csv({ a: 'first', b: 'second' }, [{ first: 'x,"y"', second: 1 }, { first: '=cmd()' }])).toBe(
      `a,b\n"x,""y""",1\n'=cmd(),\n`,
    )
  })

  it("[SIMR-5] has one row per epidemic round, and the rows add up to the report's totals", () => {
    const rows = epidemicCsv(report).trim().split('\n').slice(1)
    const messages = rows.map((row) => Number(row.split(',')[3]))
    expect(messages.reduce((sum, one) => sum + one, 0)).toBe(report.totalMessages)
  })
})

describe('the text report', () => {
  it('[SIMR-2] never shows a decreasing node count', () => {
    const lines = roundLines(changed({ coverageByRound: [3, 7.5, 7.1, 9, 10], rounds: 5, reached: 10 }))
    expect(lines.map(({ nodes }) => nodes)).toEqual([3, 7.5, 7.5, 9, 10])
  })

  it('[SIMR-2] ends at the round of convergence, even with messages still in flight', () => {
    const lines = roundLines(changed({ coverageByRound: [3, 9, 10, 10, 10], rounds: 2.3, reached: 10 }))
    expect(lines).toEqual([
      { round: 1, nodes: 3, isLast: false },
      { round: 2, nodes: 9, isLast: false },
      { round: 3, nodes: 10, isLast: true },
    ])
  })

  it('[SIMR-2] samples the rounds of a long run, and always includes the last round', () => {
    const lines = roundLines(
      changed({
        coverageByRound: Array.from({ length: 999 }, (_, round) => round + 2),
        rounds: 999,
        reached: 1000,
      }),
    )
    expect(lines.length).toBeLessThan(100)
    expect(lines.at(-1)).toEqual({ round: 999, nodes: 1000, isLast: true })
  })

  it('[SIMR-2] shows how many nodes were reached if the run did not converge', () => {
    const text = formatEpidemic(
      changed({
        converged: false,
        rounds: null,
        convergenceMs: null,
        reached: 7,
        live: 10,
        endedMs: 120_000,
      }),
    )
    expect(text).not.toContain('(CONVERGED)')
    expect(text).toContain('NOT CONVERGED: 7 of 10 live nodes have the message after 120000ms')
    expect(text).toContain('Convergence time: never')
  })

  it('uses the singular for one node or one round', () => {
    expect(outcomeLine(changed({ rounds: 1 }))).toContain('after 1 round,')
    expect(outcomeLine(changed({ converged: false, reached: 0, live: 1 }))).toContain('0 of 1 live node ')
    const states = [{ state: {}, nodes: 1 }]
    expect(formatStates({ agree: false, states, nodeStates: report.nodeStates })).toContain('1 node has {}')
  })

  it('averages several broadcasts, and compares the prediction with the rounds per broadcast', () => {
    const text = formatEpidemic(runEpidemic({ messages: 5, messageEveryMs: 100, drop: 0 }))
    expect(text).toContain(
      'Initiating 5 broadcasts, the first from node-0...\nRound 1: 0.8 nodes have a message',
    )
    expect(text).toMatch(/measured: [2-6](\.\d)? on average/)
  })

  it('[SIMR-2] states when there is no prediction', () => {
    expect(formatEpidemic(changed({ predicted: null }))).toContain('Predicted rounds: none for this strategy')
  })
})

describe('the summary of a multi-seed run', () => {
  it('lists the seeds that did not converge', () => {
    const rows = [1, 2, 3].map((seed) => seedRow(runEpidemic({ seed })))
    const [first, second, third] = rows
    if (!first || !second || !third) throw new Error('three runs give three rows')
    const text = formatSeeds([first, { ...second, converged: false }, third])
    expect(text).toContain('Seeds 1 to 3: 2 of 3 converged')
    expect(text).toContain('Not converged: seeds 2')
    expect(seedsCsv(rows).trim().split('\n')).toHaveLength(4)
  })
})
