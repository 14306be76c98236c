import { escapeKey, unescapeKey } from '../../keys.ts'

/** Cassandra rejects an empty partition key. `escapeKey` never returns this string. */
const EMPTY_PARTITION = '\uffff0000'

export function toPartitionKey(key: string): string {
  return key === '' ? EMPTY_PARTITION : escapeKey(key)
}

export function fromPartitionKey(stored: string): string {
  return stored === EMPTY_PARTITION ? '' : unescapeKey(stored)
}

/** Returns false if `toPartitionKey` cannot have produced the key. No server can reach such a row. */
export function isPartitionKey(stored: string): boolean {
  try {
    return toPartitionKey(fromPartitionKey(stored)) === stored
  } catch {
    return false
  }
}
