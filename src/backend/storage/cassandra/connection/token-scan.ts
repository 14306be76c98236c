import { randomInt } from 'node:crypto'
import type cassandra from 'cassandra-driver'
import { tryParseJson } from '../../../../base/exact-json.ts'
import { InvalidCursorError } from '../../errors.ts'
import { mayHaveTooManyTombstones } from './driver-errors.ts'
import type { ScanCursor } from '../sessions/table-port.ts'

/** A range of tokens for Murmur3Partitioner, Cassandra's default. `after` is exclusive and `last` is inclusive. */
type TokenRange = readonly [after: string, last: string]

interface ScanState {
  /** The ranges left to scan, starting with the current one. */
  readonly ranges: readonly TokenRange[]
  readonly pageState?: string
  readonly splits: number
}

interface Page {
  readonly rows: cassandra.types.Row[]
  readonly pageState?: string | undefined
}

const WHOLE_RING: TokenRange = [String(-(2n ** 63n)), String(2n ** 63n - 1n)]
const PARTS = 16n

/**
 * Reads the next page of a full table scan, one token range at a time. The ranges are scanned in random order. Servers
 * therefore rarely work on the same rows, and every range is eventually scanned even if servers restart often.
 *
 * Cassandra rejects a read that scans too many tombstones, which happens after many rows were deleted. The scan then
 * splits the range and rereads it, so a row can be returned twice. If a single partition has too many tombstones, the
 * scan skips that partition.
 *
 * Other faults of a replica cause the same error, so a scan that must end sets `maxSplits`, after which it throws.
 */
export async function scanPage(
  cursor: ScanCursor | undefined,
  read: (range: readonly bigint[], pageState: string | undefined) => Promise<Page>,
  maxSplits = Infinity,
): Promise<{ readonly rows: cassandra.types.Row[]; readonly next?: ScanCursor }> {
  const state: ScanState =
    cursor === undefined ? { ranges: split(WHOLE_RING), splits: 0 } : parseCursor(cursor)
  const { ranges, splits } = state
  const [range = WHOLE_RING, ...rest] = ranges
  try {
    const { rows, pageState } = await read(range.map(BigInt), state.pageState)
    return { rows, ...nextCursor(pageState ? { ranges, pageState, splits } : { ranges: rest, splits }) }
  } catch (error) {
    if (!mayHaveTooManyTombstones(error) || splits >= maxSplits) throw error
    return { rows: [], ...nextCursor({ ranges: [...split(range), ...rest], splits: splits + 1 }) }
  }
}

/** The cursor of `GET /api/scores` comes back from a caller, who may have truncated or mistyped it. */
function parseCursor(cursor: ScanCursor): ScanState {
  const { ranges, pageState = '', splits } = Object(tryParseJson(cursor))
  const hasRanges = Array.isArray(ranges) && ranges.every(isTokenRange)
  if (!hasRanges || typeof pageState !== 'string' || !Number.isInteger(splits)) throw new InvalidCursorError()

  return { ranges, splits, ...(pageState && { pageState }) }
}

function isTokenRange(value: unknown): value is TokenRange {
  const isToken = (token: unknown) => typeof token === 'string' && /^-?\d+$/.test(token)
  return Array.isArray(value) && value.length === 2 && value.every(isToken)
}

function nextCursor(state: ScanState): { readonly next?: ScanCursor } {
  return state.ranges.length === 0 ? {} : { next: JSON.stringify(state) }
}

/** Splits the range into subranges, in random order. Returns an empty list if the range is a single token. */
function split([after, last]: TokenRange): TokenRange[] {
  const width = BigInt(last) - BigInt(after)
  if (width <= 1n) return []
  const count = width < PARTS ? width : PARTS
  const boundary = (index: bigint) => String(BigInt(after) + (width * index) / count)
  const parts: TokenRange[] = []
  for (let index = 0n; index < count; index++)
    parts.splice(randomInt(parts.length + 1), 0, [boundary(index), boundary(index + 1n)])
  return parts
}
