import cassandra from 'cassandra-driver'
import { type Deadline, type Runtime, within } from '../../../../base/runtime-port.ts'
import { describeError } from '../connection/driver-errors.ts'

const { errors } = cassandra

/** Long enough to open a TLS connection to another continent, but short enough not to stall startup. */
const READ_TIMEOUT_MS = 3_000
const RETRY_MS = 100

const SETTING_NAMES = [
  'commitlog_sync',
  'inter_dc_tcp_nodelay',
  'paxos_state_purging',
  'paxos_variant',
] as const
export type SettingName = (typeof SETTING_NAMES)[number]

const QUERY = `SELECT name, value FROM system_views.settings WHERE name IN ('${SETTING_NAMES.join("', '")}')`

export interface CassandraNode {
  readonly address: string
  readonly dataCenter: string
  /** Values from the node's `cassandra.yaml`. Absent if the node did not respond, or rejected the query. */
  readonly settings?: Readonly<Partial<Record<SettingName, string>>>
  /** The error message if the node rejected the query. The usual cause is a missing permission. */
  readonly rejection?: string
}

/** Reads the settings of every node. Each read times out after `READ_TIMEOUT_MS`. The promise never rejects. */
export async function readNodes(
  client: cassandra.Client,
  runtime: Runtime,
  signal?: AbortSignal,
): Promise<CassandraNode[]> {
  const deadline = runtime.deadline(READ_TIMEOUT_MS)
  const cancel = () => deadline.cancel('the store is closing')
  signal?.addEventListener('abort', cancel)
  try {
    const hosts = client.hosts.values().toSorted((a, b) => (a.address < b.address ? -1 : 1))
    return await Promise.all(hosts.map((host) => readNode(client, host, runtime, deadline)))
  } finally {
    signal?.removeEventListener('abort', cancel)
    deadline.dispose()
  }
}

/** Queries a specific host, because a virtual table describes only the node that serves the query. */
async function readNode(
  client: cassandra.Client,
  host: cassandra.Host,
  runtime: Runtime,
  deadline: Deadline,
): Promise<CassandraNode> {
  const node = { address: host.address, dataCenter: host.datacenter }
  while (host.isUp() && !deadline.expired) {
    try {
      const { rows } = await within(deadline, 'reading the settings', client.execute(QUERY, [], { host }))
      return { ...node, settings: Object.fromEntries(rows.map((row) => [row['name'], row['value']])) }
    } catch (error) {
      if (error instanceof errors.ResponseError) return { ...node, rejection: describeError(error) }
      // The driver connects to remote data centers in the background, so wait and retry if the connection is not open.
      await runtime.sleep(RETRY_MS, deadline.signal)
    }
  }
  return node
}
