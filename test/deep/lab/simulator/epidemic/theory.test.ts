import { describe, expect, it } from '@jest/globals'
import type { EpidemicOptions } from '#src/lab/simulator/epidemic/options.ts'
import { runEpidemic } from '#src/lab/simulator/epidemic/epidemic.ts'

const LATENCY_MS = 10

/** The theory assumes synchronous rounds, no loss and no repair. */
const THEORY = {
  drop: 0,
  antiEntropyMs: 0,
  aligned: true,
  repeatTo: 'random',
  latency: { kind: 'constant', ms: LATENCY_MS },
} as const satisfies EpidemicOptions

const mean = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0) / values.length

function runs(count: number, options: EpidemicOptions) {
  return Array.from({ length: count }, (_, index) => runEpidemic({ ...THEORY, seed: index + 1, ...options }))
}

function meanRounds(count: number, options: EpidemicOptions): number {
  return mean(runs(count, options).map(({ rounds }) => rounds ?? Infinity))
}

/**
 * Returns the fraction of nodes reached if each node forwards once to `fanout` peers: the root of r = 1 - e^(-fanout
 * r).
 */
function relayedOnceCoverage(fanout: number): number {
  let reached = 1
  for (let step = 0; step < 200; step++) reached = 1 - Math.exp(-fanout * reached)
  return reached
}

/** Returns the tolerance for sampling error, which is three standard errors of the mean. */
function threeErrors(values: readonly number[]): number {
  const middle = mean(values)
  return 3 * Math.sqrt(mean(values.map((value) => (value - middle) ** 2)) / values.length)
}

/**
 * Table 1 of Demers et al., "Epidemic algorithms for replicated database maintenance" (PODC 1987): push with feedback
 * and a counter, on 1,000 sites. A contact is unnecessary if the recipient had the update when the cycle began. A
 * useful contact resets the counter.
 */
const TABLE_1 = [
  { k: 1, residue: 0.18, traffic: 1.7 },
  { k: 2, residue: 0.037, traffic: 3.3 },
  { k: 3, residue: 0.011, traffic: 4.5 },
  { k: 4, residue: 0.0036, traffic: 5.6 },
  { k: 5, residue: 0.0012, traffic: 6.7 },
]

describe('rumor mongering', () => {
  for (const { k, residue, traffic } of TABLE_1)
    it(`[EPI-46] with k = ${k} misses ${residue} of the sites at ${traffic} updates per site (Demers et al. 1987, table 1)`, () => {
      const reports = runs(100, {
        nodes: 1000,
        fanout: 1,
        strategy: 'rumor',
        rumor: { feedback: 'feedback', stop: 'counter', k },
        intervalMs: 2 * LATENCY_MS,
      })
      const missed = reports.map(({ reached }) => (1000 - reached) / 1000)
      expect(Math.abs(mean(missed) - residue)).toBeLessThanOrEqual(
        Math.max(0.05 * residue, threeErrors(missed)),
      )
      const sent = reports.map(
        ({ messagesByType }) => (messagesByType.update + messagesByType.broadcast) / 1000,
      )
      expect(Math.abs(mean(sent) - traffic)).toBeLessThanOrEqual(0.05 * traffic)
    })

  it('[EPI-46] needs a larger k without feedback to reach the same residue (section 1.4)', () => {
    const residue = (feedback: 'blind' | 'feedback', k: number) => {
      const rumor = { feedback, stop: 'counter', k } as const
      const reports = runs(60, { nodes: 1000, fanout: 1, strategy: 'rumor', rumor, intervalMs: 20 })
      return mean(reports.map(({ reached }) => (1000 - reached) / 1000))
    }
    expect(residue('blind', 3)).toBeGreaterThan(residue('feedback', 3))
    expect(residue('blind', 5)).toBeLessThan(residue('feedback', 3))
  })

  it('[EPI-46] misses the fraction s = e^(-(k+1)(1-s)) when nodes stop by coin flip (section 1.4)', () => {
    for (const [k, expected] of [
      [1, 0.2032],
      [2, 0.0595],
    ] as const) {
      const rumor = { feedback: 'feedback', stop: 'coin', k } as const
      const reports = runs(60, { nodes: 1000, fanout: 1, strategy: 'rumor', rumor, intervalMs: 20 })
      expect(Math.exp(-(k + 1) * (1 - expected))).toBeCloseTo(expected, 3)
      // The equation is continuous. With discrete cycles, the coin is flipped slightly later.
      const missed = mean(reports.map(({ reached }) => (1000 - reached) / 1000))
      expect(Math.abs(missed - expected)).toBeLessThan(0.15 * expected + 0.01)
    }
  })
})

/**
 * If every node forwards once to F random peers, a push reaches the fraction r = 1 - e^(-F r). This is the final size
 * of an epidemic (Kermack and McKendrick, 1927), as used by Eugster et al., "From epidemics to distributed computing"
 * (2004).
 */
describe('infect and die', () => {
  for (const fanout of [2, 3, 4, 5, 6])
    it(`[EPI-46] with fanout ${fanout} reaches the fraction r = 1 - e^(-${fanout} r)`, () => {
      const reports = runs(5, { nodes: 20_000, fanout, strategy: 'infect-and-die' })
      const share = mean(reports.map(({ reached }) => reached / 20_000))
      const r = relayedOnceCoverage(fanout)
      expect(r).toBeCloseTo(1 - Math.exp(-fanout * r), 10)
      expect(Math.abs(share - r)).toBeLessThan(0.005)
    })
})

describe('push', () => {
  for (const nodes of [1000, 10_000])
    it(`[EPI-46] to one peer per round takes log2 n + ln n + O(1) rounds (Pittel, 1987): n = ${nodes}`, () => {
      const rounds = meanRounds(10, {
        nodes,
        strategy: 'push',
        fanout: 1,
        repeatFanout: 1,
        intervalMs: LATENCY_MS,
      })
      const theory = Math.log2(nodes) + Math.log(nodes)
      expect(Math.abs(rounds - theory)).toBeLessThan(2)
    })

  it('[EPI-46] to F peers per round takes log(F+1) n + (ln n) / F + O(1) rounds (Fountoulakis and Panagiotou, 2010)', () => {
    for (const [fanout, nodes] of [
      [2, 1000],
      [3, 1000],
      [5, 1000],
      [3, 10_000],
    ] as const) {
      const rounds = meanRounds(20, {
        nodes,
        strategy: 'push',
        fanout,
        repeatFanout: fanout,
        intervalMs: LATENCY_MS,
      })
      const theory = Math.log(nodes) / Math.log(fanout + 1) + Math.log(nodes) / fanout
      expect(Math.abs(rounds - theory)).toBeLessThan(2)
    }
  })

  it('[EPI-46] takes more than log_F n rounds to reach all of 100 nodes', () => {
    const measured = [2, 3, 5].map((fanout) =>
      meanRounds(200, { nodes: 100, strategy: 'push', fanout, repeatFanout: fanout, intervalMs: LATENCY_MS }),
    )
    for (const [index, expected] of [7.4, 5.6, 4.2].entries()) {
      expect(Math.abs((measured[index] ?? 0) - expected)).toBeLessThan(0.25)
    }
  })

  it('[EPI-46] with fanout 3 reaches 99% of 1,000 nodes in 7 rounds', () => {
    const rounds = runs(100, {
      nodes: 1000,
      strategy: 'push',
      fanout: 3,
      repeatFanout: 3,
      intervalMs: LATENCY_MS,
    }).map(({ coverageByRound }) => coverageByRound.findIndex((count) => count >= 990) + 1)
    expect(Math.abs(mean(rounds) - 7)).toBeLessThan(0.3)
  })
})

describe('push-pull and pull', () => {
  for (const nodes of [1000, 10_000])
    it(`[EPI-46] push-pull is within one round of log3 n + log2 ln n (Karp et al., 2000): n = ${nodes}`, () => {
      // An exchange has three messages: the digest, the response, and the data that the response requests.
      const rounds = meanRounds(10, { nodes, strategy: 'push-pull', fanout: 1, intervalMs: 3 * LATENCY_MS })
      const theory = Math.log(nodes) / Math.log(3) + Math.log2(Math.log(nodes))
      expect(Math.abs(rounds - theory)).toBeLessThan(1)
    })

  it('[EPI-46] pull is within two rounds of log2 n + log2 ln n', () => {
    const rounds = meanRounds(40, { nodes: 1000, strategy: 'pull', fanout: 1, intervalMs: 2 * LATENCY_MS })
    expect(Math.abs(rounds - Math.log2(1000) - Math.log2(Math.log(1000)))).toBeLessThan(2)
  })
})

describe('the prediction in a report', () => {
  it('[EPI-46] is within two rounds of the measured mean for push, at any size, fanout and loss', () => {
    for (const nodes of [10, 100, 1000]) {
      for (const fanout of [2, 3, 5]) {
        for (const drop of [0, 0.05, 0.3]) {
          const reports = Array.from({ length: 20 }, (_, seed) => runEpidemic({ seed, nodes, fanout, drop }))
          const rounds = mean(reports.map((report) => report.rounds ?? Infinity))
          expect(Math.abs(rounds - (reports[0]?.predicted?.rounds ?? Infinity))).toBeLessThan(2)
        }
      }
    }
  })

  it('[EPI-46] uses the theoretical formula, and is omitted if no formula applies', () => {
    const predicted = (options: EpidemicOptions) =>
      runEpidemic({ ...THEORY, ...options, durationMs: 1000 }).predicted
    const pittel = {
      nodes: 1000,
      strategy: 'push',
      fanout: 1,
      repeatFanout: 1,
      intervalMs: LATENCY_MS,
    } as const
    expect(predicted(pittel)?.rounds).toBeCloseTo(Math.log2(1000) + Math.log(1000), 1)
    expect(predicted({ nodes: 1000, strategy: 'push-pull', fanout: 1 })).toEqual({
      rounds: 9.08,
      formula: 'log3 n + log2 ln n',
      ruleOfThumb: null,
    })
    expect(predicted({ nodes: 1000, strategy: 'relay-once' })).toBeNull()
    expect(predicted({ nodes: 1000, topology: 'ring' })).toBeNull()
    expect(predicted({ nodes: 1000 })?.ruleOfThumb).toBe(6.29)
  })
})
