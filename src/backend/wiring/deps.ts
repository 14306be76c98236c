import type { ReportDiscard } from '../../base/discards.ts'
import type { Logger } from '../../base/logger-port.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import type { RequestTracer } from '../../platform/http/middleware/request-context.ts'
import type { EventLoopTimes } from '../admission/server-load.ts'
import type { AcceptWebSocket } from '../api/ports.ts'
import type { AccessDeps } from '../auth/access.ts'
import type { Credentials } from '../auth/cluster-credentials.ts'
import type { GuestTokens } from '../auth/guest-tokens.ts'
import type { PlayerTokens } from '../auth/player-tokens.ts'
import type { ServerConfig } from '../config/server-config.ts'
import type { Demo } from '../console/console-feeds.ts'
import type { StoreInfo } from '../console/store-monitor.ts'
import type { PlayerStore } from '../players/player-store.ts'
import type { OpenMesh } from '../regions/discovery/mesh-port.ts'
import type { RegionClient } from '../regions/ports.ts'
import type { ServerRegistry } from '../regions/discovery/server-registry.ts'
import type { DeletionMarkers, SessionStore } from '../sessions/ports.ts'
import type { SessionListener } from '../sessions/session-events.ts'
import type { StartGuard } from '../sessions/session-service.ts'
import type { Metrics } from '../telemetry/metrics.ts'
import type { MatchmakingPorts } from './matchmaking.ts'

/** The dependencies that differ between production and the simulation. */
export interface ComposeDeps extends EventLoopTimes {
  readonly config: ServerConfig
  readonly version: string
  readonly runtime: Runtime
  readonly log: Logger
  readonly store: SessionStore
  /** Changes when the store is restored from a backup. */
  readonly generation: number
  /** Undefined in the simulation, whose servers collect no statistics for the console. */
  readonly storeInfo?: StoreInfo
  /** The store for the session audit, whose calls are left out of the metrics. Undefined in the simulation. */
  readonly auditStore?: Pick<SessionStore, 'find'> & DeletionMarkers
  readonly players: PlayerStore
  readonly matchmaking: MatchmakingPorts
  readonly client: RegionClient
  /** Servers that share a store find each other through the registry, and then join one mesh. */
  readonly registry: ServerRegistry
  readonly openMesh: OpenMesh
  /** Resolves with the URL at which the main server reaches this server. Rejects if it cannot be detected yet. */
  readonly detectPublicUrl: (mainServerUrl: string) => Promise<string>
  readonly acceptWebSocket: AcceptWebSocket
  readonly credentials: Credentials
  readonly tokens?: AccessDeps['tokens']
  /** Verifies player tokens. Undefined if authentication is off. */
  readonly playerTokens?: PlayerTokens
  /** Undefined if guest login is off. */
  readonly guestTokens?: GuestTokens
  /** Returns true if the cluster requires authentication but this server has no PLAYER_KEY. */
  readonly isLocked?: () => boolean
  readonly metrics: Metrics
  readonly reportDiscard: ReportDiscard
  readonly tracer?: RequestTracer | undefined
  /** Set only if the server runs under `gamemesh up`. */
  readonly demo?: Demo | undefined
  readonly guardStart?: StartGuard | undefined
  readonly emitSessionEvent?: SessionListener
  /** Returns true once shutdown has begun. */
  readonly isStopping: () => boolean
}
