import { isDeepStrictEqual } from 'node:util'
import { isObject } from '#src/base/exact-json.ts'

/** These fields hold the game's own JSON. An additional field in them could be hidden state. */
const EXACT_FIELDS = ['state', 'data', 'result', 'summary', 'settings', 'metadata']
const MAX_SHOWN_LENGTH = 200

/** Stands in for a value that differs between runs, such as `<number>` for the current time. */
export function placeholder(value: unknown): string {
  if (value === null) return '<null>'
  return Array.isArray(value) ? '<array>' : `<${typeof value}>`
}

/** Lists the recorded values that `actual` lacks or has changed. It may have additional fields. */
export function findDifferences(recorded: unknown, actual: unknown, path: readonly string[] = []): string[] {
  if (recorded === placeholder(actual) || isDeepStrictEqual(recorded, actual)) return []

  const name = path.join('.') || 'the value'
  if (actual === undefined) return [`${name} is missing`]

  // The `data` of a webhook is ours.
  const isExact = EXACT_FIELDS.includes(path.at(-1) ?? '') && name !== 'webhook.data'
  const areObjects = isObject(recorded) && isObject(actual)
  const areSameLength = Array.isArray(recorded) && Array.isArray(actual) && recorded.length === actual.length
  if (isExact || !(areObjects || areSameLength))
    return [`${name} was ${show(recorded)}, but is ${show(actual)}`]

  return Object.entries(Object(recorded)).flatMap(([key, value]) =>
    findDifferences(value, Object(actual)[key], [...path, key]),
  )
}

function show(value: unknown): string {
  return JSON.stringify(value).slice(0, MAX_SHOWN_LENGTH)
}
