/**
 * JSON without rounding. A JavaScript number keeps 16 digits; ids, scores and clocks have 19 and more. `JSON.parse` hands
 * the digits of each number to its reviver (ECMAScript 2026), and three readers differ in what they make of a large integer:
 * `parseJson` refuses it, `parseBigIntJson` returns a BigInt, `parseRawJson` keeps the digits.
 */
export type Json = null | boolean | number | string | readonly Json[] | JsonObject

export interface JsonObject {
  readonly [name: string]: Json
}

/** All its integers are BigInts. */
export type BigIntJson =
  | null
  | boolean
  | number
  | bigint
  | string
  | readonly BigIntJson[]
  | { readonly [name: string]: BigIntJson }

/** An integer held as its digits. `JSON.stringify` writes them unchanged. */
interface RawInteger {
  readonly rawJSON: string
}

type Revive = (name: string, value: unknown, context: { readonly source?: string }) => unknown

/** The types of the language do not have these yet. */
const EXACT = JSON as unknown as {
  parse(text: string, revive?: Revive): unknown
  rawJSON(text: string): RawInteger
  isRawJSON(value: unknown): value is RawInteger
}

const STRING_TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?/g

/**
 * `JSON.parse` for data whose keys are chosen by users. It works around a V8 bug (https://github.com/nodejs/node/issues/63785):
 * once any input has had the key `"\\"`, a key with an escape, such as `"\n"`, can be read as a backslash. String values are not
 * affected, so such keys are decoded as values, and placeholders stand in for them during the parse.
 */
export function parseWithEscapedKeys(text: string, revive?: Revive): unknown {
  if (!text.includes('\\')) return EXACT.parse(text, revive)
  // Rejects invalid JSON, on which the search for strings could take quadratic time.
  JSON.parse(text)
  const keys = new Map<string, string>()
  const masked = text.replace(STRING_TOKEN, (token, quoted: string, colon?: string) => {
    if (!colon || !quoted.includes('\\')) return token
    // Text that was decoded from UTF-8 never contains a lone surrogate.
    const placeholder = `\udc00${keys.size}`
    keys.set(placeholder, JSON.parse(quoted))
    return `"${placeholder}":`
  })
  if (keys.size === 0) return EXACT.parse(text, revive)
  return EXACT.parse(masked, (name, value, context) => {
    if (!isObject(value)) return revive ? revive(name, value, context) : value
    return Object.fromEntries(Object.entries(value).map(([key, field]) => [keys.get(key) ?? key, field]))
  })
}

const INTEGER = /^-?\d+$/

/** An integer that a JavaScript number would round. */
export class InexactNumberError extends Error {
  override readonly name = 'InexactNumberError'
}

const MAX_SHOWN_DIGITS = 40

/** Throws `InexactNumberError` for an integer that a number cannot hold exactly, and `SyntaxError` for what is not JSON. */
export function parseJson(text: string): Json {
  return parseWithEscapedKeys(text, rejectInexact) as Json
}

function rejectInexact(
  _name: string,
  value: unknown,
  { source = '' }: { readonly source?: string },
): unknown {
  if (typeof value !== 'number' || Number.isSafeInteger(value)) return value
  // Being exact as a double is not enough: 2^63 is written back as 9223372036854776000.
  if (Number.isFinite(value) && (!INTEGER.test(source) || String(value) === source)) return value
  throw new InexactNumberError(
    `${source.slice(0, MAX_SHOWN_DIGITS)} has more digits than a number keeps here: write it as a text, in quotes`,
  )
}

/** Undefined if the text is not JSON. Large integers are rounded. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/**
 * `JSON.stringify` switches to an exponent at 1e21, so every number that it writes can be read back. The limit exists because
 * the time to convert digits grows with their square.
 */
export const MAX_INTEGER_DIGITS = 21

/** Returns undefined if the text is not JSON. An integer with too many digits is NaN, which the caller has to refuse. */
export function parseBigIntJson(text: string): BigIntJson | undefined {
  try {
    return parseWithEscapedKeys(text, toBigInt) as BigIntJson
  } catch {
    // Not JSON, or nested too deeply for the stack.
    return undefined
  }
}

function toBigInt(_name: string, value: unknown, { source = '' }: { readonly source?: string }): unknown {
  if (typeof value !== 'number' || !INTEGER.test(source)) return value
  const digits = source.startsWith('-') ? source.length - 1 : source.length
  return digits > MAX_INTEGER_DIGITS ? Number.NaN : BigInt(source)
}

export function isBigIntObject(
  value: BigIntJson | undefined,
): value is { readonly [name: string]: BigIntJson } {
  return isObject(value)
}

/** Every integer that is not safe has at least so many digits. */
const MANY_DIGITS = /\d{16}/

/** Keeps large integers as raw JSON, so that they are written again as they came. */
export function parseRawJson(text: string): unknown {
  return MANY_DIGITS.test(text) ? EXACT.parse(text, keepDigits) : JSON.parse(text)
}

function keepDigits(_name: string, value: unknown, { source = '' }: { readonly source?: string }): unknown {
  const isRounded = typeof value === 'number' && !Number.isSafeInteger(value) && INTEGER.test(source)
  return isRounded ? EXACT.rawJSON(source) : value
}

/** Equal values have equal texts: the names of objects are sorted. */
export function canonical(value: Json | undefined): string {
  if (value === undefined) return ''
  if (value === null || typeof value !== 'object' || EXACT.isRawJSON(value)) return JSON.stringify(value)
  if (isList(value)) return `[${value.map(canonical).join(',')}]`
  const members = Object.keys(value)
    .sort()
    .map((name) => `${JSON.stringify(name)}:${canonical(value[name])}`)
  return `{${members.join(',')}}`
}

export function isList(value: unknown): value is readonly Json[] {
  return Array.isArray(value)
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** An integer that a number holds exactly. */
export function isInteger(value: unknown): value is number {
  return Number.isSafeInteger(value)
}

/** An integer of any size. */
export function isAnyInteger(value: unknown): boolean {
  return isInteger(value) || EXACT.isRawJSON(value)
}

export function isDeeperThan(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null) return false
  if (levels === 0) return true
  return Object.values(value).some((member) => isDeeperThan(member, levels - 1))
}
