import { describe, expect, it } from '@jest/globals'
import { formatChecks, meetsTargets } from '../../../bench/load/scenario.ts'
import type { Result, Setup } from '../../../bench/overload/job.ts'
import { check, type Series } from '../../../bench/overload/report.ts'

const RUN: Result = {
  movesPerSecond: 100,
  lostTurns: 0,
  lostMoves: 0,
  repeatedMoves: 0,
  errors: [],
  waitSeconds: { median: 1, p99: 2, max: 3 },
  playersWhoChangedServer: 0,
  playersWhoChangedRegion: 0,
  trafficPerPlayer: {
    connections: 0,
    webSockets: 0,
    httpMoves: 0,
    otherRequests: 0,
    socketMoves: 5,
    pings: 1,
    otherMessages: 0,
  },
  recoverySeconds: 1,
  cpuShares: { idle: 0.02, before: 0.15, limit: 0.06, during: 0.059, after: 0.18 },
  generator: { cpuShare: 0.2, p99LagMs: 10, maxLagMs: 50 },
  warnings: [],
}

function seriesOf(setup: Setup, overload: number, runs: readonly Partial<Result>[]): Series {
  return {
    setup,
    players: 1_000,
    measurements: [{ overload, runs: runs.map((run) => ({ ...RUN, ...run })) }],
  }
}

function checksOf(series: Series, earlier?: Series) {
  return series.measurements.flatMap((measurement) => check(series, measurement, earlier))
}

describe('the report of the overload benchmark', () => {
  it.each<[Setup, number, number[], boolean]>([
    ['embedded', 2.7, [0, 0, 0], true],
    ['embedded', 2.7, [0, 0, 1], false],
    ['embedded', 4, [0, 10, 49], true],
    ['embedded', 4, [0, 11, 11], false],
    ['cluster', 2, [0, 0, 1], false],
    ['cluster', 2.7, [0, 10, 49], true],
    ['cluster', 2.7, [0, 11, 11], false],
    ['cassandra', 2, [0, 0, 1], false],
    ['cassandra', 2.7, [0, 30, 49], true],
    ['cassandra', 2.7, [0, 31, 31], false],
  ])('[LOAD-2380] judges %s at an overload of %d with %j lost turns', (setup, overload, losses, isMet) => {
    const runs = losses.map((lostTurns) => ({ lostTurns }))
    expect(meetsTargets(checksOf(seriesOf(setup, overload, runs)))).toBe(isMet)
  })

  it.each(['lostMoves', 'repeatedMoves'])(
    '[LOAD-2380] fails at any overload if %s is 1 in one run',
    (loss) => {
      expect(meetsTargets(checksOf(seriesOf('cluster', 8, [{}, {}, { [loss]: 1 }])))).toBe(false)
    },
  )

  it('has no target for the moves per second at an overload of 4', () => {
    const measurements = [
      ...seriesOf('embedded', 2, [{}]).measurements,
      ...seriesOf('embedded', 4, [{ movesPerSecond: 5 }]).measurements,
    ]
    expect(meetsTargets(checksOf({ setup: 'embedded', players: 1_000, measurements }))).toBe(true)
  })

  it("compares a cluster's moves per second with the earlier results", () => {
    const cluster = (movesPerSecond: number) => seriesOf('cluster', 2.7, [{ movesPerSecond }])
    expect(meetsTargets(checksOf(cluster(30), cluster(30)))).toBe(true)
    expect(meetsTargets(checksOf(cluster(70), cluster(71)))).toBe(false)
  })

  it('[LOAD-2381] counts the keep-alives, and leaves out the idle cost, in the true overload', () => {
    expect(formatChecks(checksOf(seriesOf('embedded', 2.5, [{}])))).toContain('| True overload | 4 |')
    expect(formatChecks(checksOf(seriesOf('cassandra', 2.5, [{}])))).toContain('| True overload | 3 |')
  })
})
