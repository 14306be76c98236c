import type { PartResult } from '../part.ts'
import { median } from '../statistics.ts'
import type { WrkResult } from './wrk.ts'

/** `limit` is the maximum CPU time per request, as a multiple of the baseline's. */
const LOADS = [
  { name: 'bare', label: 'Bare Express handler', baseline: 'bare', limit: undefined },
  // This ratio differs too much between machines to have a limit.
  { name: 'direct', label: 'Start at a regional server', baseline: 'bare', limit: undefined },
  { name: 'bare_proxy', label: 'Bare Express proxy and handler', baseline: 'bare_proxy', limit: undefined },
  {
    name: 'through_main',
    label: 'Start through main',
    baseline: 'bare_proxy',
    limit: { ratio: 2.7, label: 'Regression limit:' },
  },
] as const

export type LoadName = (typeof LOADS)[number]['name']
export const LOAD_NAMES = LOADS.map(({ name }) => name)

export interface Sample extends WrkResult {
  readonly load: LoadName
  /** The total for all servers that handled the requests. */
  readonly cpuMicros: number
}

export function createReport(samples: readonly Sample[]): PartResult {
  const rows = LOADS.map(({ name, label, baseline, limit }) => {
    const target = limit?.ratio
    const summary = summarize(samples, name)
    const ratio = summary.cpu_us_per_request / summarize(samples, baseline).cpu_us_per_request
    const passed = summary.failures === 0 && ratio <= (target ?? Infinity)
    const cells = [
      label,
      summary.requests_per_second.toFixed(0),
      `${summary.p99_ms.toFixed(0)} ms`,
      `${summary.cpu_us_per_request.toFixed(0)} µs`,
      ratio.toFixed(2),
      limit ? `${limit.label} ${limit.ratio}` : '',
      summary.failures > 0 ? `${summary.failures} requests failed` : target && (passed ? 'met' : 'missed'),
    ]
    return { name, cells, result: { ...summary, ratio, target, passed } }
  })
  return {
    markdown: [
      '| Load | Requests per second | p99 | CPU per request | Ratio to its baseline | Target | Result |',
      '|---|---|---|---|---|---|---|',
      ...rows.map(({ cells }) => `| ${cells.join(' | ')} |`),
    ].join('\n'),
    json: Object.fromEntries(rows.map(({ name, result }) => [name, result])),
    meetsTargets: rows.every(({ result }) => result.passed),
  }
}

function summarize(allSamples: readonly Sample[], load: LoadName) {
  const samples = allSamples.filter((sample) => sample.load === load)
  const total = (field: Exclude<keyof Sample, 'load'>) =>
    samples.reduce((sum, sample) => sum + sample[field], 0)
  return {
    requests_per_second: total('requests') / total('seconds'),
    p99_ms: median(samples.map(({ p99Ms }) => p99Ms)),
    cpu_us_per_request: total('cpuMicros') / total('requests'),
    failures: total('failures'),
  }
}
