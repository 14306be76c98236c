import type cassandra from 'cassandra-driver'
import { MIN_SCORE } from '../../players/player.ts'
import {
  type Cell,
  cellsOfPlayer,
  FIELDS,
  isRemovedCell,
  mergeCells,
  NO_CELLS,
  type PlayerCells,
  toMicros,
} from '../../players/player-cells.ts'
import { hashId, parseRemoval, type Removal } from '../../players/player-removal.ts'
import { latest, parseStoredPlayer, serializePlayer, type StoredPlayer } from '../../players/player-store.ts'

/**
 * The `state` column, which holds a whole player as JSON. Older servers read and write nothing else, so every
 * write also stores a copy of the player there.
 */
export interface StateColumn {
  readonly text: string
  readonly writtenAtUs: bigint
}

/** A row of `players`, without anything that its removal marker covers. */
export interface PlayerRow extends PlayerCells {
  /** The cells that have their own columns. `cells` also includes a `state` from an older server. */
  readonly storedCells: readonly Cell[]
  readonly stateColumn: StateColumn
  readonly removal?: Removal
  /** Data that the marker covers but that is still stored, for example on a replica that missed the delete. */
  readonly leftovers?: PlayerCells
  /** True if only the primary key is stored. That remains of a row that an older server created with INSERT. */
  readonly isKeyOnly?: boolean
}

export const NO_ROW: PlayerRow = { ...NO_CELLS, storedCells: [], stateColumn: { text: '', writtenAtUs: 0n } }

/** Older servers skip this last item of `writes`, and drop it when they write the player. */
const COPY_SUFFIX = '"copy"]}'

/**
 * Returns the copy of `player` that replaces `replaced`. Its write timestamp is the lowest that does so. Older
 * servers write with the current time, so a copy does not erase a write that we have not read.
 */
export function stateCopy(player: StoredPlayer, replaced: StateColumn): StateColumn {
  const json = serializePlayer(player)
  const prefix = player.writes.length > 0 ? `${json.slice(0, -2)},` : `${json.slice(0, -1)},"writes":[`
  return { text: prefix + COPY_SUFFIX, writtenAtUs: replaced.writtenAtUs + 1n }
}

/**
 * Markers are rows of `players`, so that one statement reads both a player and its marker. A marker uses only the
 * `removal` column, so it cannot conflict with a player whose ID equals its key.
 */
export function removalKey(id: string): string {
  return `removed:${hashId(id)}`
}

/** Combines a player's row with its marker's row. Either may be missing. */
export function parseRow(
  row: cassandra.types.Row | undefined,
  marker: cassandra.types.Row | undefined,
): PlayerRow {
  const stored = row ? parseColumns(row) : NO_ROW
  const removal = parseRemoval(marker?.['removal'])
  if (!removal) return stored
  const isLive = (cell: Cell) => !isRemovedCell(cell, removal)
  const cells = stored.cells.filter(isLive)
  const removedCells = [...new Set([...stored.cells, ...stored.storedCells])].filter((cell) => !isLive(cell))
  const hasLeftovers = removedCells.length > 0 || (cells.length === 0 && stored.updatedAt > 0n)
  const removedAtUs = toMicros(removal.at)
  return {
    cells,
    updatedAt: stored.updatedAt,
    storedCells: stored.storedCells.filter(isLive),
    // The next copy must be newer than the column's tombstone.
    stateColumn:
      stored.stateColumn.writtenAtUs > removedAtUs
        ? stored.stateColumn
        : { text: '', writtenAtUs: removedAtUs },
    removal,
    ...(hasLeftovers && { leftovers: { cells: removedCells, updatedAt: stored.updatedAt } }),
    isKeyOnly: row !== undefined && stored.updatedAt === 0n && !row['removal'],
  }
}

function parseColumns(row: cassandra.types.Row): PlayerRow {
  const storedCells = FIELDS.flatMap((field) =>
    Object.entries<string>(row[field] ?? {}).flatMap(([writer, text]) => parseCell(field, writer, text)),
  )
  const text: string = row['state'] ?? ''
  const fromOlderServer = text.endsWith(COPY_SUFFIX) ? undefined : parseStoredPlayer(text)
  // A removal's tombstone can hide the `updated_at` of a concurrent write whose cells survive.
  const updatedAt = latest(BigInt(row['updated_at'] ?? 0), ...storedCells.map(({ state }) => state.timestamp))
  return {
    ...mergeCells(
      { cells: storedCells, updatedAt },
      fromOlderServer ? cellsOfPlayer(fromOlderServer) : NO_CELLS,
    ),
    storedCells,
    stateColumn: { text, writtenAtUs: BigInt(row['state_us'] ?? 0) },
  }
}

const CELL_PREFIX = /^(\d{20}) (\d{20}) (\d{1,16}) /

/**
 * If two write timestamps are equal, Cassandra keeps the greater value. The numbers are unsigned and padded,
 * so that the values sort like `compareStates`.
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
