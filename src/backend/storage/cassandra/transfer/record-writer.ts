import { assertNever } from '../../../../base/errors.ts'
import type { Runtime } from '../../../../base/runtime-port.ts'
import { LONG_TTL_MS } from '../../../matches/async/async-match.ts'
import { hashId } from '../../../players/player-row.ts'
import type { ClusterValues } from '../../../regions/cluster-secret.ts'
import type { SessionSettings } from '../../../sessions/session.ts'
import { escapeKey } from '../../keys.ts'
import {
  fromRemovalRecord,
  fromScoreRecord,
  recordExpiryMs,
  type ScoreRecord,
  type SessionRecord,
  type StoreRecord,
} from '../../transfer.ts'
import { PARTITION } from '../cluster/server-registry.ts'
import type { Statement } from '../connection/statement.ts'
import { toPartitionKey } from '../matches/keys.ts'
import { KEY_COLUMNS } from '../matches/match-store.ts'
import type { CassandraOptions } from '../options.ts'
import { toMicros } from '../players/driver-tables.ts'
import { NORMAL_DEPTH } from '../players/ranking-resize.ts'
import { bestFirst } from '../players/ranking-state.ts'
import { type Entry, shardFor } from '../players/table-port.ts'
import { initSettings, writeSettings } from '../schema/session-settings.ts'
import { bucketFor } from '../sessions/active-list.ts'
import { plainWriteStatement, statements } from '../sessions/cql.ts'
import { derivedTimestampUs } from '../sessions/derived-rows.ts'
import { keepAliveWrite } from '../sessions/keep-alives.ts'
import { insertParams } from '../sessions/session-columns.ts'
import { INSERT_TIMESTAMP_US, type PlainWrite } from '../sessions/table-port.ts'
import type { BulkClient } from './bulk-client.ts'

/** Every write of a server overrides this timestamp, even if the importing machine's clock is ahead. */
const LOWEST_TIMESTAMP_US = BigInt(INSERT_TIMESTAMP_US)
/** No row lives longer than this. A stamp from a wrong clock could otherwise exceed Cassandra's maximum TTL. */
const MAX_TTL_SECONDS = LONG_TTL_MS / 1_000

type Columns = Readonly<Record<string, unknown>>

/** Writes records, and the rows that servers would have derived from them. */
export class RecordWriter {
  readonly #bulk: BulkClient
  readonly #settingsTable: ClusterValues
  readonly #runtime: Runtime
  readonly #cql: ReturnType<typeof statements>
  #options: CassandraOptions

  constructor(bulk: BulkClient, settingsTable: ClusterValues, options: CassandraOptions, runtime: Runtime) {
    this.#bulk = bulk
    this.#settingsTable = settingsTable
    this.#runtime = runtime
    this.#cql = statements(bulk.keyspace)
    this.#options = options
  }

  async write(batches: AsyncIterable<readonly StoreRecord[]>): Promise<void> {
    let best: Entry[] = []

    for await (const records of batches) {
      for (const record of records) if (record.kind === 'settings') await this.#saveSettings(record.settings)
      await this.#bulk.write(records.flatMap((record) => this.#toStatements(record)))

      const scores = records.filter((record) => record.kind === 'scores').map(fromScoreRecord)
      best = [...best, ...scores].sort(bestFirst).slice(0, NORMAL_DEPTH)
    }

    // The servers refill a ranking that has no state, but that takes a minute or more. These entries serve until then.
    await this.#bulk.write(best.map((entry) => this.#rankingEntry(entry)))
  }

  async #saveSettings(sessionSettings: SessionSettings): Promise<void> {
    this.#options = { ...this.#options, sessionSettings }
    await writeSettings(this.#settingsTable, sessionSettings)
    await initSettings(this.#settingsTable, this.#options)
  }

  #toStatements(record: StoreRecord): Statement | Statement[] {
    const put = (table: string, key: Columns, values: Columns, timestampUs?: bigint) =>
      this.#update(table, key, values, timestampUs, this.#ttlSeconds(record))

    switch (record.kind) {
      case 'settings':
        return []
      case 'cluster_values':
        return put('cluster_values', { name: record.name }, { value: record.value })
      case 'region_states':
        return put('servers', { registry: PARTITION, name: record.name }, { entry: record.entry })
      case 'sessions':
        return [...this.#authorityRows(record), ...this.#derivedRows(record)]
      case 'scores':
        return this.#scoreCells(record)
      case 'erasures': {
        const { timestamp, deletedAt, erasedThrough } = fromRemovalRecord(record)
        const tombstones = { player_id: null, score: null, metadata: null }
        const values = { ...tombstones, deleted_at: deletedAt, erased_through: erasedThrough }
        return put('players', { player_hash: record.playerHash }, values, toMicros(timestamp))
      }
      case 'protected_metadata':
        return put('protected_metadata', { player_hash: record.playerHash }, { value: record.json })
      case 'tickets':
      case 'matches':
      case 'match_cursors':
      case 'match_values': {
        const { kind, key, version, data } = record
        return put(kind, { [KEY_COLUMNS[kind]]: toPartitionKey(key) }, { version: BigInt(version), data })
      }
      case 'match_heartbeats':
      case 'match_reminders':
      case 'match_log': {
        const { kind, partition, key, value } = record
        return put(kind, { bucket: toPartitionKey(partition), key: escapeKey(key) }, { value })
      }
      default:
        return assertNever(record)
    }
  }

  #authorityRows({ session, holdsSlot }: SessionRecord): Statement[] {
    const startedBy = undefined
    const params = [...insertParams(session), startedBy, LOWEST_TIMESTAMP_US]
    const row = { query: this.#cql.insertUnconditionally, params }
    if (!holdsSlot) return [row]

    const slot = { active_session_id: session.sessionId, last_session_id: session.sessionId }
    return [row, this.#update('user_sessions', { user_id: session.userId }, slot)]
  }

  #derivedRows({ session, lastSeenMs, relocations }: SessionRecord): Statement[] {
    const { regionTable, sessionSettings } = this.#options
    const rows: PlainWrite[] = [
      { table: 'sessions', session },
      { table: 'sessions_by_user', session },
    ]

    if (regionTable) rows.push({ table: 'sessions_by_region_and_user', session })
    if (lastSeenMs !== undefined) rows.push(keepAliveWrite(session.sessionId, lastSeenMs, sessionSettings))
    for (const { epoch, ...lastRelocation } of relocations)
      rows.push({ table: 'session_relocations', session: { ...session, epoch, lastRelocation } })

    if (session.status === 'active') {
      const bucket = bucketFor(session)
      rows.push(
        { table: 'active_sessions', bucket, session },
        { table: 'active_session_hours', region: bucket.region, hour: bucket.hour, present: true },
      )
    }

    return rows.map((row) => plainWriteStatement(this.#cql, row, derivedTimestampUs(session)))
  }

  /** The stamps of a score and of its metadata are stored as the write timestamps of their cells. */
  #scoreCells(record: ScoreRecord): Statement[] {
    const { id, score, timestamp, metadata = '', metadataStamp } = fromScoreRecord(record)
    const key = { player_hash: hashId(id) }
    const cells = [this.#update('players', key, { player_id: id, score }, toMicros(timestamp))]

    if (metadataStamp > 0n) cells.push(this.#update('players', key, { metadata }, toMicros(metadataStamp)))
    return cells
  }

  #rankingEntry({ id, score, timestamp }: Entry): Statement {
    return {
      query:
        `INSERT INTO ${this.#bulk.keyspace}.players_by_score (shard, score, stamp, player_id) ` +
        'VALUES (?, ?, ?, ?) USING TIMESTAMP ?',
      params: [shardFor(id), score, toMicros(timestamp), id, toMicros(timestamp)],
    }
  }

  /** Returns 0, which means no TTL, for a record that never expires. */
  #ttlSeconds(record: StoreRecord): number {
    const seconds = Math.ceil((recordExpiryMs(record) - this.#runtime.wallNowMs()) / 1_000)
    return seconds === Infinity ? 0 : Math.min(Math.max(1, seconds), MAX_TTL_SECONDS)
  }

  /** An INSERT would also write a row marker, which would outlive the cells that a server clears. */
  #update(table: string, key: Columns, values: Columns, timestampUs = LOWEST_TIMESTAMP_US, ttlSeconds = 0) {
    const bind = (columns: Columns) => Object.keys(columns).map((name) => `${name} = ?`)
    return {
      query:
        `UPDATE ${this.#bulk.keyspace}.${table} USING TIMESTAMP ? AND TTL ? ` +
        `SET ${bind(values).join(', ')} WHERE ${bind(key).join(' AND ')}`,
      params: [timestampUs, ttlSeconds, ...Object.values(values), ...Object.values(key)],
    }
  }
}
