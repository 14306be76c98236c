import type { Quantiles, Validity, Verdict } from '../checkers/verdict.ts'
import type { NetStats } from '../network/journal.ts'
import { type Bounds, limitReports, formatLimits, stableLatencies } from '../presets/metrics.ts'
import type { RunResult } from './evaluate-run.ts'

/** The report of a run: the verdict, then its parts, then the figures. */
export function formatRun(result: RunResult, limits: Bounds): string {
  const { parts, net } = result
  const lines = [
    `verdict: ${formatValidity(result.valid)}`,
    ...Object.entries(parts).flatMap(([name, part]) => partLines(name, part)),
    `messages between servers per operation: ${figure(net.servers['msgs-per-op'])} (${formatTraffic(net)})`,
    ...limitReports(limits, result).map(({ name, limit, found, isKept }) => {
      const status = isKept ? 'kept' : 'MISSED'
      return `  limit of the challenge: ${formatLimits({ [name]: limit }).join('')}: ${status} (${figure(found)})`
    }),
    ...quantileLine('an accepted value was still missing from reads for', stableLatencies(result)),
    ...Object.entries(result['client-latency-ms']).flatMap(([f, times]) =>
      quantileLine(`"${f}" was answered after`, times),
    ),
    ...visibilityLines(result),
    ...quantileLine('reads of the counter were behind by', result['staleness-ms']),
  ]
  return `${lines.join('\n')}\n`
}

export function formatValidity(valid: Validity): string {
  if (valid === 'unknown') return 'unknown'
  return valid ? 'valid' : 'INVALID'
}

/** The reasons of the parts that decided the verdict. */
export function listReasons({ valid, parts }: RunResult): string[] {
  return Object.entries(parts).flatMap(([name, part]) =>
    part.valid === valid ? part.why.map((reason) => `${name}: ${reason}`) : [],
  )
}

export function figure(value: number | null): string {
  if (value === null) return '-'
  return value >= 10 ? value.toFixed(1) : value.toFixed(3)
}

function partLines(name: string, { valid, why }: Verdict): string[] {
  const start = `  ${name.padEnd(13)} ${formatValidity(valid)}`
  const [first, ...others] = why
  if (first === undefined) return [start]
  return [`${start}: ${first}`, ...others.map((reason) => `${' '.repeat(start.length + 2)}${reason}`)]
}

const SHOWN_TYPES = 8
const MAX_TYPE_LENGTH = 40

function formatTraffic(net: NetStats): string {
  const types = Object.entries(net['servers-by-type'])
    .slice(0, SHOWN_TYPES)
    // Any node may have chosen the type, so it is escaped and cut.
    .map(([type, count]) => `${count} ${JSON.stringify(type).slice(1, -1).slice(0, MAX_TYPE_LENGTH)}`)
  return `${net.servers['msg-count']} messages${types.length > 0 ? `: ${types.join(', ')}` : ''}`
}

function visibilityLines({ visibility, options }: RunResult): string[] {
  if (!visibility) return []
  const rest = visibility['not-everywhere-count']
  const note = `asked every ${visibility['probe-ms']} ms${rest > 0 ? `; ${rest} not seen everywhere` : ''}`
  const healing = options.partitions ? visibility['heal-to-everywhere-ms'] : null
  return [
    ...quantileLine(
      `every node showed what was accepted after (${note})`,
      visibility['accept-to-everywhere-ms'],
    ),
    ...quantileLine('  what a partition held back, counted from its end', healing),
  ]
}

function quantileLine(name: string, times: Quantiles | null): string[] {
  if (!times) return []
  const [median, p95, p99, max] = ['0.5', '0.95', '0.99', '1'].map((point) => times[point] ?? 0)
  return [`${name}: median ${median} ms, p95 ${p95} ms, p99 ${p99} ms, max ${max} ms`]
}
