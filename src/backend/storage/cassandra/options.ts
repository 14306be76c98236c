import { assert } from '../../../base/errors.ts'
import type { SessionSettings } from '../../sessions/session.ts'

/** The consistency levels for unconditional reads and writes. The names match those in the driver and cqlsh. */
export const CONSISTENCIES = [
  'ANY',
  'ONE',
  'TWO',
  'THREE',
  'QUORUM',
  'ALL',
  'LOCAL_QUORUM',
  'EACH_QUORUM',
  'LOCAL_ONE',
] as const
export type Consistency = (typeof CONSISTENCIES)[number]

export interface TlsOptions {
  readonly caFile?: string
  readonly certFile?: string
  readonly keyFile?: string
  /** The host name to verify, for certificates that do not list the nodes' addresses. */
  readonly serverName?: string
}

export interface CassandraOptions {
  /** Each entry is `host:port`, with IPv6 addresses in brackets. */
  readonly contactPoints: readonly string[]
  readonly keyspace: string
  readonly username?: string
  readonly password?: string
  readonly consistency: Consistency
  readonly serialConsistency: 'SERIAL' | 'LOCAL_SERIAL'
  /** Set if the operator guarantees that only one data center makes conditional writes. */
  readonly serialSingleDc?: boolean
  /** Set to leave the keyspace's creation, its pending schema steps and its first settings to the servers. */
  readonly skipSchemaUpgrade?: boolean
  /** The timeout for one statement. */
  readonly timeoutMs?: number
  /** How long to wait for Cassandra at startup. */
  readonly connectTimeoutMs?: number
  /** Ends a server's wait for Cassandra, whether it is waiting for a connection or for nodes that are down. */
  readonly waitUntil?: AbortSignal | undefined
  /** The preferred data center. Defaults to the data center of the first contact point that responds. */
  readonly localDataCenter?: string
  /** The replication settings for a new keyspace. An existing keyspace keeps its own settings. */
  readonly replication?: Readonly<Record<string, string | number>>
  readonly tls?: TlsOptions
  /** The session settings. They must match the settings stored in the keyspace. */
  readonly sessionSettings: SessionSettings
  /** Whether to write `sessions_by_region_and_user`. It must match the setting stored in the keyspace. */
  readonly regionTable?: boolean
}

export const DEFAULT_TIMEOUT_MS = 5_000
export const DEFAULT_CONNECT_TIMEOUT_MS = 10_000
export const DEFAULT_REPLICATION = { class: 'SimpleStrategy', replication_factor: 1 } as const

/** Cassandra limits keyspace names to 48 characters. */
export const KEYSPACE = /^[a-zA-Z][a-zA-Z0-9_]{0,47}$/

/**
 * Returns the keyspace name in lowercase, as Cassandra stores it. Validates the name to prevent CQL
 * injection, because identifiers cannot be bound as parameters.
 */
export function keyspaceName(options: CassandraOptions): string {
  assert(
    KEYSPACE.test(options.keyspace),
    `${JSON.stringify(options.keyspace)} is not a valid keyspace name; use a letter followed by up to 47 letters, digits or underscores`,
  )
  return options.keyspace.toLowerCase()
}

/** The server cannot start with this Cassandra configuration. The message explains what to change. */
export class CassandraStartError extends Error {
  override readonly name = 'CassandraStartError'
}
