import type { EngineConfig } from '../engine/config.ts'
import type { TimingPreset } from '../membership/timing.ts'
import type { ValueType } from '../shared/value-types.ts'
import type { TcpLimits } from '../transport/limits.ts'
import type { NetworkType } from '../transport/addresses.ts'
import type { MutualTlsFiles } from '../transport/tls-mutual.ts'
import type { RenewableSecret } from '../transport/tls-psk.ts'
import type { Listener } from './listeners.ts'
import type { Metadata, NodeEvent } from './node-event.ts'

/** Options for `createNode`. Only `name` is required. */
export interface NodeOptions {
  /** 1 to 64 printable ASCII characters without spaces. Must be unique among the cluster's live nodes. */
  readonly name: string
  /** Only nodes with the same cluster name can connect to each other. */
  readonly cluster?: string
  /** Failure detection timing for one machine (`local`), one data center (`lan`) or multiple regions (`wan`). */
  readonly preset?: TimingPreset
  /** The host:port to listen on. Port 0 picks a free port. */
  readonly listen?: string
  /** The address at which other nodes reach this node, if it differs from `listen`. */
  readonly advertise?: string
  /** Set to false if other nodes cannot connect to this node, for example because it is behind NAT. */
  readonly dialable?: boolean
  readonly networkType?: NetworkType
  /** A secret shared by all nodes in the cluster. Enables authentication and encryption (TLS-PSK). */
  readonly secret?: string | RenewableSecret
  /** Certificates for mutual TLS, as an alternative to `secret`. */
  readonly tls?: MutualTlsFiles
  /**
   * The directory in which the node saves its generation number, so that the number increases on restart even if the
   * clock goes backward. Each node needs its own directory.
   */
  readonly dataDir?: string
  /** The node's initial metadata. */
  readonly metadata?: Metadata
  /** Custom value types. Every node in the mesh must use the same ID for the same type. */
  readonly types?: ReadonlyArray<ValueType<unknown>>
  /** Receives all events, including those emitted during startup. */
  readonly onEvent?: Listener<NodeEvent>
  /**
   * Receives exceptions from listeners, handlers, connections, timers and the engine. The node keeps running after an
   * exception. Defaults to `process.emitWarning`.
   */
  readonly onError?: (error: unknown) => void
  /** Overrides individual settings of the preset. */
  readonly engine?: Partial<EngineConfig>
  readonly limits?: Partial<TcpLimits>
}

export const DEFAULT_PORT = 7946

/** Defaults for nodes on one machine. Probes every 100 ms and listens on a free loopback port. */
export function localConfig(options: NodeOptions): NodeOptions {
  return { preset: 'local', listen: '127.0.0.1:0', networkType: 'LOCAL', ...options }
}

/** Defaults for nodes in one data center. Probes every second and listens on all interfaces. */
export function lanConfig(options: NodeOptions): NodeOptions {
  return { preset: 'lan', listen: `0.0.0.0:${DEFAULT_PORT}`, ...options }
}

/** Defaults for nodes in multiple regions. Probes every five seconds and listens on all interfaces. */
export function wanConfig(options: NodeOptions): NodeOptions {
  return { preset: 'wan', listen: `0.0.0.0:${DEFAULT_PORT}`, ...options }
}
