import { isObject } from '#src/base/exact-json.ts'

/** The name of the field that a newer version has added, and the start of each of its values. */
export const FUTURE = 'fromTheFuture'

/** Their keys are data, so no version can add a field to them. */
const MAPS = ['latenciesMs', 'failoverPausedMs']

/** Lists every object in a JSON value with its path, such as `matches.members[].departure`. */
export function objectsIn(value: unknown, path: string): [path: string, object: Record<string, unknown>][] {
  if (Array.isArray(value)) return value.flatMap((item) => objectsIn(item, `${path}[]`))
  if (!isObject(value)) return []

  const children = Object.entries(value).filter(([field]) => !MAPS.includes(field))
  return [[path, value], ...children.flatMap(([field, child]) => objectsIn(child, `${path}.${field}`))]
}

/** Adds a field to stored objects, as a newer version would. Each value is unique, so a test can follow it. */
export class FutureFields {
  #count = 0

  /** Changes `value` in place. Objects that already have the field keep it. */
  addTo<T>(value: T): T {
    for (const [, object] of objectsIn(value, '')) object[FUTURE] ??= `${FUTURE} ${++this.#count};`
    return value
  }

  addToJson(json: string): string {
    return /^[[{]/.test(json) ? JSON.stringify(this.addTo(JSON.parse(json))) : json
  }
}
