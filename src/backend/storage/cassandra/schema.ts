import cassandra from 'cassandra-driver'
import { errorMessage } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { between } from '../../../base/rng.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import { DifferentRulesError } from '../../sessions/errors.ts'
import { StoredValues } from './cluster-values.ts'
import { reasonOf, responseCode } from './driver-errors.ts'
import type { Levels } from './levels.ts'
import { type CassandraOptions, CassandraStartError, DEFAULT_REPLICATION, keyspaceName } from './options.ts'
import { switchRegionTableOff } from './region-table.ts'

const { types } = cassandra
const { unauthorized, configError, syntaxError } = types.responseErrorCodes

/**
 * The migrations of the schema, in order. A released step never changes; a change is a new step. Each statement can be
 * repeated, because several servers may start at once and any of them may crash in between. All of it runs on Cassandra 4.1.
 */
interface SchemaStep {
  readonly step: number
  readonly name: string
  statements(keyspace: string): readonly string[]
}

/**
 * Ended sessions and old scores leave tombstones, which slow down every reader until compaction removes them. So tombstones may go after
 * seconds, memtables are flushed every ten seconds, and two files are enough to compact: those of 200,000 starts and exits
 * are gone within half a minute. A deletion that a replica missed can come back; the list checks every entry against the
 * authority and deletes such entries again.
 */
const QUEUE_LIKE =
  "gc_grace_seconds = 10 AND memtable_flush_period_in_ms = 10000 AND compaction = {'class': " +
  "'SizeTieredCompactionStrategy', 'min_threshold': 2, 'tombstone_threshold': 0.1, " +
  "'tombstone_compaction_interval': 10, 'unchecked_tombstone_compaction': true}"

const SCHEMA_STEPS: readonly SchemaStep[] = [
  {
    step: 1,
    name: 'sessions, for anyone to read',
    statements: (keyspace) => [
      `CREATE TABLE IF NOT EXISTS ${keyspace}.sessions (session_id text PRIMARY KEY, user_id text, region text, ` +
        'started_at timestamp, status text, exited_at timestamp, epoch int, version bigint)',
      // For other programs. A storage-attached index would not be cheaper, see docs/decisions/0012-cassandra-store.md.
      `CREATE INDEX IF NOT EXISTS ON ${keyspace}.sessions (user_id)`,
      `CREATE TABLE IF NOT EXISTS ${keyspace}.sessions_by_region_and_user (region text, user_id text, ` +
        'session_id text, started_at timestamp, status text, exited_at timestamp, version bigint, ' +
        'PRIMARY KEY ((region, user_id), session_id)) WITH CLUSTERING ORDER BY (session_id DESC)',
    ],
  },
  {
    step: 2,
    name: 'the authority',
    statements: (keyspace) => [
      `CREATE TABLE IF NOT EXISTS ${keyspace}.user_sessions (user_id text, session_id text, ` +
        'active_session_id text static, last_session_id text static, region text, started_at timestamp, ' +
        'status text, exited_at timestamp, epoch int, version bigint, started_by text, ended_by text, ' +
        'PRIMARY KEY (user_id, session_id))',
    ],
  },
  {
    step: 3,
    name: 'lists of sessions',
    statements: (keyspace) => [
      `CREATE TABLE IF NOT EXISTS ${keyspace}.sessions_by_user (user_id text, started_at timestamp, ` +
        'session_id text, PRIMARY KEY (user_id, started_at, session_id)) ' +
        'WITH CLUSTERING ORDER BY (started_at DESC, session_id DESC)',
      `CREATE TABLE IF NOT EXISTS ${keyspace}.active_sessions (region text, hour int, shard int, ` +
        'started_at timestamp, session_id text, user_id text, ' +
        'PRIMARY KEY ((region, hour, shard), started_at, session_id)) ' +
        `WITH CLUSTERING ORDER BY (started_at DESC, session_id DESC) AND ${QUEUE_LIKE}`,
      `CREATE TABLE IF NOT EXISTS ${keyspace}.active_session_hours (region text, hour int, ` +
        'PRIMARY KEY (region, hour)) WITH CLUSTERING ORDER BY (hour DESC)',
    ],
  },
  {
    step: 4,
    name: 'keep-alives',
    statements: (keyspace) => [
      `CREATE TABLE IF NOT EXISTS ${keyspace}.session_keep_alives (session_id text PRIMARY KEY, seen_at timestamp)`,
      `ALTER TABLE ${keyspace}.user_sessions ADD IF NOT EXISTS kept_by text`,
    ],
  },
  {
    step: 5,
    name: 'values that the servers share',
    statements: (keyspace) => [
      `CREATE TABLE IF NOT EXISTS ${keyspace}.cluster_values (name text PRIMARY KEY, value text)`,
    ],
  },
  {
    step: 6,
    name: 'the book of servers',
    // No row is ever deleted, so tombstones, which expired rows leave, may go early.
    statements: (keyspace) => [
      `CREATE TABLE IF NOT EXISTS ${keyspace}.servers (book text, name text, entry text, ` +
        'PRIMARY KEY (book, name)) WITH gc_grace_seconds = 3600',
    ],
  },
  {
    step: 7,
    name: 'moves between regions',
    statements: (keyspace) => [
      `ALTER TABLE ${keyspace}.user_sessions ADD IF NOT EXISTS moved_from text`,
      `ALTER TABLE ${keyspace}.user_sessions ADD IF NOT EXISTS moved_at timestamp`,
      `CREATE TABLE IF NOT EXISTS ${keyspace}.session_moves (session_id text, epoch int, moved_from text, ` +
        'moved_to text, moved_at timestamp, PRIMARY KEY (session_id, epoch)) WITH CLUSTERING ORDER BY (epoch DESC)',
    ],
  },
  {
    step: 8,
    name: 'players and their ranking',
    statements: (keyspace) => [
      `CREATE TABLE IF NOT EXISTS ${keyspace}.players (player_id text PRIMARY KEY, state text)`,
      `CREATE TABLE IF NOT EXISTS ${keyspace}.players_by_score (shard int, score bigint, at bigint, ` +
        'player_id text, PRIMARY KEY (shard, score, at, player_id)) ' +
        `WITH CLUSTERING ORDER BY (score DESC, at ASC, player_id ASC) AND ${QUEUE_LIKE}`,
    ],
  },
]

/** Tables for the finished steps and for the settings that all servers share. */
function bookkeepingTables(keyspace: string): readonly string[] {
  return [
    `CREATE TABLE IF NOT EXISTS ${keyspace}.schema_steps (step int PRIMARY KEY, name text, done_at timestamp)`,
    `CREATE TABLE IF NOT EXISTS ${keyspace}.settings (name text PRIMARY KEY, value text)`,
  ]
}

/** The server does not start if preparing the schema takes longer. */
export const SCHEMA_TIMEOUT_MS = 60_000
/** Schema changes take longer than ordinary statements. */
const CHANGE_TIMEOUT_MS = 20_000
const RETRY_MS = 500
const AGREEMENT_POLL_MS = 100
/** Cassandra grants nothing on a keyspace that does not exist. */
const RIGHTS_ON_IT = 'grant CREATE, ALTER, SELECT and MODIFY on it'

/**
 * Migrates the schema to this version. Servers that start together may all do it: every statement can be repeated, all go to
 * one node, which runs them one after another, and a failed one is retried.
 */
export class Schema {
  readonly #client: cassandra.Client
  readonly #options: CassandraOptions
  readonly #levels: Levels
  readonly #runtime: Runtime
  readonly #log: Logger
  readonly #keyspace: string

  constructor(
    client: cassandra.Client,
    options: CassandraOptions,
    levels: Levels,
    runtime: Runtime,
    log: Logger,
  ) {
    this.#client = client
    this.#options = options
    this.#levels = levels
    this.#runtime = runtime
    this.#log = log
    this.#keyspace = keyspaceName(options)
  }

  /** `afterwards` runs when the tables exist, and is retried like the migration. */
  async prepare(afterwards: () => Promise<void> = async () => {}): Promise<void> {
    const deadline = this.#runtime.deadline(SCHEMA_TIMEOUT_MS)
    const random = this.#runtime.random('cassandra-schema')
    try {
      for (;;) {
        try {
          await this.#migrate()
          return await afterwards()
        } catch (error) {
          this.#throwIfFinal(error)
          this.#log.info('trying to prepare the Cassandra schema again', { reason: reasonOf(error) })
          await this.#runtime.sleep(between(random, RETRY_MS / 2, RETRY_MS), deadline.signal)
          if (!deadline.expired) continue
          throw new CassandraStartError(
            `the schema in keyspace ${this.#keyspace} could not be prepared within ` +
              `${SCHEMA_TIMEOUT_MS / 1000} s (${reasonOf(error)}); see Cassandra's log`,
            { cause: error },
          )
        }
      }
    } finally {
      deadline.dispose()
    }
  }

  /** The keyspace's replication, as Cassandra has it: `{ class, …factors }`. */
  async replication(): Promise<Record<string, string> | undefined> {
    const query = 'SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?'
    const { rows } = await this.#client.execute(query, [this.#keyspace], { prepare: true })
    const found: Record<string, string> | undefined = rows[0]?.['replication']
    return found
  }

  async #migrate(): Promise<void> {
    if (!(await this.replication())) await this.#createKeyspace()
    const done = await this.#doneSteps()
    if (done.size === 0) {
      const settings = new StoredValues(this.#client, `${this.#keyspace}.settings`, this.#levels)
      await switchRegionTableOff(settings)
    }
    for (const schemaStep of SCHEMA_STEPS) {
      const { step, name } = schemaStep
      if (done.has(step)) continue
      for (const statement of schemaStep.statements(this.#keyspace)) await this.#change(statement)
      await this.#client.execute(
        `INSERT INTO ${this.#keyspace}.schema_steps (step, name, done_at) VALUES (?, ?, toTimestamp(now()))`,
        [step, name],
        { prepare: true, consistency: this.#levels.write },
      )
      this.#log.info('schema step done', { step, name, keyspace: this.#keyspace })
    }
  }

  async #createKeyspace(): Promise<void> {
    const replication = replicationCql(this.#options.replication ?? DEFAULT_REPLICATION)
    try {
      await this.#change(`CREATE KEYSPACE IF NOT EXISTS ${this.#keyspace} WITH replication = ${replication}`)
    } catch (error) {
      const code = responseCode(error)
      if (code === unauthorized) {
        throw this.#lacksRights(error, `create it and ${RIGHTS_ON_IT}, or grant CREATE on all keyspaces`)
      }
      if (code !== configError) throw error
      throw new CassandraStartError(
        `Cassandra refuses the replication ${replication}: ${errorMessage(error)}; correct CASSANDRA_REPLICATION`,
        { cause: error },
      )
    }
    this.#log.info('keyspace created', { keyspace: this.#keyspace, replication })
  }

  async #doneSteps(): Promise<Set<number>> {
    for (const statement of bookkeepingTables(this.#keyspace)) await this.#change(statement)
    // By key, because Cassandra retries a slow replica for such reads, and not for scans.
    const { rows } = await this.#client.execute(
      `SELECT step FROM ${this.#keyspace}.schema_steps WHERE step IN ?`,
      [SCHEMA_STEPS.map(({ step }) => step)],
      { prepare: true, consistency: this.#levels.read('plain') },
    )
    return new Set(rows.map((row): number => row['step']))
  }

  /** Resolves when all nodes agree on the changed schema. */
  async #change(statement: string): Promise<void> {
    const [host] = this.#client.hosts
      .values()
      .filter((each) => each.isUp())
      .sort((a, b) => (a.address < b.address ? -1 : 1))
    await this.#client.execute(statement, [], {
      readTimeout: CHANGE_TIMEOUT_MS,
      ...(host ? { host } : {}),
    })
    const endMs = this.#runtime.monotonicNowMs() + CHANGE_TIMEOUT_MS
    while (!(await agreement(this.#client).checkSchemaAgreement())) {
      if (this.#runtime.monotonicNowMs() > endMs) throw new Error('the nodes do not agree on the schema')
      await this.#runtime.sleep(AGREEMENT_POLL_MS)
    }
  }

  #throwIfFinal(error: unknown): void {
    if (error instanceof CassandraStartError || error instanceof DifferentRulesError) throw error
    const code = responseCode(error)
    if (code === unauthorized) throw this.#lacksRights(error, RIGHTS_ON_IT)
    if (code === syntaxError) {
      throw new CassandraStartError(`Cassandra does not know a statement: ${errorMessage(error)}`, {
        cause: error,
      })
    }
  }

  #lacksRights(error: unknown, remedy: string): CassandraStartError {
    const who = this.#options.username ?? 'anonymous'
    return new CassandraStartError(
      `the Cassandra user "${who}" lacks rights for keyspace ${this.#keyspace} (${errorMessage(error)}); ${remedy}`,
      { cause: error },
    )
  }
}

/** The driver's typings leave this method out. */
function agreement(client: cassandra.Client): { checkSchemaAgreement(): Promise<boolean> } {
  return client.metadata as cassandra.metadata.Metadata & { checkSchemaAgreement(): Promise<boolean> }
}

const REPLICATION_OPTION = /^[A-Za-z0-9][A-Za-z0-9_.-]*$/

/** A CQL map literal. Its parts cannot be bound, so characters that could end a text are refused. */
function replicationCql(replication: Readonly<Record<string, string | number>>): string {
  const entries = Object.entries(replication).map(([name, value]) => {
    for (const part of [name, String(value)]) {
      if (REPLICATION_OPTION.test(part)) continue
      throw new CassandraStartError(
        `${JSON.stringify(part)} cannot be part of a replication; correct CASSANDRA_REPLICATION`,
      )
    }
    return typeof value === 'number' ? `'${name}': ${value}` : `'${name}': '${value}'`
  })
  return `{${entries.join(', ')}}`
}
