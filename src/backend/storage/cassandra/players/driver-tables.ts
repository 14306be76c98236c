import cassandra from 'cassandra-driver'
import type { PlayerUpdate } from '../../../players/player.ts'
import {
  hashId,
  latest,
  NANOS_PER_MICRO,
  NO_ROW,
  type PlayerRow,
  REMOVAL_TTL_SECONDS,
} from '../../../players/player-row.ts'
import type { ConsistencyLevels } from '../connection/levels.ts'
import { scanPage } from '../connection/token-scan.ts'
import type { ReadLevel, ScanCursor } from '../sessions/table-port.ts'
import { type Entry, type PlayerTables, type Position, type RankingState, shardFor } from './table-port.ts'
import { execute, rangeReader } from '../connection/statement.ts'

const SCAN_PAGE_SIZE = 2_000
/** Enough to divide the whole table into thousands of ranges. */
const MAX_SCAN_SPLITS = 1_000

export const PLAYER_COLUMNS =
  'player_hash, player_id, score, metadata, deleted_at, erased_through, WRITETIME(score) AS stamp, ' +
  'WRITETIME(metadata) AS metadata_stamp, WRITETIME(deleted_at) AS removal_stamp'

/** Implements `PlayerTables` with the Cassandra driver. */
export class DriverPlayerTables implements PlayerTables {
  readonly usesLocalQuorum: boolean
  readonly #client: cassandra.Client
  readonly #levels: ConsistencyLevels
  readonly #cql: ReturnType<typeof statements>

  constructor(client: cassandra.Client, keyspace: string, levels: ConsistencyLevels) {
    this.usesLocalQuorum = levels.write !== levels.global
    this.#client = client
    this.#levels = levels
    this.#cql = statements(keyspace)
  }

  async readRows(ids: readonly string[], level: ReadLevel) {
    const keys = ids.map(hashId)
    const rows = await this.#read(this.#cql.readRows, [keys, keys.length], level)
    const byKey = new Map(rows.map((row) => [row['player_hash'], parseRow(row)]))
    return new Map(ids.map((id, index) => [id, byKey.get(keys[index]) ?? NO_ROW]))
  }

  async scanRows(afterKey: string | undefined, limit: number) {
    const rows = await (afterKey === undefined
      ? this.#read(this.#cql.firstRows, [limit])
      : this.#read(this.#cql.nextRows, [afterKey, limit]))
    const entries = rows.filter(hasScore).map(parseEntry)
    return { entries, lastKey: rows[limit - 1]?.['player_hash'] }
  }

  async scanScores(cursor: ScanCursor | undefined) {
    const options = { consistency: this.#levels.read('quorum'), fetchSize: SCAN_PAGE_SIZE }
    const read = rangeReader(this.#client, this.#cql.scanScores, options)
    const { rows, next } = await scanPage(cursor, read, MAX_SCAN_SPLITS)
    return { entries: rows.filter(hasScore).map(parseEntry), next }
  }

  /** Deleted metadata is written as an empty value, because the write timestamp of a tombstone cannot be read. */
  putScore(id: string, { score, metadata }: PlayerUpdate, stamp: bigint) {
    const text = metadata === 'keep' ? cassandra.types.unset : (metadata.text ?? '')
    return this.#write(this.#cql.putScore, [toMicros(stamp), id, score, text, hashId(id)])
  }

  putRemoval(id: string, { timestamp, deletedAt, erasedThrough }: PlayerRow) {
    return this.#write(this.#cql.putRemoval, [toMicros(timestamp), deletedAt, erasedThrough, hashId(id)])
  }

  async readEntries(shard: number, minScore: bigint, limit: number) {
    return (await this.#read(this.#cql.readEntries, [shard, minScore, limit])).map(parseEntry)
  }

  async findEntries(id: string) {
    return (await this.#read(this.#cql.findEntries, [shardFor(id), id])).map(parseEntry)
  }

  putEntry(entry: Entry, minStamp: bigint, replaced?: Entry) {
    const params = [...entryKey(entry), writeTimestamp(entry, minStamp)]
    if (replaced) params.push(writeTimestamp(replaced, minStamp), ...entryKey(replaced))
    return this.#write(replaced ? this.#cql.replaceEntry : this.#cql.putEntry, params, this.#levels.write)
  }

  removeEntry(entry: Entry, minStamp: bigint) {
    return this.#write(this.#cql.removeEntry, [writeTimestamp(entry, minStamp), ...entryKey(entry)])
  }

  trimEntries(shard: number, { score, timestamp }: Position, stamp: bigint) {
    const params = [toMicros(stamp), shard, score]
    return this.#write(this.#cql.trimEntries, [...params, ...params, toMicros(timestamp)])
  }

  async readState() {
    const [row] = await this.#read(this.#cql.readState, [])
    return row && parseState(row)
  }

  async replaceState(
    expectedStamp: bigint,
    { stamp, cutoff, isRefilling, refillStamp, depth }: RankingState,
  ) {
    const values = [stamp, cutoff?.score ?? null, cutoff?.timestamp ?? null, isRefilling, refillStamp, depth]
    const statement = { query: this.#cql.replaceState, params: [...values, expectedStamp || null] }
    const result = await execute(this.#client, statement, {
      consistency: this.#levels.global,
      serialConsistency: this.#levels.serial,
      isIdempotent: false,
    })
    return result.wasApplied()
  }

  async readProtectedMetadata(id: string) {
    const [row] = await this.#read(this.#cql.readProtectedMetadata, [hashId(id)])
    return { json: row?.['value'] || undefined, stamp: toNanos(row?.['stamp']) }
  }

  /** A delete is written as an empty value with a TTL, because the next write needs its stamp. */
  putProtectedMetadata(id: string, json: string | undefined, stamp: bigint) {
    const params = [toMicros(stamp), json === undefined ? REMOVAL_TTL_SECONDS : 0, json ?? '', hashId(id)]
    return this.#write(this.#cql.putProtectedMetadata, params)
  }

  async #read(query: string, params: unknown[], level: ReadLevel = 'quorum') {
    return (await execute(this.#client, { query, params }, { consistency: this.#levels.read(level) })).rows
  }

  async #write(query: string, params: unknown[], consistency = this.#levels.global): Promise<void> {
    await execute(this.#client, { query, params }, { consistency })
  }
}

function statements(keyspace: string) {
  const players = `${keyspace}.players`
  const ranking = `${keyspace}.players_by_score`
  const state = `${keyspace}.leaderboard_state`
  const protectedMetadata = `${keyspace}.protected_metadata`
  const selectRows = `SELECT ${PLAYER_COLUMNS} FROM ${players}`
  const selectEntries = `SELECT player_id, score, stamp FROM ${ranking} WHERE shard = ?`
  const putEntry = `INSERT INTO ${ranking} (shard, score, stamp, player_id) VALUES (?, ?, ?, ?) USING TIMESTAMP ?`
  const deleteEntries = `DELETE FROM ${ranking} USING TIMESTAMP ? WHERE shard = ?`
  const removeEntry = `${deleteEntries} AND score = ? AND stamp = ? AND player_id = ?`
  return {
    // Without a LIMIT, Cassandra pages the query, and then reads one partition after another.
    readRows: `${selectRows} WHERE player_hash IN ? LIMIT ?`,
    firstRows: `${selectRows} LIMIT ?`,
    nextRows: `${selectRows} WHERE token(player_hash) > token(?) LIMIT ?`,
    scanScores:
      `SELECT player_id, score, WRITETIME(score) AS stamp FROM ${players} ` +
      'WHERE token(player_hash) > ? AND token(player_hash) <= ?',
    putScore: `UPDATE ${players} USING TIMESTAMP ? SET player_id = ?, score = ?, metadata = ? WHERE player_hash = ?`,
    putRemoval:
      `UPDATE ${players} USING TIMESTAMP ? AND TTL ${REMOVAL_TTL_SECONDS} SET player_id = null, score = null, ` +
      'metadata = null, deleted_at = ?, erased_through = ? WHERE player_hash = ?',
    readEntries: `${selectEntries} AND score >= ? LIMIT ?`,
    findEntries: `${selectEntries} AND player_id = ? ALLOW FILTERING`,
    putEntry,
    removeEntry,
    replaceEntry: `BEGIN UNLOGGED BATCH ${putEntry}; ${removeEntry}; APPLY BATCH`,
    trimEntries:
      `BEGIN UNLOGGED BATCH ${deleteEntries} AND score < ?; ` +
      `${deleteEntries} AND score = ? AND stamp > ?; APPLY BATCH`,
    readState: `SELECT stamp, cutoff_score, cutoff_stamp, is_refilling, refill_stamp, depth FROM ${state} WHERE id = 0`,
    replaceState:
      `UPDATE ${state} SET stamp = ?, cutoff_score = ?, cutoff_stamp = ?, is_refilling = ?, refill_stamp = ?, ` +
      'depth = ? WHERE id = 0 IF stamp = ?',
    readProtectedMetadata: `SELECT value, WRITETIME(value) AS stamp FROM ${protectedMetadata} WHERE player_hash = ?`,
    putProtectedMetadata: `UPDATE ${protectedMetadata} USING TIMESTAMP ? AND TTL ? SET value = ? WHERE player_hash = ?`,
  }
}

export function toMicros(nanos: bigint): bigint {
  return nanos / NANOS_PER_MICRO
}

export function toNanos(micros: bigint | null | undefined): bigint {
  return BigInt(micros ?? 0) * NANOS_PER_MICRO
}

function writeTimestamp({ timestamp }: Entry, minStamp: bigint): bigint {
  return toMicros(latest(timestamp, minStamp))
}

function entryKey({ id, score, timestamp }: Entry): unknown[] {
  return [shardFor(id), score, toMicros(timestamp), id]
}

function hasScore(row: cassandra.types.Row): boolean {
  return row['score'] !== null && row['player_id'] !== null
}

function parseEntry(row: cassandra.types.Row): Entry {
  return { id: String(row['player_id']), score: BigInt(row['score']), timestamp: toNanos(row['stamp']) }
}

function parseState(row: cassandra.types.Row): RankingState {
  const score = row['cutoff_score']
  return {
    stamp: BigInt(row['stamp']),
    cutoff: score === null ? undefined : { score: BigInt(score), timestamp: BigInt(row['cutoff_stamp']) },
    isRefilling: row['is_refilling'],
    refillStamp: BigInt(row['refill_stamp']),
    depth: row['depth'],
  }
}

export function parseRow(row: cassandra.types.Row): PlayerRow {
  const removalStamp = toNanos(row['removal_stamp'])
  return {
    timestamp: latest(toNanos(row['stamp']), removalStamp),
    score: row['score'] === null ? undefined : BigInt(row['score']),
    metadataStamp: latest(toNanos(row['metadata_stamp']), removalStamp),
    metadata: row['metadata'] || undefined,
    deletedAt: BigInt(row['deleted_at'] ?? 0),
    erasedThrough: BigInt(row['erased_through'] ?? 0),
  }
}
