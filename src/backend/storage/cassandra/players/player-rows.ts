import type cassandra from 'cassandra-driver'
import { MIN_SCORE } from '../../../players/player.ts'
import {
  type Cell,
  FIELDS,
  isRemovedCell,
  NO_CELLS,
  type PlayerCells,
} from '../../../players/player-cells.ts'
import { hashId, parseRemoval, type Removal } from '../../../players/player-removal.ts'
import { latest } from '../../../players/player-store.ts'

/** A row of `players`. If a removal marker covers some of the row's data, that data appears only in `leftovers`. */
export interface PlayerRow extends PlayerCells {
  readonly removal?: Removal
  /** Data that predates the removal but is still stored, for example on a replica that missed the delete. */
  readonly leftovers?: PlayerCells
}

export const NO_ROW: PlayerRow = NO_CELLS

/**
 * Returns the key of the player's removal marker. Markers are stored in `players`, so that one query reads both a
 * player and its marker. A marker uses only the `removal` column, so it cannot conflict with a player whose ID happens
 * to equal this key.
 */
export function removalKey(id: string): string {
  return `removed:${hashId(id)}`
}

/** Combines a player's row with the row of its removal marker. Either row may be missing. */
export function parseRow(
  row: cassandra.types.Row | undefined,
  marker: cassandra.types.Row | undefined,
): PlayerRow {
  const stored = row ? parseCells(row) : NO_ROW
  const removal = parseRemoval(marker?.['removal'])
  if (!removal) return stored
  const { updatedAt } = stored
  const cells = stored.cells.filter((cell) => !isRemovedCell(cell, removal))
  const removedCells = stored.cells.filter((cell) => isRemovedCell(cell, removal))
  const hasLeftovers = removedCells.length > 0 || (cells.length === 0 && updatedAt > 0n)
  return { cells, updatedAt, removal, ...(hasLeftovers && { leftovers: { cells: removedCells, updatedAt } }) }
}

function parseCells(row: cassandra.types.Row): PlayerCells {
  const cells = FIELDS.flatMap((field) =>
    Object.entries<string>(row[field] ?? {}).flatMap(([writer, text]) => parseCell(field, writer, text)),
  )
  // A concurrent removal can delete a write's `updated_at` but leave its cells, so check the cells' timestamps too.
  const updatedAt = latest(BigInt(row['updated_at'] ?? 0), ...cells.map(({ state }) => state.timestamp))
  return { cells, updatedAt }
}

const CELL_PREFIX = /^(\d{20}) (\d{20}) (\d{1,16}) /

/**
 * If two write timestamps are equal, Cassandra keeps the greater value. The numbers are therefore serialized as
 * unsigned and padded, so that Cassandra picks the same winner as `compareStates`.
 */
export function serializeCell({ number, state: { timestamp, score, metadata = '' } }: Cell): string {
  const pad = (value: bigint) => String(value).padStart(20, '0')
  return `${pad(timestamp)} ${pad(score - MIN_SCORE)} ${number} ${metadata}`
}

function parseCell(field: Cell['field'], writer: string, text: string): Cell | [] {
  const [prefix, timestamp, score, number] = CELL_PREFIX.exec(text) ?? []
  if (!prefix || !timestamp || !score) return []
  const metadata = text.slice(prefix.length)
  const state = {
    score: BigInt(score) + MIN_SCORE,
    timestamp: BigInt(timestamp),
    ...(metadata !== '' && { metadata }),
  }
  return { field, writer, number: Number(number), state }
}
