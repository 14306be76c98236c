import { REMOVAL_TTL_SECONDS } from '../../../players/player-row.ts'
import { SESSION_CQL } from '../sessions/session-columns.ts'

/**
 * Raise this number only if the previous version would misread the data, because operators must then stop the cluster
 * to export and import it. A new table, column or field needs no new format: add a `SchemaStep` instead.
 */
export const FORMAT = 12

/**
 * One addition to the schema. The previous version keeps running on the keyspace and ignores the steps that it does not
 * know, so a step can only add tables and columns. A keyspace runs each step once, so never change a released step.
 *
 * Every statement must work on Cassandra 4.1 and be idempotent, because several servers may migrate at once and any of
 * them may crash midway. Use `CREATE TABLE IF NOT EXISTS` and `ALTER TABLE … ADD IF NOT EXISTS`.
 */
export interface SchemaStep {
  readonly step: number
  /** Stored in `schema_steps`. */
  readonly name: string
  statements(keyspace: string): readonly string[]
}

/**
 * Options for tables with frequent deletes. Ended sessions and old scores leave tombstones, which slow down
 * reads until compaction removes them. With these options, the tombstones of 200,000 starts and exits are
 * purged within 30 seconds.
 *
 * With a short `gc_grace_seconds`, a deleted row can reappear if a replica missed the delete. That is safe,
 * because readers check every row against its source table and delete stale rows again.
 */
function fastTombstonePurge(moreCompactionOptions = ''): string {
  return (
    "gc_grace_seconds = 10 AND memtable_flush_period_in_ms = 10000 AND compaction = {'class': " +
    "'SizeTieredCompactionStrategy', 'min_threshold': 2, 'tombstone_threshold': 0.1, " +
    `'tombstone_compaction_interval': 10, 'unchecked_tombstone_compaction': true${moreCompactionOptions}}`
  )
}

/**
 * Compacts all SSTables of up to 1 GiB together. Otherwise, a table that was once large would keep an old SSTable that
 * never meets the tombstones that delete its rows.
 */
const SINGLE_TIER = `, 'min_sstable_size': ${2 ** 30}`

/** Tables whose rows only expire by TTL need tombstones just for the three-hour hinted handoff window. */
const TTL_ONLY = 'gc_grace_seconds = 10800'

export const SCHEMA_STEPS: readonly SchemaStep[] = [
  {
    step: 1,
    name: 'initial schema',
    statements: (keyspace) => [
      ...clusterTables(keyspace),
      ...sessionTables(keyspace),
      ...playerTables(keyspace),
      ...matchTables(keyspace),
    ],
  },
]

export function tablesCreatedBy(steps: readonly SchemaStep[]): string[] {
  return steps
    .flatMap((step) => step.statements('keyspace'))
    .flatMap((statement) => /^CREATE TABLE IF NOT EXISTS keyspace\.(\w+)/.exec(statement)?.[1] ?? [])
}

function clusterTables(keyspace: string): string[] {
  return [
    `CREATE TABLE IF NOT EXISTS ${keyspace}.settings (name text PRIMARY KEY, value text)`,
    `CREATE TABLE IF NOT EXISTS ${keyspace}.cluster_values (name text PRIMARY KEY, value text)`,
    // The server registry. Its rows expire by TTL and are never deleted explicitly, so a short `gc_grace_seconds` is
    // safe.
    `CREATE TABLE IF NOT EXISTS ${keyspace}.servers (registry text, name text, entry text, ` +
      'PRIMARY KEY (registry, name)) WITH gc_grace_seconds = 3600',
  ]
}

function sessionTables(keyspace: string): string[] {
  const session = SESSION_CQL.definitions
  return [
    `CREATE TABLE IF NOT EXISTS ${keyspace}.user_sessions (${session}, started_by text, ended_by text, kept_by text, ` +
      'active_session_id text static, last_session_id text static, PRIMARY KEY (user_id, session_id))',
    `CREATE TABLE IF NOT EXISTS ${keyspace}.sessions (${session}, PRIMARY KEY (session_id))`,
    // Completes an adopted table (see adoption.ts), and does nothing to a table that the previous statement created.
    `ALTER TABLE ${keyspace}.sessions ADD IF NOT EXISTS (${session})`,
    // External programs and erasures use this index. A storage-attached index (SAI) would not be cheaper (see
    // docs/decisions/0005-cassandra-store.md).
    `CREATE INDEX IF NOT EXISTS ON ${keyspace}.sessions (user_id)`,
    `CREATE TABLE IF NOT EXISTS ${keyspace}.sessions_by_region_and_user (${session}, ` +
      'PRIMARY KEY ((region, user_id), session_id)) WITH CLUSTERING ORDER BY (session_id DESC)',
    `CREATE TABLE IF NOT EXISTS ${keyspace}.sessions_by_user (user_id text, started_at timestamp, ` +
      'session_id text, PRIMARY KEY (user_id, started_at, session_id)) ' +
      'WITH CLUSTERING ORDER BY (started_at DESC, session_id DESC)',
    `CREATE TABLE IF NOT EXISTS ${keyspace}.active_sessions (region text, hour int, shard int, ` +
      'started_at timestamp, session_id text, user_id text, ' +
      'PRIMARY KEY ((region, hour, shard), started_at, session_id)) ' +
      `WITH CLUSTERING ORDER BY (started_at DESC, session_id DESC) AND ${fastTombstonePurge()}`,
    `CREATE TABLE IF NOT EXISTS ${keyspace}.active_session_hours (region text, hour int, ` +
      'changed_at timestamp, sessions int, counted_at timestamp, ' +
      'PRIMARY KEY (region, hour)) WITH CLUSTERING ORDER BY (hour DESC)',
    `CREATE TABLE IF NOT EXISTS ${keyspace}.session_keep_alives (session_id text PRIMARY KEY, seen_at timestamp)`,
    `CREATE TABLE IF NOT EXISTS ${keyspace}.session_relocations (session_id text, epoch int, relocated_from text, ` +
      'relocated_to text, relocated_at timestamp, PRIMARY KEY (session_id, epoch)) WITH CLUSTERING ORDER BY (epoch DESC)',
    `CREATE TABLE IF NOT EXISTS ${keyspace}.session_owners (session_id text PRIMARY KEY, user_id text)`,
    // An erasure uses this index to find orphaned owner rows.
    `CREATE INDEX IF NOT EXISTS ON ${keyspace}.session_owners (user_id)`,
    `CREATE TABLE IF NOT EXISTS ${keyspace}.deleted_sessions (hash text PRIMARY KEY, deleted_through bigint) ` +
      `WITH ${TTL_ONLY}`,
  ]
}

function playerTables(keyspace: string): string[] {
  return [
    // The key is a hash, because the row of a removed player remains as a marker. Its tombstones last as long.
    `CREATE TABLE IF NOT EXISTS ${keyspace}.players (player_hash text PRIMARY KEY, player_id text, score bigint, ` +
      `metadata text, deleted_at bigint, erased_through bigint) WITH gc_grace_seconds = ${REMOVAL_TTL_SECONDS}`,
    `CREATE TABLE IF NOT EXISTS ${keyspace}.players_by_score (shard int, score bigint, stamp bigint, ` +
      'player_id text, PRIMARY KEY (shard, score, stamp, player_id)) ' +
      `WITH CLUSTERING ORDER BY (score DESC, stamp ASC, player_id ASC) AND ${fastTombstonePurge(SINGLE_TIER)}`,
    `CREATE TABLE IF NOT EXISTS ${keyspace}.leaderboard_state (id int PRIMARY KEY, stamp bigint, ` +
      'cutoff_score bigint, cutoff_stamp bigint, is_refilling boolean, refill_stamp bigint, depth int)',
    `CREATE TABLE IF NOT EXISTS ${keyspace}.protected_metadata (player_hash text PRIMARY KEY, value text)`,
  ]
}

function matchTables(keyspace: string): string[] {
  return [
    `CREATE TABLE IF NOT EXISTS ${keyspace}.tickets (user_id text PRIMARY KEY, version bigint, data text)`,
    `CREATE TABLE IF NOT EXISTS ${keyspace}.matches (match_id text PRIMARY KEY, version bigint, data text) ` +
      `WITH ${TTL_ONLY}`,
    `CREATE TABLE IF NOT EXISTS ${keyspace}.match_cursors (shard text PRIMARY KEY, version bigint, data text) ` +
      `WITH ${TTL_ONLY}`,
    `CREATE TABLE IF NOT EXISTS ${keyspace}.match_values (name text PRIMARY KEY, version bigint, data text) ` +
      `WITH ${TTL_ONLY}`,
    ...['match_heartbeats', 'match_reminders', 'match_log'].map(
      (table) =>
        `CREATE TABLE IF NOT EXISTS ${keyspace}.${table} (bucket text, key text, value text, ` +
        `PRIMARY KEY (bucket, key)) WITH ${TTL_ONLY}`,
    ),
  ]
}
