import { canonical, type Json } from '../../../../base/exact-json.ts'

/** `unknown`: there is too little data to judge. */
export type Validity = true | 'unknown' | false

/** The result of a checker. Its other fields say the same as `why` for programs. */
export interface Verdict {
  readonly valid: Validity
  /** Sentences that explain why it is not valid. */
  readonly why: readonly string[]
}

/** Returns the worst of all parts, and `unknown` if there are none. */
export function worst(results: readonly Validity[]): Validity {
  if (results.includes(false)) return false
  return results.length === 0 || results.includes('unknown') ? 'unknown' : true
}

/** Invalid if there are problems, else unknown if the checker misses data. */
export function toVerdict(problems: readonly string[], missing?: string | false): Verdict {
  if (problems.length > 0) return { valid: false, why: problems }
  return missing ? { valid: 'unknown', why: [missing] } : { valid: true, why: [] }
}

const MAX_VALUE_LENGTH = 100
const MAX_LIST_LENGTH = 160

/** Names a problem and its first examples in one line of bounded length. Without examples there is no problem. */
export function problem(what: string, examples: readonly string[], separator = ', '): string[] {
  if (examples.length === 0) return []
  const shown: string[] = []
  let length = 0
  for (const example of examples) {
    length += example.length + separator.length
    if (shown.length > 0 && length > MAX_LIST_LENGTH) break
    shown.push(example)
  }
  const more = examples.length - shown.length
  return [`${what}: ${shown.join(separator)}${more > 0 ? ` and ${more} more` : ''}`]
}

export function shortValue(value: Json | undefined): string {
  return truncateForDisplay(canonical(value))
}

/** Replaces control characters, which a terminal would obey: any node may have written the text. */
export function truncateForDisplay(text: string): string {
  const short = text.length > MAX_VALUE_LENGTH ? `${text.slice(0, MAX_VALUE_LENGTH)}…` : text
  return short.replaceAll(/\p{Cc}/gu, ' ')
}

/** Groups anomalies by type, with one line and the first examples of each. `names` explains the types, in their order. */
export function groupAnomalies<A extends { readonly type: T }, T extends string>(
  anomalies: readonly A[],
  names: Readonly<Record<T, string>>,
  format: (anomaly: A) => string,
  maxListed: number,
) {
  return (Object.keys(names) as T[]).flatMap((type) => {
    const all = anomalies.filter((one) => one.type === type)
    const [text] = problem(`${names[type]} (${type})`, all.map(format), '; ')
    return text === undefined ? [] : [{ type, text, count: all.length, first: all.slice(0, maxListed) }]
  })
}

export type Quantiles = Readonly<Record<string, number>>

const POINTS = [0, 0.5, 0.95, 0.99, 1]

/** Takes the value at index floor(n·p) for each point, as the reference bench does. Returns null without values. */
export function quantiles(values: readonly number[]): Quantiles | null {
  const sorted = values.toSorted((a, b) => a - b)
  const last = sorted.length - 1
  if (last < 0) return null
  return Object.fromEntries(
    POINTS.map((point) => [String(point), sorted[Math.min(last, Math.floor(sorted.length * point))] ?? 0]),
  )
}
