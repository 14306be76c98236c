import type cassandra from 'cassandra-driver'
import {
  type RegistryContent,
  type RegistryRow,
  parseRegistryRows,
  toLastRenewalRow,
  toLeaseRow,
  type ServerRegistry,
  type ServerLease,
} from '../../../regions/discovery/server-registry.ts'
import { stringColumn } from '../sessions/cql.ts'
import type { ConsistencyLevels } from '../connection/levels.ts'

/** The partition key. All rows share one partition, so that one query can read them. */
export const PARTITION = 'servers'
const NO_TTL = 0

/** The server registry in Cassandra. Leases expire by TTL, so servers never compare their clocks. */
export class CassandraServerRegistry implements ServerRegistry {
  readonly #client: cassandra.Client
  readonly #table: string
  readonly #levels: ConsistencyLevels

  constructor(client: cassandra.Client, keyspace: string, levels: ConsistencyLevels) {
    this.#client = client
    this.#table = `${keyspace}.servers`
    this.#levels = levels
  }

  async renewLease(server: ServerLease, ttlMs: number): Promise<void> {
    const insert = ({ name, entry }: RegistryRow, ttlSeconds: number) => ({
      query: `INSERT INTO ${this.#table} (registry, name, entry) VALUES (?, ?, ?) USING TTL ?`,
      params: [PARTITION, name, entry, ttlSeconds],
    })
    const inserts = [insert(toLeaseRow(server), Math.ceil(ttlMs / 1000))]
    const last = toLastRenewalRow(server)
    if (last) inserts.push(insert(last, NO_TTL))

    // Both rows are in one partition, so the batch is a single write.
    await this.#client.batch(inserts, {
      logged: false,
      prepare: true,
      consistency: this.#levels.global,
      isIdempotent: true,
    })
  }

  async read(): Promise<RegistryContent> {
    const query = `SELECT name, entry FROM ${this.#table} WHERE registry = ?`
    const { rows } = await this.#client.execute(query, [PARTITION], {
      prepare: true,
      consistency: this.#levels.read('quorum'),
      isIdempotent: true,
    })
    return parseRegistryRows(
      rows.map((row) => ({ name: stringColumn(row, 'name') ?? '', entry: stringColumn(row, 'entry') ?? '' })),
    )
  }

  /** Uses a conditional write, so that the last write wins regardless of the writers' clocks. */
  async put({ name, entry }: RegistryRow): Promise<void> {
    const query = `UPDATE ${this.#table} SET entry = ? WHERE registry = ? AND name = ? IF entry != ?`
    await this.#client.execute(query, [entry, PARTITION, name, entry], {
      prepare: true,
      consistency: this.#levels.global,
      serialConsistency: this.#levels.serial,
      isIdempotent: true,
    })
  }
}
