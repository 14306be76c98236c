import type { ClusterAddresses } from './java/ports.ts'

/** A real Cassandra cluster for tests. It may be shared, so every test must use a uniquely named keyspace. */
export interface CassandraCluster {
  /** `host:port`, as in `CASSANDRA_HOSTS`. */
  readonly hosts: readonly string[]
  /** The nodes that tests can kill and restart. Empty for an external cluster. */
  readonly nodes: readonly ClusterNode[]
  /** Runs a shell script as the administrator of a node, by default the first. Only if `nodetool` was requested. */
  readonly shell?: (script: string, node?: number) => Promise<string>
  /** Describes how the cluster was provided, for the log. */
  readonly description: string
  /** Stops the cluster and deletes its data if this run started it. Does nothing to an external cluster. */
  stop(): Promise<void>
}

export interface ClusterNode {
  /** `host:port`. */
  readonly host: string
  /** Undefined for a node in Docker. */
  readonly pid?: number | undefined
  /** Kills the node immediately, like a power failure. Acknowledged writes stay on disk. */
  kill(): Promise<void>
  /** Restarts a killed node with its data. `settings` override `cassandra.yaml` until the next restart. */
  start(settings?: Readonly<Record<string, string>>): Promise<void>
  /** Freezes the node, with its connections open, until it is resumed. */
  pause(): void
  resume(): void
}

export interface ClusterRequest {
  /** The number of nodes (default 1). Multiple nodes use consecutive loopback addresses. */
  readonly nodes?: number
  /** How many of the last nodes stay down until the test starts them. `hosts` omits them. */
  readonly spareNodes?: number
  /** Where the nodes listen. By default, they use free ports. */
  readonly addresses?: ClusterAddresses
  /** The data center and rack of each node. By default, each node has a separate rack in the data center `main`. */
  readonly locateNode?: (node: number) => NodeLocation
  /** The address that each node advertises to drivers, if it differs from its listen address. */
  readonly addressForDrivers?: (node: number) => string
  /** Additional `cassandra.yaml` settings for this cluster. */
  readonly settings?: Readonly<Record<string, string>>
  /** The parent of the data folder. Defaults to the system's temporary folder. */
  readonly folder?: string
  /**
   * True if one test file starts the cluster for itself. Its nodes then stay in Jest's process group.
   * By default, a cluster is shared by all files.
   */
  readonly dedicated?: boolean
  /**
   * Makes schema changes three times cheaper, but unsafe if a node is killed. Defaults to true for a shared cluster.
   */
  readonly neverKilled?: boolean
  /** Makes `nodetool` and `sstableloader` available in `shell`. */
  readonly nodetool?: boolean
  /** Additional environment variables for the nodes. Not supported in Docker. */
  readonly env?: Readonly<Record<string, string>>
  readonly signal?: AbortSignal
}

export interface NodeLocation {
  readonly dataCenter: string
  readonly rack: string
}

/** Why a provider (Docker, Java or an external cluster) cannot supply Cassandra on this machine. */
export interface ProviderFailure {
  readonly provider: string
  readonly reason: string
}

/** Thrown by a provider that is unavailable on this machine. The next provider is then tried. */
export class ProviderUnavailableError extends Error {}

export function failureReason(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error)
  return message.trim() || 'no reason given'
}
