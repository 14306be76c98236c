import { types } from 'node:util'
import { MAX_STATE_BYTES } from '../match-config.ts'

const MAX_VALUES = 16_384

export class TooLargeError extends Error {}

/** Serializes a value of the rules. It stops early, because `cells[move] = 1` can create an array of any length. */
export function toJson(name: string, root: unknown): string {
  let values = 0
  let characters = 0
  const json: string | undefined = JSON.stringify(root, (key, value: unknown) => {
    if (++values > MAX_VALUES) throw new TooLargeError(`the ${name} has more than ${MAX_VALUES} values`)
    if (typeof value === 'string') characters += value.length
    if (characters > MAX_STATE_BYTES)
      throw new TooLargeError(`the ${name} exceeds the limit of ${MAX_STATE_BYTES} bytes of JSON`)
    if (isCollection(value))
      throw new Error(`the ${name} has a Set, Map or typed array at "${key}"; use an array or a plain object`)
    return value
  })
  if (json === undefined) throw new Error(`the ${name} is not a JSON value`)

  const bytes = Buffer.byteLength(json)
  if (bytes > MAX_STATE_BYTES)
    throw new TooLargeError(
      `the ${name} is ${bytes} bytes of JSON, but the limit is ${MAX_STATE_BYTES} bytes`,
    )
  return json
}

/** JSON would silently turn these into plain objects. */
function isCollection(value: unknown): boolean {
  return typeof value === 'object' && (types.isSet(value) || types.isMap(value) || ArrayBuffer.isView(value))
}
