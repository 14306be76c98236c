import type { Validity, Verdict } from '#src/lab/maelstrom/bench/checkers/verdict.ts'
import type { History, Operation, Outcome } from '#src/lab/maelstrom/bench/history.ts'

/** An example history, with both its expected verdict and the verdict that the checker returned. */
export interface CheckedExample {
  readonly checker: string
  readonly name: string
  readonly expected: Validity
  readonly found: Validity
  readonly expectedAnomalies: readonly string[]
  readonly foundAnomalies: readonly string[]
  readonly why: readonly string[]
}

/** A checker's input, with the verdict and anomalies that the checker must report. */
export interface Example<T> {
  readonly name: string
  readonly expected: Validity
  readonly anomalies: readonly string[]
  readonly input: readonly T[]
}

/** An example that the checker must reject. `anomalies` is a space-separated list. */
export function invalid<T>(name: string, anomalies: string, input: readonly T[]): Example<T> {
  return { name, expected: false, anomalies: anomalies.split(' ').filter(Boolean), input }
}

export function valid<T>(name: string, input: readonly T[], anomalies = ''): Example<T> {
  return { ...invalid(name, anomalies, input), expected: true }
}

/** An example with too little data for a verdict. */
export function undecided<T>(name: string, input: readonly T[], anomalies = ''): Example<T> {
  return { ...invalid(name, anomalies, input), expected: 'unknown' }
}

export function runChecker<T, V extends Verdict>(
  checker: string,
  check: (input: readonly T[]) => V,
  listAnomalies: (verdict: V) => readonly string[],
  examples: readonly Example<T>[],
): CheckedExample[] {
  return examples.map(({ name, expected, anomalies: expectedAnomalies, input }) => {
    const verdict = check(input)
    const { valid: found, why } = verdict
    return { checker, name, expected, found, expectedAnomalies, foundAnomalies: listAnomalies(verdict), why }
  })
}

/** Builds a history from each example's operations and runs the checker on it. */
export function checkHistories<Op extends Operation, V extends Verdict>(
  checker: string,
  check: (history: History<Op>) => V,
  listAnomalies: (verdict: V) => readonly string[],
  examples: readonly Example<Op>[],
): CheckedExample[] {
  return runChecker(checker, (operations) => check(buildHistory(operations)), listAnomalies, examples)
}

export function nonZero(counts: Readonly<Record<string, number>>): string[] {
  return Object.keys(counts).filter((name) => (counts[name] ?? 0) > 0)
}

export interface StepOptions {
  readonly process?: number
  readonly node?: string
  /** Start and end times in milliseconds. By default, operations run one after another. */
  readonly from?: number
  readonly to?: number
  readonly final?: boolean
}

export function ok<F extends string, V, R>(f: F, value: V, result: R, options: StepOptions = {}) {
  return operation(f, value, result, 'ok', options)
}

export function fail<F extends string, V>(f: F, value: V, options: StepOptions = {}) {
  return operation<F, V, never>(f, value, undefined, 'fail', options)
}

export function info<F extends string, V>(f: F, value: V, options: StepOptions = {}) {
  return operation<F, V, never>(f, value, undefined, 'info', options)
}

function operation<F extends string, V, R>(
  f: F,
  value: V,
  result: R | undefined,
  outcome: Outcome,
  { process = 0, node = 'n0', from = Number.NaN, to = Number.NaN, final = false }: StepOptions,
): Operation<F, V, R> {
  return {
    f,
    value,
    result,
    outcome,
    process,
    node,
    final,
    invokedMs: from,
    completedMs: to,
    invokedOrder: 0,
    completedOrder: 0,
    error: outcome === 'ok' ? undefined : 'example failure',
  }
}

const STEP_MS = 10
const OPERATION_MS = 5

/** Builds a history from operations, filling in any missing times and the event order. */
export function buildHistory<Op extends Operation>(operations: readonly Op[]): History<Op> {
  const timed = operations.map((one, index): Op => {
    const invokedMs = Number.isNaN(one.invokedMs) ? index * STEP_MS : one.invokedMs
    const completedMs = Number.isNaN(one.completedMs) ? invokedMs + OPERATION_MS : one.completedMs
    return { ...one, invokedMs, completedMs }
  })
  const events = timed.flatMap(({ invokedMs, completedMs }, index) => [
    { name: `invoke ${index}`, ms: invokedMs },
    { name: `complete ${index}`, ms: completedMs },
  ])
  const orders = new Map(events.toSorted((a, b) => a.ms - b.ms).map(({ name }, order) => [name, order]))
  return timed
    .map((one, index): Op => ({
      ...one,
      invokedOrder: orders.get(`invoke ${index}`) ?? 0,
      completedOrder: orders.get(`complete ${index}`) ?? 0,
    }))
    .sort((a, b) => a.invokedOrder - b.invokedOrder)
}
