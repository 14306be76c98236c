import type { ClusterAddresses } from './java/ports.ts'

/** A real Cassandra that tests may use: any keyspace of their own, never one with a fixed name. */
export interface CassandraCluster {
  /** `host:port`, as in `CASSANDRA_HOSTS`. */
  readonly hosts: readonly string[]
  /** The nodes that tests can kill and restart. Empty for an external cluster. */
  readonly nodes: readonly ClusterNode[]
  /** Runs a shell script on the first node, as its administrator would. Only if `nodetool` was requested. */
  readonly shell?: (script: string) => Promise<string>
  /** How it came to be, for the log. */
  readonly description: string
  /** Stops what this run started and deletes its data; does nothing to a cluster that was there before. */
  stop(): Promise<void>
}

export interface ClusterNode {
  /** `host:port`. */
  readonly host: string
  /** At once, as a loss of power would; what was acknowledged stays on disk. */
  kill(): Promise<void>
  /** Restarts a killed node with its data. `settings` override `cassandra.yaml` until the next restart. */
  start(settings?: Readonly<Record<string, string>>): Promise<void>
  /** Stands still from now on, connections and all, until it is resumed. */
  pause(): void
  resume(): void
}

export interface ClusterRequest {
  /** One node (the default), or several on neighbouring loopback addresses. */
  readonly nodes?: number
  /** Where the nodes listen. By default, they use free ports. */
  readonly addresses?: ClusterAddresses
  /** Where each node stands; by default all in data centre `main`, one rack each. */
  readonly locateNode?: (node: number) => NodeLocation
  /** Where drivers are to find each node, if that is not its own address. */
  readonly addressForDrivers?: (node: number) => string
  /** Settings of `cassandra.yaml` besides those that every test cluster has. */
  readonly settings?: Readonly<Record<string, string>>
  /** Where a data folder may be made; by default where the system keeps temporary files. */
  readonly folder?: string
  /**
   * True if one test file starts the cluster for itself. Its nodes then stay in Jest's process group. By default, a cluster is
   * shared by all files.
   */
  readonly dedicated?: boolean
  /** By default true of those that serve all files. Schemas are then made with a third of the work. */
  readonly neverKilled?: boolean
  /** `shell` must know `nodetool`. For one node only. */
  readonly nodetool?: boolean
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
