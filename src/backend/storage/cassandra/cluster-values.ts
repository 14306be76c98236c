import type cassandra from 'cassandra-driver'
import type { ClusterValues } from '../../regions/cluster-secret.ts'
import type { Levels } from './levels.ts'

/** Values by name in one table. A conditional write decides between servers that replace one at the same time. */
export class StoredValues implements ClusterValues {
  readonly #client: cassandra.Client
  readonly #table: string
  readonly #levels: Levels

  constructor(client: cassandra.Client, table: string, levels: Levels) {
    this.#client = client
    this.#table = table
    this.#levels = levels
  }

  async read(name: string): Promise<string | undefined> {
    const { rows } = await this.#client.execute(`SELECT value FROM ${this.#table} WHERE name = ?`, [name], {
      prepare: true,
      consistency: this.#levels.read('plain'),
      isIdempotent: true,
    })
    return rows[0]?.['value'] ?? undefined
  }

  async replace(
    name: string,
    expected: string | undefined,
    value: string | undefined,
  ): Promise<string | undefined> {
    // Null stands for no value, so that one statement serves all cases: a row without the column is a row with null.
    const query = `UPDATE ${this.#table} SET value = ? WHERE name = ? IF value = ?`
    const { write: consistency, serial: serialConsistency } = this.#levels
    const result = await this.#client.execute(query, [value ?? null, name, expected ?? null], {
      prepare: true,
      consistency,
      serialConsistency,
    })
    return result.wasApplied() ? value : (result.first()['value'] ?? undefined)
  }
}
