import * as fc from 'fast-check'

/** JSON source that is sent verbatim. A JavaScript value would lose `1e999`, `-0` and the digits of large integers. */
class Raw {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth)

/** Hostile values as JSON source, with one row for each class. */
const VALUES = [
  ['null', 'true', '[]', '{}', nested(3500)],
  ['""', '"5"', '"\\ud800"', '"\\u0000\\r\\n"', `"${'x'.repeat(3000)}"`],
  ['-0', '1e20', '1e308', '1e999', '9223372036854775808', '9'.repeat(400)],
  [
    '{"length":{"toString":1}}',
    '{"size":{"toString":1}}',
    '{"toString":1,"valueOf":1}',
    '{"__proto__":{"length":1}}',
  ],
].flat()
const KEYS = ['length', 'size', 'toString', 'valueOf', '__proto__', '', '\udc00', 'k'.repeat(300)]

type Path = readonly string[]

/** Replaces the value at `path`, renames its key, adds a key to it, or removes it. */
export type Edit =
  | { readonly op: 'replace'; readonly path: Path; readonly json: string }
  | { readonly op: 'rename' | 'add'; readonly path: Path; readonly key: string }
  | { readonly op: 'remove'; readonly path: Path }

/** Combines the sample's root and each of its fields with every hostile value and key. */
export function everyEdit(sample: unknown, path: Path = []): Edit[] {
  const replacements = VALUES.map((json): Edit => ({ op: 'replace', path, json }))
  if (!isContainer(sample)) return replacements
  const withKeys = (op: 'add' | 'rename', at: Path) =>
    Array.isArray(sample) ? [] : KEYS.map((key): Edit => ({ op, path: at, key }))
  const fields = Object.entries(sample).flatMap(([name, value], index): Edit[] => [
    { op: 'remove', path: [...path, name] },
    // Renaming the other fields would only repeat `remove` and `add`.
    ...(index === 0 ? withKeys('rename', [...path, name]) : []),
    ...everyEdit(value, [...path, name]),
  ])
  return [...replacements, ...withKeys('add', path), ...fields]
}

const anyString = fc.oneof(
  fc.constantFrom(...KEYS, 'constructor', 'toJSON', 'rawJSON', 'then'),
  fc.string(),
  fc.string({ unit: fc.nat(0xffff).map((code) => String.fromCharCode(code)) }),
)

const { anyJson } = fc.letrec<{ anyJson: string }>((tie) => ({
  anyJson: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(...VALUES, 'false', '["5"]', '{"length":1}'),
    anyString.map((text) => JSON.stringify(text)),
    fc.integer({ min: -2, max: 200 }).map(String),
    fc.double({ noNaN: true, noDefaultInfinity: true }).map(String),
    fc.tuple(fc.nat(70), fc.bigInt(-1n, 1n)).map(([bits, offset]) => String(2n ** BigInt(bits) + offset)),
    fc.integer({ min: 1, max: 3500 }).map(nested),
    fc.array(tie('anyJson'), { maxLength: 3 }).map((items) => `[${items.join(',')}]`),
    fc
      .array(fc.tuple(anyString, tie('anyJson')), { maxLength: 3 })
      .map((fields) => `{${fields.map(([key, json]) => `${JSON.stringify(key)}:${json}`).join(',')}}`),
  ),
}))

/** Keeps payloads below the size limits, so that they reach the parsers. */
const MAX_EDITS_LENGTH = 7500

/** Up to three edits with random values and keys. */
export function randomEdits(sample: unknown): fc.Arbitrary<Edit[]> {
  // Picks the operation first: most edits are replacements, and few of those leave a payload valid.
  const byOperation = [...Map.groupBy(everyEdit(sample), ({ op }) => op)].map(([op, edits]) => ({
    arbitrary: fc.constantFrom(...edits),
    weight: { replace: 6, add: 2, rename: 1, remove: 1 }[op],
  }))
  const edit = fc.tuple(fc.oneof(...byOperation), anyJson, anyString).map(([template, json, key]): Edit => {
    if (template.op === 'remove') return template
    return template.op === 'replace' ? { ...template, json } : { ...template, key }
  })
  return fc
    .oneof(fc.tuple(edit), fc.array(edit, { minLength: 1, maxLength: 3 }))
    .filter((edits) => JSON.stringify(edits).length < MAX_EDITS_LENGTH)
}

/** Returns an edited copy. An edit has no effect if an earlier one removed its path. */
export function applyEdit(value: unknown, edit: Edit, depth = 0): unknown {
  const name = edit.path[depth]
  if (name === undefined && edit.op === 'replace') return new Raw(edit.json)
  if (!isContainer(value)) return value
  const fields = Object.entries(value).flatMap(([key, field]): [string, unknown][] => {
    if (key !== name) return [[key, field]]
    const isTarget = depth === edit.path.length - 1
    if (isTarget && edit.op === 'remove') return []
    return isTarget && edit.op === 'rename' ? [[edit.key, field]] : [[key, applyEdit(field, edit, depth + 1)]]
  })
  if (name === undefined && edit.op === 'add') fields.push([edit.key, { toString: 1 }])
  return Array.isArray(value) ? fields.map(([, item]) => item) : Object.fromEntries(fields)
}

function isContainer(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !(value instanceof Raw)
}

export function toJson(value: unknown): string {
  if (value instanceof Raw) return value.text
  if (!isContainer(value)) return typeof value === 'bigint' ? String(value) : JSON.stringify(value)
  if (Array.isArray(value)) return `[${value.map(toJson).join(',')}]`
  const fields = Object.entries(value).map(([key, field]) => `${JSON.stringify(key)}:${toJson(field)}`)
  return `{${fields.join(',')}}`
}

/** A string without its quotes, and any other value as JSON. */
export function toText(value: unknown): string {
  const json = toJson(value)
  return json.startsWith('"') ? JSON.parse(json) : json
}

/** Percent-encodes a value for a URL or a header. Lone surrogates become invalid UTF-8. */
export function toParameter(value: unknown): string {
  return toText(value).replaceAll(/[^\w[\]-]/gu, (character) =>
    character.isWellFormed() ? encodeURIComponent(character) : '%ED%A0%80',
  )
}

/** The fields of an object as names and percent-encoded values. */
export function toParameters(value: unknown): [string, string][] {
  const fields = Object.entries(isContainer(value) ? value : { value })
  return fields.map(([name, field]) => [toParameter(name), toParameter(field)])
}

export function toQuery(value: unknown): string {
  return toParameters(value)
    .map((pair) => pair.join('='))
    .join('&')
}
