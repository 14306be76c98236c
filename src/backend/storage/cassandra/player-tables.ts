import type cassandra from 'cassandra-driver'
import { fnv1a } from '../../../base/rng.ts'
import { MIN_SCORE } from '../../players/player.ts'
import {
  type Cell,
  cellsOfPlayer,
  cellVersion,
  FIELDS,
  mergeCells,
  NO_CELLS,
  type PlayerCells,
  toMicros,
} from '../../players/player-cells.ts'
import { parseStoredPlayer, serializePlayer, type StoredPlayer } from '../../players/player-store.ts'
import { toUnavailableError } from './driver-errors.ts'
import type { ConsistencyLevels } from './levels.ts'
import type { ReadLevel } from './table-port.ts'

/** The shard count must never change, because it determines the partition of every stored row. */
export const SHARDS = 16

/** A row of `players_by_score`. */
export interface Entry {
  readonly id: string
  readonly score: bigint
  readonly at: bigint
}

/**
 * The `state` column, which holds a whole player as JSON. Servers of the previous version read and write
 * nothing else, so every write also stores a copy of the player there.
 */
export interface StateColumn {
  readonly text: string
  readonly writtenAtUs: bigint
}

/** A row of `players`. */
export interface PlayerRow extends PlayerCells {
  /** The cells that have their own columns. `cells` also includes a `state` from the previous version. */
  readonly storedCells: readonly Cell[]
  readonly stateColumn: StateColumn
}

export const NO_ROW: PlayerRow = { ...NO_CELLS, storedCells: [], stateColumn: { text: '', writtenAtUs: 0n } }

/** Changes to one row, which Cassandra applies atomically. */
export interface RowChange {
  readonly put: readonly Cell[]
  readonly remove: readonly Cell[]
  readonly updatedAt: bigint
  readonly stateColumn: StateColumn
}

/** The previous version skips this last item of `writes`, and drops it when it writes the player. */
const COPY_SUFFIX = '"copy"]}'

/**
 * Returns the copy of `player` that replaces `replaced`. Its write timestamp is the lowest that does so. The
 * previous version writes with the current time, so a copy does not erase a write that we have not read.
 */
export function stateCopy(player: StoredPlayer, replaced: StateColumn): StateColumn {
  const json = serializePlayer(player)
  const prefix = player.writes.length > 0 ? `${json.slice(0, -2)},` : `${json.slice(0, -1)},"writes":[`
  return { text: prefix + COPY_SUFFIX, writtenAtUs: replaced.writtenAtUs + 1n }
}

/** Runs the statements on `players` and `players_by_score`. */
export class PlayerTables {
  readonly #client: cassandra.Client
  readonly #levels: ConsistencyLevels
  readonly #cql: ReturnType<typeof statements>

  constructor(client: cassandra.Client, keyspace: string, levels: ConsistencyLevels) {
    this.#client = client
    this.#levels = levels
    this.#cql = statements(keyspace)
  }

  async readRows(ids: readonly string[], level: ReadLevel): Promise<Map<string, PlayerRow>> {
    return parseRows(await this.#execute(this.#cql.readPlayers, [[...ids]], this.#levels.read(level)))
  }

  /** Returns rows in token order, starting after `afterId` or at the beginning of the table. */
  async scanRows(afterId: string | undefined, limit: number): Promise<Map<string, PlayerRow>> {
    const [query, params] =
      afterId === undefined ? [this.#cql.firstPlayers, [limit]] : [this.#cql.nextPlayers, [afterId, limit]]
    return parseRows(await this.#execute(query, params, this.#levels.read('quorum')))
  }

  async changeRow(id: string, { put, remove, updatedAt, stateColumn }: RowChange): Promise<void> {
    const cql = this.#cql
    const queries = [
      { query: cql.putUpdatedAt, params: [toMicros(updatedAt), updatedAt, id] },
      { query: cql.putState, params: [stateColumn.writtenAtUs, stateColumn.text, id] },
      ...put.map((cell) => ({
        query: cql.putCell(cell),
        params: [cellVersion(cell), cell.writer, serializeCell(cell), id],
      })),
      // The tombstone has the cell's own version, so the session can still write higher numbers.
      ...remove.map((cell) => ({
        query: cql.removeCell(cell),
        params: [cell.writer, cellVersion(cell), id],
      })),
    ]
    const options = {
      prepare: true,
      logged: false,
      consistency: this.#levels.global,
      isIdempotent: true,
    }
    try {
      await this.#client.batch(queries, options)
    } catch (error) {
      throw toUnavailableError(error)
    }
  }

  async readEntries(shard: number, limit: number): Promise<Entry[]> {
    const rows = await this.#execute(this.#cql.readEntries, [shard, limit], this.#levels.read('quorum'))
    return rows.map((row) => ({
      id: String(row['player_id']),
      score: BigInt(row['score']),
      at: BigInt(row['at']),
    }))
  }

  /** With LOCAL_QUORUM, Cassandra sends the entry to the other sites without waiting for them. */
  async putEntry(entry: Entry): Promise<void> {
    await this.#execute(this.#cql.putEntry, [...entryKey(entry), toMicros(entry.at)], this.#levels.write)
  }

  async removeEntry(entry: Entry): Promise<void> {
    await this.#execute(this.#cql.removeEntry, [toMicros(entry.at), ...entryKey(entry)], this.#levels.write)
  }

  async #execute(query: string, params: unknown[], consistency: cassandra.types.consistencies) {
    try {
      return (await this.#client.execute(query, params, { prepare: true, consistency, isIdempotent: true }))
        .rows
    } catch (error) {
      throw toUnavailableError(error)
    }
  }
}

function statements(keyspace: string) {
  const players = `${keyspace}.players`
  const ranking = `${keyspace}.players_by_score`
  const select = `SELECT player_id, scores, metadata, updated_at, state, WRITETIME(state) AS state_us FROM ${players}`
  const set = (column: string) => `UPDATE ${players} USING TIMESTAMP ? SET ${column} = ? WHERE player_id = ?`
  return {
    readPlayers: `${select} WHERE player_id IN ?`,
    firstPlayers: `${select} LIMIT ?`,
    nextPlayers: `${select} WHERE token(player_id) > token(?) LIMIT ?`,
    putUpdatedAt: set('updated_at'),
    putState: set('state'),
    putCell: ({ field }: Cell) => set(`${field}[?]`),
    removeCell: ({ field }: Cell) =>
      `DELETE ${field}[?] FROM ${players} USING TIMESTAMP ? WHERE player_id = ?`,
    readEntries: `SELECT score, at, player_id FROM ${ranking} WHERE shard = ? LIMIT ?`,
    putEntry: `INSERT INTO ${ranking} (shard, score, at, player_id) VALUES (?, ?, ?, ?) USING TIMESTAMP ?`,
    removeEntry: `DELETE FROM ${ranking} USING TIMESTAMP ? WHERE shard = ? AND score = ? AND at = ? AND player_id = ?`,
  }
}

function entryKey({ id, score, at }: Entry): unknown[] {
  return [fnv1a(id) % SHARDS, score, at, id]
}

function parseRows(rows: readonly cassandra.types.Row[]): Map<string, PlayerRow> {
  return new Map(rows.map((row) => [String(row['player_id']), parseRow(row)]))
}

function parseRow(row: cassandra.types.Row): PlayerRow {
  const storedCells = FIELDS.flatMap((field) =>
    Object.entries<string>(row[field] ?? {}).flatMap(([writer, text]) => parseCell(field, writer, text)),
  )
  const text: string = row['state'] ?? ''
  const fromPreviousVersion = text.endsWith(COPY_SUFFIX) ? undefined : parseStoredPlayer(text)
  return {
    ...mergeCells(
      { cells: storedCells, updatedAt: BigInt(row['updated_at'] ?? 0) },
      fromPreviousVersion ? cellsOfPlayer(fromPreviousVersion) : NO_CELLS,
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
function serializeCell({ number, state: { timestamp, score, metadata = '' } }: Cell): string {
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
