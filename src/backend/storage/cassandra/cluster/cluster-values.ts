import type cassandra from 'cassandra-driver'
import type { ClusterValues } from '../../../regions/cluster-secret.ts'
import type { ConsistencyLevels } from '../connection/levels.ts'

/** A key-value table in Cassandra. Concurrent updates are resolved with a conditional write. */
export class CassandraClusterValues implements ClusterValues {
  readonly #client: cassandra.Client
  readonly #table: string
  readonly #levels: ConsistencyLevels

  constructor(client: cassandra.Client, table: string, levels: ConsistencyLevels) {
    this.#client = client
    this.#table = table
    this.#levels = levels
  }

  /**
   * Reads from a majority of all replicas. This table holds the token list, and a local read could miss a token that
   * was revoked at another site.
   */
  async read(name: string): Promise<string | undefined> {
    const { rows } = await this.#client.execute(`SELECT value FROM ${this.#table} WHERE name = ?`, [name], {
      prepare: true,
      consistency: this.#levels.global,
      isIdempotent: true,
    })
    return rows[0]?.['value'] ?? undefined
  }

  async replace(
    name: string,
    expected: string | undefined,
    value: string | undefined,
  ): Promise<string | undefined> {
    // Cassandra treats a missing row as a null value, so this one statement can create, update or clear a value.
    const query = `UPDATE ${this.#table} SET value = ? WHERE name = ? IF value = ?`
    const result = await this.#client.execute(query, [value ?? null, name, expected ?? null], {
      prepare: true,
      consistency: this.#levels.commit(),
      serialConsistency: this.#levels.serial,
    })
    return result.wasApplied() ? value : (result.first()['value'] ?? undefined)
  }
}
