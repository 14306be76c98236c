import { parser } from '@prometheus-io/lezer-promql'

/** A series in `/metrics` output, or a series selector in a query. */
export interface Series {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
}

export interface Selector {
  readonly name: string
  readonly matchers: ReadonlyArray<{
    readonly label: string
    readonly operator: string
    readonly value: string
  }>
}

export interface ParsedExpression {
  /** The syntax errors in the query. */
  readonly errors: readonly string[]
  readonly selectors: readonly Selector[]
  /** The labels by which results are grouped. */
  readonly groupedBy: readonly string[]
}

export function parsePromql(expression: string): ParsedExpression {
  const errors: string[] = []
  const selectors: Selector[] = []
  const groupedBy: string[] = []
  parser.parse(expression).iterate({
    enter: ({ type, from, to, node }) => {
      const text = expression.slice(from, to)
      if (type.isError) errors.push(`at ${from} of ${expression}`)
      if (type.name === 'VectorSelector') selectors.push(parseSelector(text))
      if (type.name === 'LabelName' && node.parent?.name === 'GroupingLabels') groupedBy.push(text)
    },
  })
  return { errors, selectors, groupedBy }
}

const MATCHER = /(?<label>\w+)\s*(?<operator>=~|!~|!=|=)\s*"(?<value>[^"]*)"/g

function parseSelector(text: string): Selector {
  const matchers = [...text.matchAll(MATCHER)].map(({ groups }) => ({
    label: groups?.['label'] ?? '',
    operator: groups?.['operator'] ?? '',
    value: groups?.['value'] ?? '',
  }))
  return { name: /^\w+/.exec(text)?.[0] ?? '', matchers }
}

/** Parses the Prometheus text format. */
export function parseSeries(metrics: string): Series[] {
  return [...metrics.matchAll(/^(?<name>\w+)(?:\{(?<labels>.*)\})? \S+$/gm)].map(({ groups }) => ({
    name: groups?.['name'] ?? '',
    labels: Object.fromEntries(
      [...(groups?.['labels'] ?? '').matchAll(/(\w+)="([^"]*)"/g)].map(([, label = '', value]) => [
        label,
        value,
      ]),
    ) as Record<string, string>,
  }))
}

export function selects({ name, matchers }: Selector, series: Series): boolean {
  const fits = ({ label, operator, value }: Selector['matchers'][number]) => {
    const found = series.labels[label] ?? ''
    const isEqual = operator.endsWith('~') ? new RegExp(`^(?:${value})$`).test(found) : found === value
    return isEqual !== operator.startsWith('!')
  }
  return series.name === name && matchers.every(fits)
}
