import { parseWithEscapedKeys } from '../../base/exact-json.ts'

export type Path = readonly string[]

export function valueAt(root: unknown, path: Path): unknown {
  return path.reduce((value, key) => Object(value)[key], root)
}

/** Returns undefined if nothing is at the path. Values are compared as JSON, so that `===` also works for objects. */
export function jsonAt(root: unknown, path: Path): string | undefined {
  return JSON.stringify(valueAt(root, path))
}

/** Returns `json` with the JSON `to` at each of the paths. */
export function replaceAt(
  json: string,
  replacements: readonly { readonly path: Path; readonly to: string }[],
): string {
  const root = parseWithEscapedKeys(json)
  for (const { path, to } of replacements)
    Reflect.set(Object(valueAt(root, path.slice(0, -1))), path.at(-1) ?? '', parseWithEscapedKeys(to))
  return JSON.stringify(root)
}

/** Lists the path of a value, and the paths of everything in it. */
export function allPaths(value: unknown, path: Path): Path[] {
  const children = isContainer(value) ? Object.entries(value) : []
  return [path, ...children.flatMap(([key, child]) => allPaths(child, [...path, key]))]
}

/** Returns undefined if the values are equal. The order of an object's keys counts, because a player can see it. */
export function firstDifference(a: unknown, b: unknown): Path | undefined {
  if (JSON.stringify(a) === JSON.stringify(b)) return undefined
  if (!isContainer(a) || !isContainer(b) || String(Object.keys(a)) !== String(Object.keys(b))) return []

  for (const [key, value] of Object.entries(a)) {
    const path = firstDifference(value, Reflect.get(b, key))
    if (path) return [key, ...path]
  }
  return []
}

/** Formats a path as JavaScript, such as `state.seats[1].hand`. */
export function formatPath([root, ...keys]: Path): string {
  return root + keys.map((key) => (/^\d+$/.test(key) ? `[${key}]` : `.${key}`)).join('')
}

function isContainer(value: unknown): value is object {
  return typeof value === 'object' && value !== null
}
