import type { EngineConfig } from '../engine/config.ts'
import type { TimingPreset } from '../membership/timing.ts'
import type { ValueType } from '../shared/value-types.ts'
import type { TcpLimits } from '../transport/limits.ts'
import type { NetworkType } from '../transport/addresses.ts'
import type { MutualTlsFiles, RenewableSecret } from '../transport/tls.ts'
import type { Listener } from './listeners.ts'
import type { Metadata, NodeEvent } from './node-event.ts'

/** Everything but the name has a default. */
export interface NodeOptions {
  /** 1 to 64 visible ASCII characters; no two live nodes of a cluster have the same. */
  readonly name: string
  /** Only nodes of one cluster talk to each other. */
  readonly cluster?: string
  /** How fast failures are detected: for one machine (`local`), one data centre (`lan`) or the world (`wan`). */
  readonly preset?: TimingPreset
  /** Where to accept connections; port 0 for any free one. */
  readonly listen?: string
  /** The address that others use, if it differs from `listen`. */
  readonly advertise?: string
  /** false: others cannot dial this node, because it is behind NAT. */
  readonly dialable?: boolean
  readonly networkType?: NetworkType
  /** One secret that all nodes of the cluster know; connections are then encrypted (TLS-PSK). */
  readonly secret?: string | RenewableSecret
  /** Certificates instead of a secret (mutual TLS). */
  readonly tls?: MutualTlsFiles
  /** Keeps the generation of this node, so that a wrong clock does no harm. Each node needs a folder of its own. */
  readonly dataFolder?: string
  /** The node's first description of itself. */
  readonly metadata?: Metadata
  /** Value types of the application; every node of the mesh has to give their ids the same meaning. */
  readonly types?: ReadonlyArray<ValueType<unknown>>
  /** Gets all events from the start. */
  readonly onEvent?: Listener<NodeEvent>
  /**
   * Receives every exception of a listener, a handler, a connection, a timer or the engine. The node continues. By default the
   * process gets a warning.
   */
  readonly onError?: (error: unknown) => void
  /** Overrides of the preset. */
  readonly engine?: Partial<EngineConfig>
  readonly limits?: Partial<TcpLimits>
}

/** The default port of nodes. */
export const DEFAULT_PORT = 7946

/** Nodes on one machine: a probe every 100 ms, any free port of the loopback interface. */
export function localConfig(options: NodeOptions): NodeOptions {
  return { preset: 'local', listen: '127.0.0.1:0', networkType: 'LOCAL', ...options }
}

/** Nodes of one data centre: a probe per second, on all interfaces. */
export function lanConfig(options: NodeOptions): NodeOptions {
  return { preset: 'lan', listen: `0.0.0.0:${DEFAULT_PORT}`, ...options }
}

/** Nodes across the world: a probe every five seconds, on all interfaces. */
export function wanConfig(options: NodeOptions): NodeOptions {
  return { preset: 'wan', listen: `0.0.0.0:${DEFAULT_PORT}`, ...options }
}
