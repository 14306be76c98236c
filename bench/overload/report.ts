import { colored, COLORS, drawPanels } from '../chart.ts'
import { atLeast, atMost, type Check, formatValue } from '../load/scenario.ts'
import { median } from '../statistics.ts'
import { type CpuShares, type Result, type Setup, SETUPS } from './job.ts'

/** Up to this overload, players only wait, and add almost no work. */
const TOLERATED_OVERLOAD = 2.7
/** Up to this overload, no move is rejected, and play recovers quickly. */
const SEVERE_OVERLOAD = 4
/** No run may lose a turn up to `losslessOverload`. Up to `upToOverload`, the median run may lose `max`. */
const LOST_TURNS = {
  embedded: { losslessOverload: TOLERATED_OVERLOAD, upToOverload: SEVERE_OVERLOAD, max: 10 },
  cluster: { losslessOverload: 2, upToOverload: TOLERATED_OVERLOAD, max: 10 },
  cassandra: { losslessOverload: 2, upToOverload: TOLERATED_OVERLOAD, max: 30 },
}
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
  readonly hasGuests?: boolean | undefined
  readonly stateKib?: number | undefined
  readonly measurements: readonly Measurement[]
}

type Figure = (run: Result) => number

export function titleOf({ setup, players, hasGuests, stateKib }: Series): string {
  const who = formatValue(players, hasGuests ? ' guests at one address' : ' players')
  return `${SETUPS[setup]} (${who}${stateKib ? `, states of ${stateKib} KiB` : ''})`
}

/** A row lists every run, and the worst run must meet the target. The rows for a median are the exception. */
export function check(
  { setup, players }: Series,
  { overload, runs }: Measurement,
  earlier?: Series,
): Check[] {
  function row(
    name: string,
    figure: Figure,
    unit = '',
    { min, max }: { min?: number; max?: number } = {},
  ): Check {
    const values = runs.map(figure)
    const result = values.map((value) => formatValue(value, unit)).join('; ')
    if (min !== undefined) return { ...atLeast(name, Math.min(...values), min, unit), result }
    if (max !== undefined) return { ...atMost(name, Math.max(...values), max, unit), result }
    return { name, result }
  }
  const ifTolerated = (max: number) => (overload <= TOLERATED_OVERLOAD ? { max } : {})
  const upToSevere = (max: number) => (overload <= SEVERE_OVERLOAD ? { max } : {})

  const moves: Figure = (run) => run.movesPerSecond
  const lostTurns: Figure = (run) => run.lostTurns
  const isLossless = overload <= LOST_TURNS[setup].losslessOverload
  const maxLostTurns = maxMedianOfLostTurns(setup, overload)
  // A cluster's true overload is far above the nominal one, so it only has to keep up with an earlier version.
  const hasMinMoves = setup === 'cluster' ? isLossless : overload <= TOLERATED_OVERLOAD
  const baseline =
    setup === 'cluster' && !isLossless
      ? earlier?.measurements.find((one) => one.overload === overload)
      : undefined

  return [
    row('Moves per second', moves, '', hasMinMoves ? { min: MIN_MOVES_PER_SECOND_AND_PLAYER * players } : {}),
    ...(baseline
      ? [atLeast('Moves per second, median', median(runs.map(moves)), median(baseline.runs.map(moves)))]
      : []),
    row('Lost turns', lostTurns, '', isLossless ? { max: 0 } : {}),
    ...(maxLostTurns ? [atMost('Lost turns, median', median(runs.map(lostTurns)), maxLostTurns)] : []),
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
    row('CPU needed without players', (run) => 100 * run.cpuShares.idle, '%'),
    row('CPU needed before the limit', (run) => 100 * run.cpuShares.before, '%'),
    row('CPU allowed under the limit', (run) => 100 * run.cpuShares.limit, '%'),
    row('CPU used under the limit', (run) => 100 * run.cpuShares.during, '%'),
    row('CPU needed after the recovery', (run) => 100 * run.cpuShares.after, '%'),
    row('True overload', (run) => trueOverload(setup, run.cpuShares)),
    row('Generator CPU', (run) => 100 * run.generator.cpuShare, '%'),
    row('Generator lag, p99', (run) => run.generator.p99LagMs, ' ms'),
    row('Generator lag, longest', (run) => run.generator.maxLagMs, ' ms'),
  ]
}

/** Returns undefined if the median has no target, or if every run has one. */
function maxMedianOfLostTurns(setup: Setup, overload: number): number | undefined {
  const { losslessOverload, upToOverload, max } = LOST_TURNS[setup]
  return overload > losslessOverload && overload <= upToOverload ? max : undefined
}

/**
 * Returns the CPU time that play needs, divided by the CPU time that is left for play.
 * A server that needs 16% of a core and gets 6% has a nominal overload of 2.7. If it uses 2.6% without any player, play
 * needs 13.4% and gets 3.4%, so the true overload is 3.9.
 * The need is the one after the recovery, because the sessions' keep-alives have not begun before the limit.
 */
function trueOverload(setup: Setup, { idle, after, limit }: CpuShares): number {
  // Cassandra's idle cost is not fixed. It can serve players with less CPU time than it uses without them.
  if (setup === 'cassandra') return after / limit
  return (after - idle) / Math.max(0, limit - idle)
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
