import type cassandra from 'cassandra-driver'
import { version } from '../../../../platform/version.ts'
import { commandWithVersion, describeWriter, isLaterVersion, parseVersion } from '../../writer-version.ts'
import type { ConsistencyLevels } from '../connection/levels.ts'
import { CassandraStartError } from '../options.ts'
import { FORMAT } from './schema-steps.ts'

/**
 * The row `format_N` of the `settings` table holds the latest version that has served or imported the data in format N.
 * Every format must keep this row. The format is part of the name, so that a restored backup in another format adds a
 * second row, which `rejectBackupInOtherFormat` finds.
 */
const ROW_PREFIX = 'format_'

/** Records which version of Gamemesh wrote a keyspace's data. */
export class KeyspaceVersion {
  readonly #client: cassandra.Client
  readonly #keyspace: string
  readonly #levels: ConsistencyLevels

  constructor(client: cassandra.Client, keyspace: string, levels: ConsistencyLevels) {
    this.#client = client
    this.#keyspace = keyspace
    this.#levels = levels
  }

  async read(format = FORMAT): Promise<string | undefined> {
    const { rows } = await this.#client.execute(
      `SELECT value FROM ${this.#keyspace}.settings WHERE name = ?`,
      [ROW_PREFIX + format],
      { prepare: true, consistency: this.#levels.read('plain') },
    )
    return parseVersion(rows[0]?.['value'])
  }

  /** If an earlier version wins a race, the later version corrects the row at its next start. */
  async record(): Promise<void> {
    if (!isLaterVersion(version(), await this.read())) return
    await this.#client.execute(
      `UPDATE ${this.#keyspace}.settings SET value = ? WHERE name = ?`,
      [version(), ROW_PREFIX + FORMAT],
      { prepare: true, consistency: this.#levels.write },
    )
  }

  /** A backup does not include the schema, so only these rows show its format. */
  async rejectBackupInOtherFormat(): Promise<void> {
    const { rows } = await this.#client.execute(`SELECT name, value FROM ${this.#keyspace}.settings`, [], {
      consistency: this.#levels.global,
    })
    const other = rows.find(({ name }) => name.startsWith(ROW_PREFIX) && name !== ROW_PREFIX + FORMAT)
    if (!other) return

    const writer = parseVersion(other['value'])
    throw new CassandraStartError(
      `keyspace ${this.#keyspace} contains a backup that ${describeWriter(writer)} wrote in another format; do not start servers on it. ` +
        `To keep the data, create a new keyspace with ${commandWithVersion(writer, 'settings --apply')}, restore the backup there, ` +
        `and run ${commandWithVersion(writer, 'export FILE')}. Then set CASSANDRA_KEYSPACE to another new name, ` +
        'and run "gamemesh import FILE" and "gamemesh finish-restore" with this version',
    )
  }
}
