import { colored, COLORS, drawPanels } from '../chart.ts'
import { atLeast, atMost, type Check, formatValue } from '../load/scenario.ts'
import { median } from '../statistics.ts'
import { type Result, type Setup, SETUPS } from './job.ts'

/** Up to this overload, players only wait: they lose no turn, and add almost no work. */
const TOLERATED_OVERLOAD = 2.7
/** Up to this overload, players can lose turns, but play goes on. */
const SEVERE_OVERLOAD = 4
/** Under severe overload, a third of the moves per second at this overload must remain. */
const REFERENCE_OVERLOAD = 2
/** This is 60 for 1,000 players, who would make about 125 without a limit. */
const MIN_MOVES_PER_SECOND_AND_PLAYER = 0.06
const MAX_RETRIES_PER_PLAYER = 0.5
const MAX_RECOVERY_SECONDS = 5

export interface Measurement {
  readonly overload: number
  readonly runs: readonly Result[]
}

/** The content of the `--json` file. */
export interface Series {
  readonly setup: Setup
  readonly players: number
  readonly measurements: readonly Measurement[]
}

type Figure = (run: Result) => number

export function titleOf({ setup, players }: Series): string {
  return `${SETUPS[setup]} (${formatValue(players, ' players')})`
}

/** Each row lists every run, and the worst run must meet the target. */
export function check(series: Series, { overload, runs }: Measurement): Check[] {
  function row(
    name: string,
    figure: Figure,
    unit = '',
    { min, max }: { min?: number | undefined; max?: number } = {},
  ): Check {
    const values = runs.map(figure)
    const result = values.map((value) => formatValue(value, unit)).join('; ')
    if (min !== undefined) return { ...atLeast(name, Math.min(...values), min, unit), result }
    if (max !== undefined) return { ...atMost(name, Math.max(...values), max, unit), result }
    return { name, result }
  }
  const ifTolerated = (max: number) => (overload <= TOLERATED_OVERLOAD ? { max } : {})
  const upToSevere = (max: number) => (overload <= SEVERE_OVERLOAD ? { max } : {})

  return [
    row('Moves per second', (run) => run.movesPerSecond, '', { min: minMovesPerSecond(series, overload) }),
    row('Lost turns', (run) => run.lostTurns, '', ifTolerated(0)),
    row('Moves acknowledged but not applied', (run) => run.lostMoves, '', { max: 0 }),
    row('Moves applied twice', (run) => run.repeatedMoves, '', { max: 0 }),
    row('Rejected moves and other errors', (run) => run.errors.length, '', upToSevere(0)),
    row('Wait for a move, median', (run) => run.waitSeconds.median, ' s'),
    row('Wait for a move, p99', (run) => run.waitSeconds.p99, ' s'),
    row('Wait for a move, longest', (run) => run.waitSeconds.max, ' s'),
    row(
      'Extra connections per player',
      (run) => run.trafficPerPlayer.connections,
      '',
      ifTolerated(MAX_RETRIES_PER_PLAYER),
    ),
    row('New WebSockets per player', (run) => run.trafficPerPlayer.webSockets),
    row(
      'HTTP moves per player',
      (run) => run.trafficPerPlayer.httpMoves,
      '',
      ifTolerated(MAX_RETRIES_PER_PLAYER),
    ),
    row('Other HTTP requests per player', (run) => run.trafficPerPlayer.otherRequests),
    row('Socket moves per player', (run) => run.trafficPerPlayer.socketMoves),
    row('Pings per player', (run) => run.trafficPerPlayer.pings),
    row('Other socket messages per player', (run) => run.trafficPerPlayer.otherMessages),
    row('Players who changed server', (run) => run.playersWhoChangedServer),
    row('Players who changed region', (run) => run.playersWhoChangedRegion),
    row('Back to normal after', (run) => run.recoverySeconds, ' s', upToSevere(MAX_RECOVERY_SECONDS)),
    row('Warnings logged', (run) => run.warnings.length),
    row('CPU needed before the limit', (run) => 100 * run.cpuShares.before, '%'),
    row('CPU used under the limit', (run) => 100 * run.cpuShares.during, '%'),
    row('CPU needed after the recovery', (run) => 100 * run.cpuShares.after, '%'),
    row('Actual overload', (run) => run.cpuShares.before / run.cpuShares.during),
    row('Generator CPU', (run) => 100 * run.generator.cpuShare, '%'),
    row('Generator lag, p99', (run) => run.generator.p99LagMs, ' ms'),
    row('Generator lag, longest', (run) => run.generator.maxLagMs, ' ms'),
  ]
}

function minMovesPerSecond({ players, measurements }: Series, overload: number): number | undefined {
  if (overload <= TOLERATED_OVERLOAD) return MIN_MOVES_PER_SECOND_AND_PLAYER * players

  const reference = measurements.find((measurement) => measurement.overload === REFERENCE_OVERLOAD)
  if (!reference || overload > SEVERE_OVERLOAD) return undefined
  return median(reference.runs.map((run) => run.movesPerSecond)) / 3
}

export function drawChart(series: Series, earlier?: Series): string {
  const { gray, blue } = COLORS
  const toPoints = ({ measurements }: Series, figure: Figure) =>
    measurements.map(({ overload, runs }) => ({ setting: overload, values: runs.map(figure) }))
  const toPanel = (title: string, figure: Figure) => ({
    title,
    series: [
      ...(earlier ? [{ points: toPoints(earlier, figure), color: gray }] : []),
      { points: toPoints(series, figure), color: blue },
    ],
  })

  const legend = earlier ? `: ${colored('before', gray)} and ${colored('after', blue)}` : ''
  return drawPanels(`${titleOf(series)}, by overload${legend}`, [
    toPanel('Moves per second', (run) => run.movesPerSecond),
    toPanel('Lost turns', (run) => run.lostTurns),
  ])
}
