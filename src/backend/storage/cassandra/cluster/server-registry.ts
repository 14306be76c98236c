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
/**
 * Keeps the newest timestamp readable after the leases have expired.
 * An export skips it, like every registry row with a TTL.
 */
const LAST_WRITE = { name: 'last write', entry: '' }
const LAST_WRITE_TTL_SECONDS = 365 * 86_400
const READ_CLOCK = "SELECT currentTimestamp() AS time FROM system.local WHERE key = 'local'"

/** The server registry in Cassandra. Leases expire by TTL. */
export class CassandraServerRegistry implements ServerRegistry {
  readonly #client: cassandra.Client
  readonly #table: string
  readonly #levels: ConsistencyLevels
  /**
   * Each renewal exceeds the newest timestamp in the registry, so a lease written with a wrong clock cannot hide it.
   */
  #newestMicros = 0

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
    inserts.push(last ? insert(last, NO_TTL) : insert(LAST_WRITE, LAST_WRITE_TTL_SECONDS))
    this.#newestMicros = Math.max(this.#newestMicros + 1, Math.floor(server.renewedAt) * 1_000)

    // Both rows are in one partition, so the batch is a single write.
    await this.#client.batch(inserts, {
      logged: false,
      timestamp: this.#newestMicros,
      prepare: true,
      consistency: this.#levels.global,
      isIdempotent: true,
    })
  }

  async read(): Promise<RegistryContent> {
    const query = `SELECT name, entry, WRITETIME(entry) AS stamp FROM ${this.#table} WHERE registry = ?`
    const { rows } = await this.#client.execute(query, [PARTITION], {
      prepare: true,
      consistency: this.#levels.read('quorum'),
      isIdempotent: true,
    })
    this.#newestMicros = Math.max(this.#newestMicros, ...rows.map((row) => Number(row['stamp'])))
    return parseRegistryRows(
      rows.map((row) => ({ name: stringColumn(row, 'name') ?? '', entry: stringColumn(row, 'entry') ?? '' })),
    )
  }

  /** Every server reads the same nodes, so that all of them compare their clocks with the same time. */
  readClocks(limit: number) {
    const hosts = this.#client.hosts.values().filter((host) => host.isUp())
    return hosts
      .sort((a, b) => (String(a.hostId) < String(b.hostId) ? -1 : 1))
      .slice(0, limit)
      .map((host) => ({
        node: host.address,
        nowMs: this.#client
          .execute(READ_CLOCK, [], { host })
          .then((result) => Number(result.first()['time'])),
      }))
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
