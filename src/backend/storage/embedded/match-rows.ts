// The layout of the `matchRows` table, and of its index `matchExpiry`. Call the write functions inside a transaction.
import { recordName } from '../../../base/discards.ts'
import { tryParseJson } from '../../../base/exact-json.ts'
import type { Environment, MatchKey } from './environment.ts'
import { encodeKey, type RawKey } from './keys.ts'

/** A row or entry of the match store. An entry's version is 0. */
export interface MatchRow {
  readonly version: number
  readonly data: string
  readonly expiresAtMs: number
}

/** An index key has the expiry time and a separator, followed by the row's key. */
const EXPIRY_PREFIX_BYTES = 10
/** The index rounds expiry times up to this, so that most writes of a row leave the index alone. */
export const EXPIRY_STEP_MS = 60_000

/** The data follows a line with the other fields, so that a write neither escapes the new data nor parses the old. */
export function formatMatchRow(row: MatchRow): string {
  return `${JSON.stringify({ ...row, data: undefined })}\n${row.data}`
}

/** Returns undefined if the value is damaged. */
export function parseMatchRow(value: string): MatchRow | undefined {
  const dataStart = value.indexOf('\n') + 1
  const fields = Object(tryParseJson(value.slice(0, dataStart)))
  if (typeof fields.version !== 'number' || typeof fields.expiresAtMs !== 'number') return undefined

  fields.data = value.slice(dataStart)
  return fields
}

export function matchRowName(key: MatchKey | RawKey): string {
  if (Array.isArray(key) && key.every((part) => typeof part === 'string')) return recordName(...key)

  const bytes = encodeKey(key)
  const separator = bytes.indexOf(0)
  return recordName(bytes.toString('utf8', 0, separator), bytes.subarray(separator + 1))
}

/** `stored` is the row that this one replaces. */
export function putMatchRow({ tables }: Environment, key: MatchKey, row: MatchRow, stored?: MatchRow): void {
  tables.matchRows.putSync(key, formatMatchRow(row))
  if (stored && indexTimeMs(stored) === indexTimeMs(row)) return

  if (stored) tables.matchExpiry.removeSync([indexTimeMs(stored), ...key])
  tables.matchExpiry.putSync([indexTimeMs(row), ...key], '')
}

export function removeMatchRow({ tables }: Environment, key: MatchKey, stored: MatchRow | undefined): void {
  if (stored) tables.matchExpiry.removeSync([indexTimeMs(stored), ...key])
  tables.matchRows.removeSync(key)
}

function indexTimeMs({ expiresAtMs }: MatchRow): number {
  return Math.ceil(expiresAtMs / EXPIRY_STEP_MS) * EXPIRY_STEP_MS
}

/** Works on the bytes of the keys, so that it also deletes the rows that are unreadable. */
export function deleteExpiredRows({ tables }: Environment, nowMs: number, limit: number): void {
  const { matchRows, matchExpiry } = tables

  for (const indexKey of Array.from(matchExpiry.getKeys({ end: [nowMs], limit }), encodeKey)) {
    const key = indexKey.subarray(EXPIRY_PREFIX_BYTES)
    matchExpiry.removeSync(indexKey)
    if (key.length === 0) continue

    // If a damaged row is replaced, its old index entry stays behind.
    const { expiresAtMs = 0 } = parseMatchRow(matchRows.get(key) ?? '') ?? {}
    if (expiresAtMs <= nowMs) matchRows.removeSync(key)
  }
}
