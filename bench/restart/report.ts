import { COLORS, drawPanels, type Panel } from '../chart.ts'
import { atMost, type Check, formatValue, regressionLimit, report } from '../load/scenario.ts'
import { median } from '../statistics.ts'
import { RECOVERY_TIMEOUT_MS, type Result } from './job.ts'
import type { Scenario } from './scenarios.ts'

const SAMPLES_PER_SECOND = 10
const TICK_SECONDS = 5

export interface Measurement {
  readonly scenario: Scenario
  readonly runs: readonly Result[]
}

export function titleOf({ title, players }: Scenario): string {
  return `${title} (${formatValue(players, ' players')})`
}

/** Each row lists every run, and the worst run must meet the target. */
export function check({ scenario: { targets }, runs }: Measurement): Check[] {
  function row(
    name: string,
    read: (run: Result) => number | undefined,
    limit?: number,
    unit = '',
    compare = atMost,
  ): Check[] {
    const values = runs.flatMap((run) => read(run) ?? [])
    if (values.length === 0) return []

    const worst = Math.max(...values)
    const verdict = limit === undefined ? report(name, worst) : compare(name, worst, limit, unit)
    return [{ ...verdict, result: values.map((value) => formatValue(value, unit)).join('; ') }]
  }

  return [
    row(
      'The last player is back after',
      (run) => Math.max(...run.backSeconds),
      targets.regressionSeconds ?? targets.seconds,
      ' s',
      targets.regressionSeconds === undefined ? atMost : regressionLimit,
    ),
    row('Half are back after', (run) => median(run.backSeconds), undefined, ' s'),
    row('Players who are not back', (run) => run.backSeconds.filter((time) => time === Infinity).length, 0),
    row('Connections per player', (run) => run.connectionsPerPlayer, targets.connectionsPerPlayer),
    row('Matches that lost a turn', ({ play }) => play?.matchesWithLostTurn, 0),
    row('Moves lost or applied twice', ({ play }) => play?.lostOrRepeatedMoves, 0),
    row('Matches that did not resume', ({ play }) => play?.stuckMatches, 0),
    row(
      "The deserters' timers have fired after",
      ({ play }) => play?.deserterSeconds,
      RECOVERY_TIMEOUT_MS / 1_000,
      ' s',
    ),
    row(
      'Most time taken from a chess clock',
      ({ play }) => play?.overchargeSeconds,
      targets.overchargeSeconds,
      ' s',
    ),
    row('Errors shown to players', ({ play }) => play?.errors.length),
    row('Warnings logged', (run) => run.warnings.length, targets.warnings),
    row('From the fault until a server listens', (run) => run.downSeconds, undefined, ' s'),
    row('Server CPU in ordinary play', (run) => 100 * run.cpuShares.server, undefined, '%'),
    row('Generator CPU in ordinary play', (run) => 100 * run.cpuShares.generator, undefined, '%'),
    row('Longest generator lag', (run) => run.generatorLagMs, undefined, ' ms'),
  ].flat()
}

/** All panels have the same time axis, and a line for each run. */
export function drawChart(measurements: readonly Measurement[]): string {
  const times = measurements.flatMap(({ runs }) => runs.flatMap(({ backSeconds }) => backSeconds))
  const longest = times.filter(Number.isFinite).reduce((a, b) => Math.max(a, b), 0)
  const length = (Math.floor(longest / TICK_SECONDS) + 1) * TICK_SECONDS * SAMPLES_PER_SECOND

  const countBack = ({ backSeconds }: Result) =>
    Array.from(
      { length },
      (_, index) => backSeconds.filter((time) => time * SAMPLES_PER_SECOND <= index + 1).length,
    )
  const toPanel = ({ scenario, runs }: Measurement): Panel => ({
    title: scenario.title,
    lines: runs.map((run) => ({ values: countBack(run), color: COLORS.blue })),
    tickInterval: TICK_SECONDS * SAMPLES_PER_SECOND,
    valuesPerUnit: SAMPLES_PER_SECOND,
  })
  const heading =
    'Players who are back in their matches, by seconds since the server listens or the region freezes'
  return drawPanels(heading, measurements.map(toPanel))
}
