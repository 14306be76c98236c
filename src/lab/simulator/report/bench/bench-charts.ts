import type { BenchReport, DetectionRow } from '../../compare/run-bench.ts'
import type { RoundRow, StrategyRow } from '../../compare/strategies.ts'
import type { FanoutRow, SizesReport } from '../../compare/scaling.ts'
import type { Axis, LineChart, Point, Section, Series, Tone } from '../../../../base/report.ts'
import { linearScale, logScale } from '../../../../base/scale.ts'
import { compact, percent } from '../format.ts'

export function benchCharts(report: BenchReport): Section[] {
  const { strategies, duplicates, fanouts, sizes, failureDetection } = report
  return [
    ...(strategies && severalSizes(strategies) ? strategyCharts(strategies) : []),
    ...(duplicates && duplicates.length > 0 ? [duplicatesChart(duplicates)] : []),
    ...(fanouts && fanouts.length > 1 ? [fanoutsChart(fanouts)] : []),
    ...(sizes && sizes.rows.length > 1 ? sizeCharts(sizes) : []),
    ...(failureDetection && failureDetection.length > 1 ? [detectionChart(failureDetection)] : []),
  ]
}

const TONES: readonly Tone[] = ['blue', 'orange', 'green', 'purple', 'red', 'grey']
/** The strategies to draw. More lines would make the chart illegible. The table lists every strategy. */
const DRAWN = ['push', 'pull', 'push-pull', 'tree', 'flood', 'chain'] as const

function severalSizes(rows: readonly StrategyRow[]): boolean {
  return new Set(rows.map(({ nodes }) => nodes)).size > 1
}

const MEASURED = { hasDots: true } as const
const PREDICTED = { style: 'dashes' } as const

/** Converts rows to chart points, and skips rows that have no value. */
function toPoints<Row>(
  rows: readonly Row[],
  toPoint: (row: Row) => readonly [number, number | undefined],
): Point[] {
  return rows.map(toPoint).filter((point): point is Point => point[1] !== undefined)
}

function chartSection(title: string, chart: Omit<LineChart, 'kind'>): Section {
  return { title, parts: [{ kind: 'lines', ...chart }] }
}

/** An axis from 0 to the largest value. */
function linearAxis(name: string, values: readonly number[]): Axis {
  return { name, scale: linearScale(0, Math.max(...values)), format: compact }
}

function logAxis(name: string, values: readonly number[]): Axis {
  return { name, scale: logScale(Math.min(...values), Math.max(...values)), format: compact }
}

function yValues(series: readonly Series[]): number[] {
  return series.flatMap(({ points }) => points.map(([, y]) => y))
}

function strategyCharts(rows: readonly StrategyRow[]): Section[] {
  const x = logAxis(
    'nodes',
    rows.map(({ nodes }) => nodes),
  )
  const drawn = (title: string, unit: string, value: (row: StrategyRow) => number): Section => {
    const series = DRAWN.map((strategy, index) => {
      const strategyRows = rows.filter(
        (row) => row.strategy === strategy && row.preset === undefined && value(row) > 0,
      )
      const points = toPoints(strategyRows, (row) => [row.nodes, value(row)])
      return { ...MEASURED, name: strategy, tone: TONES[index] ?? 'grey', points }
    })
    return chartSection(title, { title: `${title} by size`, x, y: logAxis(unit, yValues(series)), series })
  }
  return [
    drawn('Rounds', 'rounds to convergence', ({ rounds }) => rounds?.mean ?? 0),
    drawn('Messages', 'messages', ({ messages }) => messages),
  ]
}

function duplicatesChart(rows: readonly RoundRow[]): Section {
  const getRound = ({ round }: RoundRow) => round
  const names = [...new Set(rows.map(({ strategy }) => strategy))]
  return chartSection('Duplicates', {
    title: 'Share of received messages that were duplicates',
    x: linearAxis('round', rows.map(getRound)),
    y: { name: 'duplicates', scale: linearScale(0, 1), format: (value) => percent(value) },
    series: names.map((name, index) => {
      const strategyRows = rows.filter(({ strategy }) => strategy === name)
      const points = toPoints(strategyRows, ({ round, wasted }) => [round, wasted])
      return { ...MEASURED, name, tone: TONES[index] ?? 'grey', points }
    }),
  })
}

/** The largest fanout in the chart. Larger fanouts give almost the same results. */
const DRAWN_FANOUTS = 20

function fanoutsChart(rows: readonly FanoutRow[]): Section {
  const getFanout = ({ fanout }: FanoutRow) => fanout
  const drawn = rows.filter(({ fanout }) => fanout <= DRAWN_FANOUTS)
  const points = (value: (row: FanoutRow) => number | undefined) =>
    toPoints(drawn, (row) => [row.fanout, value(row)])
  const series: Series[] = [
    { ...PREDICTED, name: 'rule of thumb log_F N', tone: 'grey', points: points((row) => row.ruleOfThumb) },
    { ...PREDICTED, name: 'theory', tone: 'purple', points: points((row) => row.predicted) },
    {
      ...MEASURED,
      name: 'textbook push',
      tone: 'orange',
      points: points((row) => row.textbook.rounds?.mean),
    },
    { ...MEASURED, name: 'Gamemesh push', tone: 'blue', points: points((row) => row.push.rounds?.mean) },
  ]
  return chartSection('Fanout', {
    title: 'Rounds to convergence, by fanout',
    x: linearAxis('fanout', drawn.map(getFanout)),
    y: linearAxis('rounds', yValues(series)),
    series,
  })
}

function sizeCharts({ rows, ...fits }: SizesReport): Section[] {
  const fitted = (
    title: string,
    xName: string,
    points: readonly Point[],
    fit: SizesReport['rounds'],
  ): LineChart => {
    const xs = points.map(([x]) => x)
    const ends = [Math.min(...xs), Math.max(...xs)].map((x): Point => [x, fit.base + fit.slope * x])
    const found: Series = { ...MEASURED, name: 'measured', tone: 'blue', points }
    const series: Series[] = [{ ...PREDICTED, name: 'fitted line', tone: 'purple', points: ends }, found]
    return { kind: 'lines', title, x: linearAxis(xName, xs), y: linearAxis('', yValues([found])), series }
  }
  const rounds = rows.map((row): Point => [Math.log2(row.nodes), row.rounds?.mean ?? 0])
  const messages = rows.map((row): Point => [row.nodes * Math.log2(row.nodes), row.messages])
  return [
    { title: 'O(log N) rounds', parts: [fitted('Rounds vs. log2 N', 'log2 N', rounds, fits.rounds)] },
    {
      title: 'O(N log N) messages',
      parts: [fitted('Messages vs. N log2 N', 'N log2 N', messages, fits.messages)],
    },
  ]
}

function detectionChart(rows: readonly DetectionRow[]): Section {
  const getSize = ({ nodes }: DetectionRow) => nodes
  const heartbeats = toPoints(rows, (row) => [row.nodes, row.heartbeats])
  const swim = toPoints(rows, (row) => [row.nodes, row.swimMessages])
  const series: Series[] = [
    { ...MEASURED, name: 'all-to-all heartbeats', tone: 'red', points: heartbeats },
    { ...MEASURED, name: 'SWIM, measured', tone: 'green', points: swim },
  ]
  return chartSection('Failure detection', {
    title: 'Messages per node per second',
    x: linearAxis('nodes', rows.map(getSize)),
    y: linearAxis('messages', yValues(series)),
    series,
  })
}
