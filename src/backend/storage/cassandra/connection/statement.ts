import cassandra from 'cassandra-driver'
import { toUnavailableError } from './driver-errors.ts'
import type { ConsistencyLevels } from './levels.ts'

/** A CQL query and its bound parameters. */
export interface Statement {
  readonly query: string
  readonly params: unknown[]
}

const NO_RETRIES = new cassandra.policies.retry.FallthroughRetryPolicy()

/** Runs a prepared statement, which is idempotent by default. Rejects with `StoreUnavailableError`. */
export async function execute(
  client: cassandra.Client,
  { query, params }: Statement,
  options: cassandra.QueryOptions,
): Promise<cassandra.types.ResultSet> {
  try {
    return await client.execute(query, params, { prepare: true, isIdempotent: true, ...options })
  } catch (error) {
    throw toUnavailableError(error)
  }
}

export function conditionalWriteOptions(levels: ConsistencyLevels): cassandra.QueryOptions {
  return {
    prepare: true,
    consistency: levels.commit(),
    serialConsistency: levels.serial,
    // Disable driver retries. If the first attempt was applied, the retry's condition would fail, and the write
    // would wrongly appear rejected.
    isIdempotent: false,
    retry: NO_RETRIES,
  }
}

/** Returns the `read` function for `scanPage`. The query's parameters are the bounds of a token range. */
export function rangeReader(client: cassandra.Client, query: string, options: cassandra.QueryOptions) {
  return (range: readonly bigint[], pageState: string | undefined) =>
    execute(client, { query, params: [...range] }, { ...options, ...(pageState && { pageState }) })
}
