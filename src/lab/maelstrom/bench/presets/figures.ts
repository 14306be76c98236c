import type { SetVerdict } from '../checkers/set.ts'
import type { RunResult } from '../report/judge-run.ts'

/** The figures of a run that have upper bounds: limits of a challenge, or our own targets. */
const FIGURES = {
  'msgs-per-op': {
    name: 'messages per operation',
    unit: 'msgs/op',
    of: ({ net }: RunResult) => net.servers['msgs-per-op'],
  },
  /** For how long reads missed an acknowledged value. */
  'median-latency': {
    name: 'median latency in ms',
    unit: 'ms median',
    of: (result: RunResult) => stableLatencies(result)?.['0.5'],
  },
  'max-latency': {
    name: 'largest latency in ms',
    unit: 'ms max',
    of: (result: RunResult) => stableLatencies(result)?.['1'],
  },
  /** From the invocation until all nodes show a value. */
  'max-visible': {
    name: 'time to visible everywhere in ms',
    unit: 'ms visible',
    of: ({ visibility }: RunResult) => visibility?.['accept-to-everywhere-ms']?.['1'],
  },
  /** The age of the additions that a counter's reads missed. */
  'max-behind': {
    name: 'age of counter reads in ms',
    unit: 'ms behind',
    of: (result: RunResult) => result['staleness-ms']?.['1'],
  },
} as const

type FigureName = keyof typeof FIGURES
export type Bounds = { readonly [name in FigureName]?: number }

function entriesOf(bounds: Bounds): Array<[FigureName, number]> {
  const names = Object.keys(FIGURES) as FigureName[]
  return names.flatMap((name) => {
    const bound = bounds[name]
    return bound === undefined ? [] : [[name, bound]]
  })
}

export function limitTexts(limits: Bounds): string[] {
  return entriesOf(limits).map(([name, limit]) => `${FIGURES[name].name} < ${limit}`)
}

/** As a title. */
export function figureTitle(name: FigureName): string {
  return FIGURES[name].name
}

export function limitReports(limits: Bounds, result: RunResult) {
  return entriesOf(limits).map(([name, limit]) => {
    const found = FIGURES[name].of(result) ?? null
    return { name, limit, found, isKept: found !== null && found < limit }
  })
}

export function targetText(target: Bounds): string {
  return entriesOf(target)
    .map(([name, bound]) => `${bound} ${FIGURES[name].unit}`)
    .join(', ')
}

/** Returns the figures that exceed the target. Undefined if there is no target or a figure was not measured. */
export function missedTargets(target: Bounds, result: RunResult): string[] | undefined {
  const figures = entriesOf(target).map(([name, bound]) => ({ name, bound, found: FIGURES[name].of(result) }))
  if (figures.length === 0 || figures.some(({ found }) => typeof found !== 'number')) return undefined
  return figures.flatMap(({ name, bound, found }) => {
    const value = found ?? 0
    return value <= bound ? [] : [`${Math.round(value * 1000) / 1000} ${FIGURES[name].unit}`]
  })
}

/** How stale the reads of broadcast and sets were, as the reference bench measures it. */
export function stableLatencies({ parts }: RunResult): SetVerdict['stable-latencies'] {
  const part = parts['workload']
  return part && 'stable-latencies' in part ? (part as SetVerdict)['stable-latencies'] : null
}
