import type cassandra from 'cassandra-driver'
import { silentLogger } from '../../../base/logger-port.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import { connect } from './connect.ts'
import { describeError } from './driver-errors.ts'
import { consistencyLevels } from './levels.ts'
import type { CassandraOptions } from './options.ts'
import { Schema } from './schema.ts'

/** A node's `commitlog_sync` setting, or the error that prevented reading it. */
export type CommitLogMode = { readonly node: string } & (
  | { readonly sync: string }
  | { readonly error: string }
)

/** The settings that determine whether an acknowledged write survives a power failure. */
export interface Durability {
  /** The total number of replicas across all data centers. */
  readonly replicas: number
  readonly nodes: readonly CommitLogMode[]
}

export async function readDurability(options: CassandraOptions, runtime: Runtime): Promise<Durability> {
  const connection = await connect(options, runtime, silentLogger)
  const { client } = connection
  try {
    const schema = new Schema(client, options, consistencyLevels(options), runtime, silentLogger)
    const { class: _strategy, ...factors } = (await schema.replication()) ?? {}
    return {
      replicas: Object.values(factors).reduce((sum, factor) => sum + Number.parseInt(factor, 10), 0),
      nodes: await Promise.all(client.hosts.values().map((host) => readCommitLogMode(client, host))),
    }
  } finally {
    await connection.close()
  }
}

/** Queries a specific host, because a virtual table describes only the node that serves the query. */
async function readCommitLogMode(client: cassandra.Client, host: cassandra.Host): Promise<CommitLogMode> {
  const query = "SELECT value FROM system_views.settings WHERE name = 'commitlog_sync'"
  try {
    const { rows } = await client.execute(query, [], { host })
    return { node: host.address, sync: String(rows[0]?.['value']) }
  } catch (error) {
    return { node: host.address, error: describeError(error) }
  }
}
