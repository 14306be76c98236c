import { mayHaveTooManyTombstones } from '../connection/driver-errors.ts'

/** Reads up to `limit` IDs that are greater than `afterId` and at most `lastId`, in ascending order. */
type ReadRange = (afterId: string, lastId: string, limit: number) => Promise<string[]>

const HIGHEST_ID = '\u{10FFFF}'
const HEX_DIGITS = '0123456789abcdef'.split('')
/** A UUID starts with eight hex digits. */
const MAX_PREFIX_LENGTH = 8

/**
 * Reads the next session IDs in one user's partition. If the read scans too many tombstones, the range is split by ID
 * prefix. This makes it possible to erase a user who has a very large number of deleted sessions.
 */
export function scanSessionIds(read: ReadRange, afterId: string, limit: number): Promise<string[]> {
  return scan('', afterId, HIGHEST_ID, limit)

  async function scan(prefix: string, after: string, last: string, wanted: number): Promise<string[]> {
    try {
      return await read(after, last, wanted)
    } catch (error) {
      if (!mayHaveTooManyTombstones(error) || prefix.length === MAX_PREFIX_LENGTH) throw error
    }
    const ids: string[] = []
    let from = after
    for (const [index, digit] of HEX_DIGITS.entries()) {
      const nextDigit = HEX_DIGITS[index + 1]
      const to = nextDigit === undefined ? last : prefix + nextDigit
      if (to <= from || ids.length === wanted) continue
      ids.push(...(await scan(prefix + digit, from, to, wanted - ids.length)))
      from = to
    }
    return ids
  }
}
