import { padColumns } from '../../../../status-text/format.ts'
import type { Quantiles } from '../checkers/verdict.ts'
import {
  type Bounds,
  limitReports,
  missedTargets,
  stableLatencies,
  formatTarget,
} from '../presets/metrics.ts'
import type { Preset, PresetSolution } from '../presets/presets.ts'
import type { RunResult } from './evaluate-run.ts'
import { figure, listReasons, formatValidity } from './run-text.ts'

export interface AllRow {
  readonly preset: Preset
  readonly solution: PresetSolution
  /** The result, or an error message if the run was aborted. */
  readonly result: RunResult | string
}

const RESULT_HEADINGS = [
  'challenge',
  'workload',
  'variant',
  'verdict',
  'msgs/op',
  'stale ms',
  'visible ms',
  'client p99 ms',
]
const GOAL_HEADINGS = ['challenge', 'variant', 'challenge limits', 'target (max)', 'met']
const PUBLISHED_HEADINGS = ['challenge', 'best published']

/**
 * Formats the results, their limits and targets, and the best published results. One table would not fit in a terminal.
 * Times are shown as median/max. The `stale` column shows how far reads lag behind writes.
 */
export function allTable(rows: readonly AllRow[]): string {
  const published = new Map(rows.map(({ preset }) => [preset.name, preset.published ?? '']))
  const sections = [
    formatTable(RESULT_HEADINGS, rows.map(resultCells)),
    formatTable(GOAL_HEADINGS, rows.flatMap(goalRows)),
    formatTable(
      PUBLISHED_HEADINGS,
      [...published].filter(([, best]) => best !== ''),
    ),
    rows.flatMap(reasonLines).join('\n'),
  ]
  return `${sections.filter((section) => section !== '').join('\n\n')}\n`
}

function formatTable(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  return rows.length === 0 ? '' : padColumns([headings, ...rows], 'left').join('\n')
}

function reasonLines({ preset, solution, result }: AllRow): string[] {
  if (typeof result === 'string') return []
  const name = `${preset.name} ${solution.variant}`
  return listReasons(result).map((reason) => `${name}: ${formatValidity(result.valid)}: ${reason}`)
}

function describeVariant({ variant, withoutPartitions, held }: PresetSolution): string {
  return `${variant}${withoutPartitions ? ', no partitions' : ''}${held ? ', held delivery' : ''}`
}

function resultCells({ preset, solution, result }: AllRow): string[] {
  const begin = [preset.name, preset.workload, describeVariant(solution)]
  if (typeof result === 'string') return [...begin, 'ERROR', result.split('\n')[0] ?? '']
  return [
    ...begin,
    formatValidity(result.valid),
    figure(result.net.servers['msgs-per-op']),
    medianAndMax(stableLatencies(result) ?? result['staleness-ms']),
    medianAndMax(result.visibility?.['accept-to-everywhere-ms'] ?? null),
    clientP99(result),
  ]
}

/** A run has no row if it was aborted, or has neither limits nor a target. */
function goalRows({ preset, solution, result }: AllRow): string[][] {
  if (typeof result === 'string') return []
  const limits = formatLimitStatus(preset.limits, result)
  const target = formatTarget(solution.target) || '-'
  if (limits === '-' && target === '-') return []

  const status = formatTargetStatus(missedTargets(solution.target, result))
  return [[preset.name, describeVariant(solution), limits, target, status]]
}

function formatLimitStatus(limits: Bounds, result: RunResult): string {
  const reports = limitReports(limits, result)
  if (reports.length === 0) return '-'
  const status = reports.every(({ isKept }) => isKept) ? 'met' : 'MISSED'
  return `${reports.map(({ limit }) => `< ${limit}`).join(', ')}: ${status}`
}

function formatTargetStatus(misses: readonly string[] | undefined): string {
  if (!misses) return '-'
  return misses.length === 0 ? 'yes' : `NO: ${misses.join(', ')}`
}

function medianAndMax(times: Quantiles | null): string {
  return times ? `${times['0.5']}/${times['1']}` : '-'
}

/** Returns the p99 latency of the slowest kind of operation. */
function clientP99(result: RunResult): string {
  const all = Object.values(result['client-latency-ms']).flatMap((times) =>
    times ? [times['0.99'] ?? 0] : [],
  )
  return all.length > 0 ? String(Math.max(...all)) : '-'
}
