import * as lmdb from 'lmdb'
import { escapeKey, escapeSeparators, unescapeKey } from '../keys.ts'

/** The type definitions lack these functions. */
const { keyValueToBuffer, bufferToKeyValue } = lmdb as typeof lmdb & {
  keyValueToBuffer: (key: lmdb.Key) => Buffer
  bufferToKeyValue: (bytes: Buffer) => lmdb.Key
}

/** lmdb-js escapes its own separators only in strings that are shorter than this. */
const LONG_STRING_LENGTH = 64

/** The bytes of a stored key that cannot be decoded. A table accepts them as a key, so the row can still be deleted. */
export type RawKey = Buffer

/**
 * Every table whose keys can come from outside uses this encoding.
 * It sorts as the default of lmdb-js does, but accepts any string.
 */
export const keyEncoder = {
  writeKey(key: lmdb.Key, target: Uint8Array, start: number): number {
    const bytes = encodeKey(key)
    target.set(bytes, start)
    return start + bytes.length
  },
  readKey(source: Uint8Array, start: number, end: number): lmdb.Key {
    return decodeKey(Buffer.from(source.subarray(start, end)))
  },
}

export function encodeKey(key: lmdb.Key): Buffer {
  return keyValueToBuffer(mapStrings(key, escapeString))
}

/** Never throws, because one bad key would end every scan that reaches it. */
function decodeKey(bytes: Buffer): lmdb.Key {
  try {
    const key = mapStrings(bufferToKeyValue(bytes), unescapeKey)
    return bytes.equals(encodeKey(key)) ? key : bytes
  } catch {
    return bytes
  }
}

function escapeString(key: string): string {
  const escaped = escapeKey(key)
  return escaped.length < LONG_STRING_LENGTH ? escaped : escapeSeparators(escaped)
}

function mapStrings(key: lmdb.Key, map: (part: string) => string): lmdb.Key {
  if (Array.isArray(key)) return key.map((part) => mapStrings(part, map))
  return typeof key === 'string' ? map(key) : key
}
