import type cassandra from 'cassandra-driver'
import { fnv1a } from '../../../../base/rng.ts'
import {
  type Cell,
  cellVersion,
  FIELDS,
  type PlayerCells,
  toMicros,
  UNNUMBERED,
} from '../../../players/player-cells.ts'
import {
  hashId,
  type Removal,
  REMOVAL_TTL_SECONDS,
  serializeRemoval,
} from '../../../players/player-removal.ts'
import { toUnavailableError } from '../connection/driver-errors.ts'
import type { ConsistencyLevels } from '../connection/levels.ts'
import { parseRow, type PlayerRow, removalKey, serializeCell } from './player-rows.ts'
import type { ReadLevel } from '../sessions/table-port.ts'

/** The shard count must never change, because it determines the partition of every stored row. */
export const SHARDS = 16

/** A row of `players_by_score`. */
export interface Entry {
  readonly id: string
  readonly score: bigint
  readonly at: bigint
}

/** Changes to one row, which Cassandra applies atomically. */
export interface RowChange {
  readonly put: readonly Cell[]
  readonly remove: readonly Cell[]
  readonly updatedAt: bigint
}

/** Runs the statements on `players`, `players_by_score` and `protected_metadata`. */
export class PlayerTables {
  readonly #client: cassandra.Client
  readonly #levels: ConsistencyLevels
  readonly #cql: ReturnType<typeof statements>

  constructor(client: cassandra.Client, keyspace: string, levels: ConsistencyLevels) {
    this.#client = client
    this.#levels = levels
    this.#cql = statements(keyspace)
  }

  /** Returns a row for every ID. The row of an unknown player has no cells. */
  async readRows(ids: readonly string[], level: ReadLevel): Promise<Map<string, PlayerRow>> {
    const pairs = ids.map((id) => [id, removalKey(id)] as const)
    // A SERIAL read is limited to one partition.
    const keyLists = level === 'serial' ? pairs.flat().map((key) => [key]) : [pairs.flat()]
    const results = await Promise.all(
      keyLists.map((keys) => this.#execute(this.#cql.readPlayers, [keys], this.#levels.read(level))),
    )
    const rows = new Map(results.flat().map((row) => [String(row['player_id']), row]))
    return new Map(pairs.map(([id, key]) => [id, parseRow(rows.get(id), rows.get(key))]))
  }

  /** Returns keys in token order, starting after `afterId` or at the beginning of the table. */
  async scanIds(afterId: string | undefined, limit: number): Promise<string[]> {
    const [query, params] =
      afterId === undefined ? [this.#cql.firstPlayers, [limit]] : [this.#cql.nextPlayers, [afterId, limit]]
    const rows = await this.#execute(query, params, this.#levels.read('quorum'))
    return rows.map((row) => String(row['player_id']))
  }

  async changeRow(id: string, { put, remove, updatedAt }: RowChange): Promise<void> {
    const cql = this.#cql
    await this.#batch([
      { query: cql.putUpdatedAt, params: [toMicros(updatedAt), updatedAt, id] },
      ...put.map((cell) => ({
        query: cql.putCell(cell),
        params: [cellVersion(cell), cell.writer, serializeCell(cell), id],
      })),
      // A cell's version is its write timestamp. Delete at exactly that version, so that the tombstone does not hide
      // the session's later writes, which have higher versions.
      ...remove.map((cell) => ({
        query: cql.removeCell(cell),
        params: [cell.writer, cellVersion(cell), id],
      })),
    ])
  }

  async putRemoval(id: string, removal: Removal): Promise<void> {
    const params = [toMicros(removal.at), serializeRemoval(removal), removalKey(id)]
    await this.#execute(this.#cql.putRemoval, params, this.#levels.global)
  }

  /**
   * Deletes `cells`. In the columns that use wall-clock write timestamps, also deletes any older values.
   *
   * A row tombstone would hide all future WebSocket writes. Those writes use their sequence numbers as write
   * timestamps, and sequence numbers are lower than any wall-clock timestamp.
   */
  async deleteCells(id: string, { cells, updatedAt }: PlayerCells, { at }: Removal): Promise<void> {
    const cql = this.#cql
    const httpCells = FIELDS.map((field): Cell => ({
      field,
      writer: UNNUMBERED,
      number: 0,
      state: { score: 0n, timestamp: at },
    }))
    await this.#batch([
      { query: cql.removeUpdatedAt, params: [toMicros(updatedAt), id] },
      ...[...cells, ...httpCells].map((cell) => ({
        query: cql.removeCell(cell),
        params: [cell.writer, cellVersion(cell), id],
      })),
    ])
  }

  async #batch(queries: { query: string; params: unknown[] }[]): Promise<void> {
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
    return rows.map(parseEntry)
  }

  /** Returns the player's entries, including stale ones. Cassandra scans the player's shard to find them. */
  async findEntries(id: string): Promise<Entry[]> {
    const rows = await this.#execute(this.#cql.findEntries, [shardFor(id), id], this.#levels.read('quorum'))
    return rows.map(parseEntry)
  }

  /** With LOCAL_QUORUM, Cassandra replicates the entry to the other sites asynchronously. */
  async putEntry(entry: Entry): Promise<void> {
    await this.#execute(this.#cql.putEntry, [...entryKey(entry), toMicros(entry.at)], this.#levels.write)
  }

  async removeEntry(entry: Entry, level: 'write' | 'global' = 'write'): Promise<void> {
    await this.#execute(this.#cql.removeEntry, [toMicros(entry.at), ...entryKey(entry)], this.#levels[level])
  }

  /** Returns a `version` of 0 if there is no row. */
  async readProtectedMetadata(id: string): Promise<{ json: string | undefined; version: bigint }> {
    const [row] = await this.#execute(
      this.#cql.readProtectedMetadata,
      [hashId(id)],
      this.#levels.read('quorum'),
    )
    return { json: row?.['value'] || undefined, version: BigInt(row?.['version'] ?? 0) }
  }

  /**
   * A delete is written as an empty value with a TTL instead of a tombstone. The next write needs the current version,
   * and a tombstone's version cannot be read.
   */
  async putProtectedMetadata(id: string, json: string | undefined, version: bigint): Promise<void> {
    const params = [version, json === undefined ? REMOVAL_TTL_SECONDS : 0, json ?? '', hashId(id)]
    await this.#execute(this.#cql.putProtectedMetadata, params, this.#levels.global)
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
  const protectedMetadata = `${keyspace}.protected_metadata`
  const columns = `player_id, ${FIELDS.join(', ')}, removal, updated_at`
  const unset = (column: string) => `DELETE ${column} FROM ${players} USING TIMESTAMP ? WHERE player_id = ?`
  const set = (column: string) => `UPDATE ${players} USING TIMESTAMP ? SET ${column} = ? WHERE player_id = ?`
  return {
    readPlayers: `SELECT ${columns} FROM ${players} WHERE player_id IN ?`,
    firstPlayers: `SELECT player_id FROM ${players} LIMIT ?`,
    nextPlayers: `SELECT player_id FROM ${players} WHERE token(player_id) > token(?) LIMIT ?`,
    putUpdatedAt: set('updated_at'),
    putCell: ({ field }: Cell) => set(`${field}[?]`),
    removeCell: ({ field }: Cell) => unset(`${field}[?]`),
    removeUpdatedAt: unset('updated_at'),
    putRemoval: `UPDATE ${players} USING TIMESTAMP ? AND TTL ${REMOVAL_TTL_SECONDS} SET removal = ? WHERE player_id = ?`,
    findEntries: `SELECT score, at, player_id FROM ${ranking} WHERE shard = ? AND player_id = ? ALLOW FILTERING`,
    readEntries: `SELECT score, at, player_id FROM ${ranking} WHERE shard = ? LIMIT ?`,
    putEntry: `INSERT INTO ${ranking} (shard, score, at, player_id) VALUES (?, ?, ?, ?) USING TIMESTAMP ?`,
    removeEntry: `DELETE FROM ${ranking} USING TIMESTAMP ? WHERE shard = ? AND score = ? AND at = ? AND player_id = ?`,
    readProtectedMetadata: `SELECT value, WRITETIME(value) AS version FROM ${protectedMetadata} WHERE player_hash = ?`,
    putProtectedMetadata: `UPDATE ${protectedMetadata} USING TIMESTAMP ? AND TTL ? SET value = ? WHERE player_hash = ?`,
  }
}

function shardFor(id: string): number {
  return fnv1a(id) % SHARDS
}

function entryKey({ id, score, at }: Entry): unknown[] {
  return [shardFor(id), score, at, id]
}

function parseEntry(row: cassandra.types.Row): Entry {
  return { id: String(row['player_id']), score: BigInt(row['score']), at: BigInt(row['at']) }
}
