import { canonical, type Json } from '../../../../base/exact-json.ts'
import type { History, Operation } from '../history.ts'
import { toVerdict, problem, truncateForDisplay, shortValue } from './verdict.ts'

export type EchoOperation = Operation<'echo', Json, Json>

const MAX_LISTED_ECHOES = 8

/** Checks that each reply contains the value from its request. */
export function checkEcho(history: History<EchoOperation>) {
  const succeeded = history.filter(({ outcome }) => outcome === 'ok')
  const wrong = succeeded.filter(({ value, result }) => canonical(value) !== canonical(result))
  const examples = wrong.map(
    ({ value, result }) => `sent ${shortValue(value)}, received ${shortValue(result)}`,
  )
  return {
    ...toVerdict(
      problem('replies that do not match the request', examples),
      succeeded.length === 0 && 'no echo request succeeded',
    ),
    'wrong-count': wrong.length,
    wrong: wrong
      .slice(0, MAX_LISTED_ECHOES)
      .map(({ value, result }) => ({ sent: value, received: result ?? null })),
  }
}

export type GenerateOperation = Operation<'generate', null, Json>

const MAX_LISTED_IDS = 48

/** Checks that every ID is unique across all nodes. */
export function checkUniqueIds(history: History<GenerateOperation>) {
  const ids = history.flatMap(({ outcome, result }) =>
    outcome === 'ok' && result !== undefined ? [result] : [],
  )
  const counts = new Map<string, number>()
  for (const id of ids) counts.set(canonical(id), (counts.get(canonical(id)) ?? 0) + 1)
  const duplicated = [...counts].filter(([, count]) => count > 1)
  const examples = duplicated.map(([id, count]) => `${truncateForDisplay(id)} (${count} times)`)
  return {
    ...toVerdict(problem('duplicate IDs', examples), ids.length === 0 && 'no IDs were generated'),
    'attempted-count': history.length,
    'acknowledged-count': ids.length,
    'duplicated-count': duplicated.length,
    duplicated: Object.fromEntries(duplicated.slice(0, MAX_LISTED_IDS)),
    range: findRange(ids),
  }
}

function findRange(ids: readonly Json[]): readonly [Json, Json] | null {
  if (ids.length === 0) return null
  const lowest = ids.reduce((low, id) => (isBefore(id, low) ? id : low))
  const highest = ids.reduce((high, id) => (isBefore(high, id) ? id : high))
  return [lowest, highest]
}

function isBefore(a: Json, b: Json): boolean {
  if (typeof a === 'number' && typeof b === 'number') return a < b
  return canonical(a) < canonical(b)
}

export type CounterOperation = Operation<'add', number, null> | Operation<'read', null, number>

/**
 * Checks that final reads return the sum of all successful additions. The sum may include or exclude any addition whose
 * outcome is unknown.
 */
export function checkCounter(history: History<CounterOperation>) {
  let sums = new Set([0])
  let additions = 0
  for (const operation of history) {
    if (operation.f !== 'add' || operation.outcome === 'fail') continue
    additions += 1
    const without = operation.outcome === 'ok' ? [] : sums
    sums = new Set([...without, ...[...sums].map((sum) => sum + operation.value)])
  }
  const finals = history.flatMap((operation) =>
    operation.f === 'read' && operation.final && operation.outcome === 'ok'
      ? [{ node: operation.node, value: operation.result ?? Number.NaN }]
      : [],
  )
  const errors = finals.filter(({ value }) => !sums.has(value))
  const acceptable = toRanges([...sums])
  const wrong = errors.map(({ node, value }) => `${value} on ${node}`)
  const right = acceptable.map(([from, to]) => (from === to ? String(from) : `${from} to ${to}`))
  return {
    ...toVerdict(
      [
        ...problem('incorrect sums in the final reads', wrong),
        ...(errors.length > 0 ? problem('expected', right, ' or ') : []),
      ],
      (finals.length === 0 && 'no final read succeeded') ||
        (additions === 0 && 'nothing was added to the counter'),
    ),
    errors,
    'final-reads': finals.map(({ value }) => value),
    /** The valid sums, as inclusive ranges. */
    acceptable,
  }
}

function toRanges(values: readonly number[]): [number, number][] {
  const ranges: [number, number][] = []
  for (const value of values.toSorted((a, b) => a - b)) {
    const last = ranges.at(-1)
    if (last && last[1] + 1 === value) last[1] = value
    else ranges.push([value, value])
  }
  return ranges
}
