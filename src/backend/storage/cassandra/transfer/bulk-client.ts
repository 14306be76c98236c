import type cassandra from 'cassandra-driver'
import type { Runtime } from '../../../../base/runtime-port.ts'
import { StoreUnavailableError } from '../../errors.ts'
import { backoffMs, chunks, mapConcurrently } from '../connection/call.ts'
import { describeError, mayHaveTooManyTombstones } from '../connection/driver-errors.ts'
import type { Statement } from '../connection/statement.ts'
import { MAX_BATCH_ROWS } from '../connection/write-batcher.ts'
import { scanExactly } from './exact-scan.ts'

type Row = cassandra.types.Row

const OPTIONS = { prepare: true, isIdempotent: true, readTimeout: 30_000 }

const MAX_ATTEMPTS = 10
const CONCURRENCY = 32
const PAGE_SIZE = 1_000
const KEYS_PER_READ = 100
/** A row with a longer value is sent alone, because Cassandra limits the size of a batch. */
const MAX_BATCHED_LENGTH = 300

/** Reads and writes many rows. */
export class BulkClient {
  readonly keyspace: string
  readonly #client: cassandra.Client
  readonly #options: cassandra.QueryOptions
  readonly #runtime: Runtime

  constructor(
    client: cassandra.Client,
    keyspace: string,
    consistency: cassandra.types.consistencies,
    runtime: Runtime,
  ) {
    this.keyspace = keyspace
    this.#client = client
    this.#options = { ...OPTIONS, consistency }
    this.#runtime = runtime
  }

  /** Yields the pages of a whole table. `key` names the table's partition key. */
  scanPages(table: string, key: string, columns: string, fetchSize = PAGE_SIZE): AsyncGenerator<Row[]> {
    const query =
      `SELECT token(${key}) AS ring_position, ${columns} FROM ${this.keyspace}.${table} ` +
      `WHERE token(${key}) > ? AND token(${key}) <= ?`

    return scanExactly(
      (range, pageState) =>
        this.#retry(() =>
          this.#client.execute(query, range, {
            ...this.#options,
            fetchSize,
            ...(pageState && { pageState }),
          }),
        ),
      (row) => row['ring_position'],
    )
  }

  async *scan(table: string, key: string, columns: string, fetchSize?: number): AsyncGenerator<Row> {
    for await (const rows of this.scanPages(table, key, columns, fetchSize)) yield* rows
  }

  /** Returns the rows of some small partitions, by partition key. */
  async lookUp(table: string, key: string, values: readonly string[]): Promise<Map<string, Row[]>> {
    const query = `SELECT * FROM ${this.keyspace}.${table} WHERE ${key} IN ?`
    // A fetch size of 0 turns off paging, which would read the partitions one at a time.
    const results = await mapConcurrently(chunks(values, KEYS_PER_READ), CONCURRENCY, (chunk) =>
      this.#retry(() => this.#client.execute(query, [chunk], { ...this.#options, fetchSize: 0 })),
    )

    const rows = results.flatMap((result) => result.rows)
    return Map.groupBy(rows, (row) => row[key])
  }

  /** The statements must be idempotent, and can be applied in any order. */
  async write(statements: readonly Statement[]): Promise<void> {
    const { small = [], large = [] } = Object.groupBy(statements, (row) => (isLarge(row) ? 'large' : 'small'))

    await mapConcurrently([...chunks(small, MAX_BATCH_ROWS), ...chunks(large, 1)], CONCURRENCY, (batch) =>
      this.#retry(() => this.#client.batch(batch, { ...this.#options, logged: false })),
    )
  }

  /** The statement must be idempotent. Unlike `write`, this method accepts a condition, and returns whether it held. */
  async execute(query: string, params: readonly unknown[]): Promise<boolean> {
    return (await this.#retry(() => this.#client.execute(query, [...params], this.#options))).wasApplied()
  }

  async #retry<T>(send: () => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await send()
      } catch (error) {
        if (attempt === MAX_ATTEMPTS || mayHaveTooManyTombstones(error))
          throw new StoreUnavailableError(
            `a Cassandra request failed (${describeError(error)}); make sure that every node is up, check the Cassandra log, and run this command again`,
            { cause: error },
          )
      }
      await this.#runtime.sleep(backoffMs(this.#runtime.random('transfer-retry'), attempt))
    }
  }
}

function isLarge({ params }: Statement): boolean {
  return params.some((value) => typeof value === 'string' && value.length > MAX_BATCHED_LENGTH)
}
