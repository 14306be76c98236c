// The stores keep their keys as UTF-8, which cannot hold every string.
// Each store escapes its keys with these functions, so that callers can use any string.
// An escape is the noncharacter U+FFFF and a UTF-16 code unit in hex, so ordinary keys are stored unchanged.

/** LMDB limits a key to 1,978 bytes, and an entry's key has two strings. Any 128 characters fit. */
export const MAX_KEY_BYTES = 960

const MARK = '\uffff'
const ESCAPE = /\uffff([0-9a-f]{4})/g
/** Matches a lone surrogate, which UTF-8 would replace, and a U+FFFF that `unescapeKey` would mistake for an escape. */
const UNSAFE = /\p{Surrogate}|\uffff(?=[0-9a-f]{4})/gu
// oxlint-disable-next-line no-control-regex -- LMDB's key encoding reserves these characters
const SEPARATORS = /[\u0000-\u0004]/g

/** Both stores have the same limit, so that each can import the other's export. */
export function escapeKey(key: string): string {
  const escaped = key.replace(UNSAFE, escapeCodeUnit)
  if (Buffer.byteLength(escapeSeparators(escaped)) > MAX_KEY_BYTES)
    throw new RangeError(`a key must have at most ${MAX_KEY_BYTES} bytes`)
  return escaped
}

export function escapeSeparators(escapedKey: string): string {
  return escapedKey.replace(SEPARATORS, escapeCodeUnit)
}

export function unescapeKey(stored: string): string {
  return stored.replace(ESCAPE, (_escape, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
}

function escapeCodeUnit(unit: string): string {
  return MARK + unit.charCodeAt(0).toString(16).padStart(4, '0')
}
