import cassandra from 'cassandra-driver'
import { errorMessage } from '../../../../base/errors.ts'
import type { Logger } from '../../../../base/logger-port.ts'
import { between } from '../../../../base/rng.ts'
import type { Runtime } from '../../../../base/runtime-port.ts'
import { SettingsMismatchError } from '../../../sessions/errors.ts'
import { UNFINISHED_IMPORT_MESSAGE } from '../../transfer.ts'
import { describeMigration, describeWriter } from '../../writer-version.ts'
import { describeError, responseCode } from '../connection/driver-errors.ts'
import type { ConsistencyLevels } from '../connection/levels.ts'
import { createStartupBackoff } from '../connection/startup-backoff.ts'
import { type CassandraOptions, CassandraStartError, DEFAULT_REPLICATION, keyspaceName } from '../options.ts'
import {
  findDroppedColumn,
  isAdoptable,
  KEEP_SESSIONS_HINT,
  permissionChecks,
  readTableShapes,
} from './adoption.ts'
import { KeyspaceVersion } from './keyspace-version.ts'
import { FORMAT, SCHEMA_STEPS, type SchemaStep, tablesCreatedBy } from './schema-steps.ts'

const { types } = cassandra
const { unauthorized, configError, syntaxError } = types.responseErrorCodes

/**
 * The table comment of `schema_steps` is the keyspace's format. That table is created first, and its comment is part of
 * the same statement, so even a half-created keyspace has a format.
 */
const FORMAT_COMMENT = /^Gamemesh format (\d+)/
/** Ends the comment if an import created the keyspace. Servers reject that keyspace while `schema_steps` is empty. */
const IMPORT_MARK = ', created by an import'

export function createStepsTable(keyspace: string, isImport: boolean): string {
  return (
    `CREATE TABLE IF NOT EXISTS ${keyspace}.schema_steps (step int PRIMARY KEY, name text, done_at timestamp) ` +
    `WITH comment = 'Gamemesh format ${FORMAT}${isImport ? IMPORT_MARK : ''}'`
  )
}

/** Startup fails if the migration takes longer than this, not counting a server's wait for nodes that are down. */
export const SCHEMA_TIMEOUT_MS = 60_000
/** The timeout for a schema change. Schema changes take longer than ordinary statements. */
const CHANGE_TIMEOUT_MS = 20_000
const RETRY_MS = 500
const AGREEMENT_POLL_MS = 100
const GRANT_HINT = 'grant CREATE, ALTER, SELECT and MODIFY on the keyspace'

/** Only a server or an import adopts a `sessions` table, so that a command such as `doctor` never changes one. */
type Migrator = 'server' | 'import' | 'command'

/**
 * Migrates the schema to the current version. Several servers can migrate at once: every statement is idempotent, all
 * servers send their statements to the same node, and failed statements are retried. A server that finds the schema up
 * to date sends no schema change, so it can start while a site is down. A keyspace in another format is rejected before
 * anything is written.
 */
export class Schema {
  readonly version: KeyspaceVersion
  readonly #client: cassandra.Client
  readonly #options: CassandraOptions
  readonly #levels: ConsistencyLevels
  readonly #runtime: Runtime
  readonly #log: Logger
  readonly #keyspace: string
  readonly #steps: readonly SchemaStep[]

  constructor(
    client: cassandra.Client,
    options: CassandraOptions,
    levels: ConsistencyLevels,
    runtime: Runtime,
    log: Logger,
    steps = SCHEMA_STEPS,
  ) {
    this.#client = client
    this.#options = options
    this.#levels = levels
    this.#runtime = runtime
    this.#log = log
    this.#keyspace = keyspaceName(options)
    this.#steps = steps
    this.version = new KeyspaceVersion(client, this.#keyspace, levels)
  }

  /**
   * Runs the migrations and then `afterMigration`. If either fails, both are retried. Returns the steps that remain
   * pending because of `skipSchemaUpgrade`.
   */
  prepare(afterMigration: () => Promise<void> = async () => {}): Promise<readonly SchemaStep[]> {
    return this.retry(async () => {
      const skipped = await this.#migrate(this.#options.skipSchemaUpgrade ? 'command' : 'server')
      await afterMigration()
      return skipped
    })
  }

  async prepareCommand(): Promise<void> {
    await this.retry(() => this.#migrate('command'))
  }

  /** Does not record the steps, so a new keyspace keeps servers out until `recordAllSteps`. */
  async prepareImport(): Promise<void> {
    await this.retry(() => this.#migrate('import'))
  }

  /** Writes to every replica, so that a server at any site can start after the import. */
  recordAllSteps(): Promise<void> {
    return this.retry(() => this.#recordSteps(this.#steps, types.consistencies.all))
  }

  /** Retries idempotent startup work. A server also waits for the nodes that are down, until `waitUntil` aborts. */
  async retry<T>(work: () => Promise<T>, canRetry = (_error: unknown) => true): Promise<T> {
    const runtime = this.#runtime
    const { waitUntil } = this.#options
    const backOff = waitUntil && createStartupBackoff(runtime, this.#log, waitUntil)
    let startedAtMs = runtime.monotonicNowMs()
    for (;;) {
      try {
        return await work()
      } catch (error) {
        this.#throwIfFatal(error)
        if (!canRetry(error)) throw error
        const reason = describeError(error)
        // If every node is up, a lasting failure has a cause that waiting cannot fix, such as the wrong replication.
        if (backOff && this.#client.hosts.values().some((host) => !host.isUp())) {
          const remedy =
            'start the nodes that nodetool status reports as down, or check CASSANDRA_REPLICATION'
          await backOff({ reason, remedy })
          if (waitUntil.aborted)
            throw new CassandraStartError(
              `Cassandra was not ready within STORAGE_WAIT_SECONDS (${reason}); ${remedy}`,
            )
          startedAtMs = runtime.monotonicNowMs()
          continue
        }
        if (runtime.monotonicNowMs() - startedAtMs >= SCHEMA_TIMEOUT_MS) {
          throw new CassandraStartError(
            `keyspace ${this.#keyspace} could not be opened within ${SCHEMA_TIMEOUT_MS / 1000} s ` +
              `(${reason}); check nodetool status and the Cassandra log`,
            { cause: error },
          )
        }
        this.#log.info('retrying the Cassandra schema migration', { reason })
        await runtime.sleep(between(runtime.random('cassandra-schema'), RETRY_MS / 2, RETRY_MS))
      }
    }
  }

  /** Returns the replication settings as `{ class, ...factors }`, or undefined if the keyspace does not exist. */
  async replication(): Promise<Record<string, string> | undefined> {
    const query = 'SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?'
    const { rows } = await this.#client.execute(query, [this.#keyspace], { prepare: true })
    return rows[0]?.['replication']
  }

  /** Returns the steps that it has skipped. */
  async #migrate(migrator: Migrator): Promise<readonly SchemaStep[]> {
    const isImport = migrator === 'import'
    const comment = await this.#readComment()
    await this.#checkFormat(comment)
    const done = comment === undefined ? new Set<number>() : await this.#completedSteps()
    if (!isImport && done.size === 0 && comment?.endsWith(IMPORT_MARK))
      throw new CassandraStartError(UNFINISHED_IMPORT_MESSAGE)
    const pending = this.#steps.filter(({ step }) => !done.has(step))
    if (pending.length === 0 || (done.size > 0 && this.#options.skipSchemaUpgrade)) return pending
    const keyspace = this.#keyspace
    const node = this.#schemaNode()
    if (done.size > 0) await this.#requireAllReplicas()
    // An interrupted migration may have created tables through another node. Wait until this node has those tables,
    // because creating a table twice would give it two different IDs.
    await this.#waitForAgreement(node)
    if (comment === undefined) await this.#checkForeignTables(migrator, node)
    if (this.#options.skipSchemaUpgrade)
      throw new CassandraStartError(
        `keyspace ${keyspace} has not been set up; check CASSANDRA_KEYSPACE, or start a server, which sets it up`,
      )
    this.#log.info('creating or updating the Cassandra tables; this can take a minute', { keyspace })
    if (!(await this.replication())) await this.#createKeyspace(node)
    await this.#client.execute(createStepsTable(keyspace, isImport), [], node)
    // A server with another format may have created the table first.
    await this.#checkFormat(await this.#readComment(node))
    for (const statement of pending.flatMap((step) => step.statements(keyspace)))
      await this.#client.execute(statement, [], node)
    // Schema agreement takes seconds, so wait only once, after all steps have run. The steps are recorded as done only
    // after the nodes agree.
    await this.#waitForAgreement(node)
    if (!isImport) await this.#recordSteps(pending, this.#levels.write)
    this.#log.info('schema migration applied', {
      steps: pending.map(({ step }) => step).join(', '),
      keyspace,
    })
    return []
  }

  /** Returns undefined if the keyspace has no schema yet. */
  async #readComment(node: cassandra.QueryOptions = {}): Promise<string | undefined> {
    const { rows } = await this.#client.execute(
      "SELECT comment FROM system_schema.tables WHERE keyspace_name = ? AND table_name = 'schema_steps'",
      [this.#keyspace],
      node,
    )
    return rows[0] && (rows[0]['comment'] ?? '')
  }

  /** Rejects if another program created a table with one of our names, unless that table can be adopted. */
  async #checkForeignTables(migrator: Migrator, node: cassandra.QueryOptions): Promise<void> {
    const keyspace = this.#keyspace
    const tables = ['schema_steps', ...tablesCreatedBy(this.#steps)]
    const shapes = await readTableShapes(this.#client, keyspace, tables, node)
    // Another server has begun to migrate in the meantime, so it has already made this check.
    if (shapes.has('schema_steps')) return

    const hint = shapes.has('sessions') ? `. ${KEEP_SESSIONS_HINT}` : ''
    const remedy = `set CASSANDRA_KEYSPACE to a new name${hint}`
    for (const [table, shape] of shapes) {
      if (isAdoptable(table, shape)) continue
      throw new CassandraStartError(
        `keyspace ${keyspace} has a ${table} table that Gamemesh did not create, and was not changed; ${remedy}`,
      )
    }

    if (!shapes.has('sessions')) return
    const dropped = await findDroppedColumn(this.#client, keyspace, node)
    if (dropped !== undefined)
      throw new CassandraStartError(
        `keyspace ${keyspace} has a sessions table that Gamemesh cannot adopt because its ${dropped} column was ` +
          `once dropped, and was not changed; ${remedy}`,
      )
    if (migrator === 'command')
      throw new CassandraStartError(
        `keyspace ${keyspace} has a sessions table that Gamemesh has not adopted yet, and was not changed; ` +
          'start a server first, which adds its columns to the table and keeps every row',
      )
    for (const statement of permissionChecks(keyspace)) await this.#client.execute(statement, [], node)
    this.#log.info('adopting the existing sessions table; its rows are kept as history', { keyspace })
  }

  async #checkFormat(comment: string | undefined): Promise<void> {
    if (comment === undefined) return
    const format = Number(FORMAT_COMMENT.exec(comment)?.[1] ?? 0)
    if (format === FORMAT) return

    const keyspace = this.#keyspace
    // A half-created keyspace has no table for the version.
    const writer = await this.version.read(format).catch(() => undefined)
    throw new CassandraStartError(
      `keyspace ${keyspace} was written by ${describeWriter(writer)} in another format ` +
        `(found ${format}, expected ${FORMAT}), and was not changed. ${describeMigration(writer, 'CASSANDRA_KEYSPACE', keyspace)}`,
    )
  }

  /** Rejects if a replica is down, because the nodes could not reach schema agreement after a change. */
  async #requireAllReplicas(): Promise<void> {
    const options = { consistency: cassandra.types.consistencies.all }
    try {
      await this.#client.execute(`SELECT step FROM ${this.#keyspace}.schema_steps`, [], options)
    } catch (error) {
      throw new Error(`an upgrade requires every node to be up: ${describeError(error)}`, { cause: error })
    }
  }

  async #recordSteps(
    steps: readonly SchemaStep[],
    consistency: cassandra.types.consistencies,
  ): Promise<void> {
    const query = `INSERT INTO ${this.#keyspace}.schema_steps (step, name, done_at) VALUES (?, ?, toTimestamp(now()))`
    await Promise.all(
      steps.map(({ step, name }) =>
        this.#client.execute(query, [step, name], { prepare: true, consistency }),
      ),
    )
  }

  async #createKeyspace(node: cassandra.QueryOptions): Promise<void> {
    const replication = replicationCql(this.#options.replication ?? DEFAULT_REPLICATION)
    try {
      await this.#client.execute(
        `CREATE KEYSPACE IF NOT EXISTS ${this.#keyspace} WITH replication = ${replication}`,
        [],
        node,
      )
    } catch (error) {
      const code = responseCode(error)
      if (code === unauthorized) {
        throw this.#permissionError(
          error,
          `create the keyspace and ${GRANT_HINT}, or grant CREATE on all keyspaces`,
        )
      }
      if (code !== configError) throw error
      throw new CassandraStartError(
        `Cassandra rejected the replication settings ${replication}: ${errorMessage(error)}; check CASSANDRA_REPLICATION`,
        { cause: error },
      )
    }
    this.#log.info('keyspace created', { keyspace: this.#keyspace, replication })
  }

  async #completedSteps(): Promise<Set<number>> {
    // Select by key instead of scanning. Cassandra's speculative retry avoids a slow replica only for key lookups.
    const { rows } = await this.#client.execute(
      `SELECT step FROM ${this.#keyspace}.schema_steps WHERE step IN ?`,
      [this.#steps.map(({ step }) => step)],
      { prepare: true, consistency: this.#levels.read('plain') },
    )
    return new Set(rows.map((row): number => row['step']))
  }

  /** Returns options that route a statement to the coordinator for schema changes. All servers choose the same node. */
  #schemaNode(): cassandra.QueryOptions {
    const [host] = this.#client.hosts
      .values()
      .filter((candidate) => candidate.isUp())
      .sort((a, b) => (a.address < b.address ? -1 : 1))
    return { readTimeout: CHANGE_TIMEOUT_MS, ...(host && { host }) }
  }

  /**
   * Resolves when all nodes have the same schema as `node`. The check runs on `node`, because a node that has not
   * received the change yet could report agreement on the old schema.
   */
  async #waitForAgreement(node: cassandra.QueryOptions): Promise<void> {
    const deadlineMs = this.#runtime.monotonicNowMs() + CHANGE_TIMEOUT_MS
    const readVersions = async (table: string) => {
      const { rows } = await this.#client.execute(`SELECT schema_version FROM system.${table}`, [], node)
      return rows.flatMap((row): string | never[] => row['schema_version']?.toString() ?? [])
    }
    while (new Set((await Promise.all(['local', 'peers_v2'].map(readVersions))).flat()).size > 1) {
      if (this.#runtime.monotonicNowMs() > deadlineMs)
        throw new Error('timed out waiting for schema agreement, which requires every node to be up')
      await this.#runtime.sleep(AGREEMENT_POLL_MS)
    }
  }

  #throwIfFatal(error: unknown): void {
    if (error instanceof CassandraStartError || error instanceof SettingsMismatchError) throw error
    const code = responseCode(error)
    if (code === unauthorized) throw this.#permissionError(error, GRANT_HINT)
    if (code === syntaxError) {
      throw new CassandraStartError(
        `Cassandra rejected a schema statement (${errorMessage(error)}); use Cassandra 4.1 or later`,
        {
          cause: error,
        },
      )
    }
  }

  #permissionError(error: unknown, remedy: string): CassandraStartError {
    const user = this.#options.username ?? 'anonymous'
    return new CassandraStartError(
      `the Cassandra user "${user}" lacks permissions on keyspace ${this.#keyspace} (${errorMessage(error)}); ${remedy}`,
      { cause: error },
    )
  }
}

const REPLICATION_OPTION = /^[A-Za-z0-9][A-Za-z0-9_.-]*$/

/** Builds a CQL map literal. Its keys and values cannot be bound, so they are validated to prevent CQL injection. */
function replicationCql(replication: Readonly<Record<string, string | number>>): string {
  const entries = Object.entries(replication).map(([name, value]) => {
    for (const part of [name, String(value)]) {
      if (REPLICATION_OPTION.test(part)) continue
      throw new CassandraStartError(
        `${JSON.stringify(part)} is not a valid replication option; check CASSANDRA_REPLICATION`,
      )
    }
    return typeof value === 'number' ? `'${name}': ${value}` : `'${name}': '${value}'`
  })
  return `{${entries.join(', ')}}`
}
