import type cassandra from 'cassandra-driver'
import {
  type RegistryContent,
  type RegistryRow,
  contentOf,
  rowOfServer,
  type ServerRegistry,
  type SignedServer,
} from '../../regions/server-registry.ts'
import { text } from './cql.ts'
import type { Levels } from './levels.ts'

/** All rows are in one partition, so that one statement reads them. */
const BOOK = 'servers'

/** The book as a table. Rows of servers end by their TTL, so no clocks are compared. */
export class CassandraServerRegistry implements ServerRegistry {
  readonly #client: cassandra.Client
  readonly #table: string
  readonly #levels: Levels

  constructor(client: cassandra.Client, keyspace: string, levels: Levels) {
    this.#client = client
    this.#table = `${keyspace}.servers`
    this.#levels = levels
  }

  async sign(server: SignedServer, forMs: number): Promise<void> {
    const { name, entry } = rowOfServer(server)
    const query = `INSERT INTO ${this.#table} (book, name, entry) VALUES (?, ?, ?) USING TTL ?`
    await this.#client.execute(query, [BOOK, name, entry, Math.ceil(forMs / 1000)], {
      prepare: true,
      consistency: this.#levels.writeForAll,
      isIdempotent: true,
    })
  }

  async read(): Promise<RegistryContent> {
    const query = `SELECT name, entry FROM ${this.#table} WHERE book = ?`
    const { rows } = await this.#client.execute(query, [BOOK], {
      prepare: true,
      consistency: this.#levels.read('quorum'),
      isIdempotent: true,
    })
    return contentOf(rows.map((row) => ({ name: text(row, 'name') ?? '', entry: text(row, 'entry') ?? '' })))
  }

  /** Conditional, because then the order of the writes counts and not the clocks of their writers. */
  async put({ name, entry }: RegistryRow): Promise<void> {
    const query = `UPDATE ${this.#table} SET entry = ? WHERE book = ? AND name = ? IF entry != ?`
    await this.#client.execute(query, [entry, BOOK, name, entry], {
      prepare: true,
      consistency: this.#levels.writeForAll,
      serialConsistency: this.#levels.serial,
      isIdempotent: true,
    })
  }
}
