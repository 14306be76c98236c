import { describe, expect, it } from '@jest/globals'
import { formatChecks, meetsTargets } from '../../../bench/load/scenario.ts'
import type { Result } from '../../../bench/restart/job.ts'
import { check } from '../../../bench/restart/report.ts'
import { SCENARIOS } from '../../../bench/restart/scenarios.ts'

function checkKill(seconds: number, losses: Partial<Result['play']> = {}) {
  const run: Result = {
    backSeconds: [1, seconds],
    connectionsPerPlayer: 2,
    downSeconds: 5,
    warnings: [],
    cpuShares: { server: 0.5, generator: 0.5 },
    generatorLagMs: 0,
    play: {
      matchesWithLostTurn: 0,
      lostOrRepeatedMoves: 0,
      stuckMatches: 0,
      deserterSeconds: 20,
      overchargeSeconds: 0,
      errors: [],
      ...losses,
    },
  }
  return check({ scenario: SCENARIOS.kill, runs: [run] })
}

describe('the report of the restart benchmark', () => {
  it('labels the regression limit, and fails above it', () => {
    expect(formatChecks(checkKill(14))).toContain('| 14 s | Regression limit: 16 s |')
    expect(meetsTargets(checkKill(14))).toBe(true)
    expect(meetsTargets(checkKill(17))).toBe(false)
  })

  it.each(['matchesWithLostTurn', 'lostOrRepeatedMoves'])('fails a fast run if %s is 1', (loss) => {
    expect(meetsTargets(checkKill(2, { [loss]: 1 }))).toBe(false)
  })
})
