import type { MeshView } from '../regions/discovery/mesh-port.ts'

/**
 * A message from the server to the browser console in `web/console`. Messages contain raw data. The browser formats the
 * data in the user's language.
 */
export type ConsoleMessage =
  | { readonly type: 'cluster'; readonly cluster: Cluster }
  /** The first message contains the whole event log. Later messages contain only new events. */
  | { readonly type: 'events'; readonly events: readonly ConsoleEvent[] }
  | { readonly type: 'demo'; readonly demo: DemoState }
  | { readonly type: 'views'; readonly views: readonly MeshView[] }
  | { readonly type: 'history'; readonly history: History }
  | { readonly type: 'store'; readonly servers: readonly ServerStoreHealth[] }

export interface MatchStats {
  /** The number of running live matches with a connected player. Counted only while a console is open. */
  readonly matchesInPlay?: number | undefined
  /** The details can quote hidden state, so only `/api/rules-failures` has them. */
  readonly hasRulesFailures?: boolean | undefined
}

export interface Cluster extends MatchStats {
  readonly server: {
    readonly region: string
    readonly role: 'main' | 'regional'
    readonly version: string
    /** The names of this server's matchmaking queues. */
    readonly queues: readonly string[]
    /** How players authenticate. Omitted if authentication is off. */
    readonly login?: 'guests' | 'tokens' | undefined
  }
  readonly regions: readonly ConsoleRegion[]
  readonly servers: readonly ConsoleServer[]
  readonly unhealthyServers?: readonly UnhealthyServer[]
  readonly blockedLinks?: readonly { readonly from: string; readonly to: readonly string[] }[] | undefined
  readonly audit: ClusterAudit
  /** The number of players with an open WebSocket. Omitted until a server has reported it. */
  readonly connectedPlayers?: number | undefined
}

/** The maximum number of sessions in a server's sample, and in the audit that combines the samples. */
export const AUDIT_SAMPLE_SIZE = 200

/** The result of this server's `SessionAudit`, which covers the whole cluster. */
export interface ClusterAudit {
  /** The number of sampled sessions whose last check was conclusive. */
  readonly checked: number
  /** The IDs of the sessions that are missing from the store. */
  readonly lost: readonly string[]
  /** The number of servers that are currently sending their samples. */
  readonly servers: number
}

/** What a region's servers last reported, and what has changed since. After a failure, this describes the failover. */
export interface RegionPlayers {
  /** The number of players who were connected at the last report. */
  readonly players: number
  /** The sessions that have left the region since that report. */
  readonly relocations: readonly { readonly to: string; readonly sessions: number }[]
}

export interface ConsoleRegion extends Partial<RegionPlayers> {
  readonly region: string
  readonly status: 'available' | 'draining' | 'unavailable'
  /** Set for a main server's region. That region is listed only while it is unavailable or has sessions. */
  readonly isMain?: true
  /** Set if the region is known only from registrations, and has never had a server in the mesh. */
  readonly isThirdParty?: true
  /** The number of servers that are responding. */
  readonly instances: number
  /** The number of active sessions. Omitted until a server has counted them. */
  readonly sessions?: number
  /** Omitted if the region has no capacity limit. */
  readonly capacity?: number
  readonly latitude?: number
  readonly longitude?: number
}

export interface UnhealthyServer {
  readonly name: string
  readonly region: string
  readonly problem: string
}

export interface ConsoleServer {
  readonly name: string
  readonly role?: 'main' | 'regional'
  readonly region?: string
  readonly version?: string
  readonly status: 'alive' | 'suspect' | 'dead' | 'left'
  readonly isSelf: boolean
  /** The URL of this server's console. */
  readonly url?: string
}

/**
 * Each region's traffic over time. Every series has one value per time step. A null value means that there is no data.
 */
export interface History {
  readonly fromMs: number
  readonly toMs: number
  readonly stepMs: number
  readonly regions: readonly ({ readonly region: string } & Readonly<
    Record<Metric, readonly (number | null)[]>
  >)[]
}

export type Metric = 'starts' | 'errors' | 'p95Ms' | 'activeSessions'

export interface StoreHealth {
  readonly kind: string
  /** The duration of the last health check, or null if the check failed. */
  readonly latencyMs: number | null
  /** True if the server has recently had to delay or shed store calls. */
  readonly isOverloaded: boolean
  readonly nodes?: { readonly up: number; readonly total: number } | undefined
}

export interface ServerStoreHealth extends StoreHealth {
  readonly name: string
  readonly region: string
}

export type ConsoleEvent = { readonly atMs: number } & (
  | {
      readonly kind: 'unavailable' | 'recovered' | 'draining' | 'drainCanceled' | 'joined' | 'removed'
      readonly region: string
    }
  | { readonly kind: 'relocated'; readonly from: string; readonly to: string; readonly sessions: number }
  | { readonly kind: 'sessionLost'; readonly sessionId: string }
  | { readonly kind: 'killed'; readonly region: string; readonly players: number }
  | DemoPlayersEvent
)

/** The supervisor knows only the demo's players, so the server counts the players of a killed region. */
export type DemoEvent = { readonly kind: 'killed'; readonly region: string } | DemoPlayersEvent

type DemoPlayersEvent =
  | { readonly kind: 'playersJoined'; readonly players: Readonly<Record<string, number>> }
  | { readonly kind: 'playersLeft'; readonly players: number }
  | {
      readonly kind: 'playersReconnected'
      readonly region: string
      readonly players: number
      readonly longestPauseMs: number
    }

/** The state of the `npm start` demo. The demo's players are real clients that run in a separate process. */
export interface DemoState {
  /** The regions that the demo has killed. The console uses this list only to offer a restart. */
  readonly down: readonly string[]
  readonly players: readonly DemoPlayer[]
  /** The number of scores saved since the players joined. */
  readonly scores: number
  /** The number of scores that were not acknowledged within ten seconds. */
  readonly unacknowledged: number
  readonly longestPauseMs: number
  /** The median and maximum response time for each second, oldest first. */
  readonly responseTimes: readonly ResponseTimes[]
  /** The details of the most recently killed region that had players. */
  readonly kill?: Kill
}

export interface DemoPlayer {
  readonly id: string
  readonly userId: string
  readonly sessionId: string
  /** The region where the session started. */
  readonly startRegion: string
  readonly region: string
  readonly isLive: boolean
}

export type ResponseTimes = readonly [atMs: number, medianMs: number, longestMs: number]

export interface Kill {
  readonly region: string
  readonly atMs: number
  /** The IDs of the demo players who were in the region when it was killed. */
  readonly players: readonly string[]
}

export type DemoCommand =
  | { readonly do: 'play'; readonly players: number }
  | { readonly do: 'kill' | 'start'; readonly region: string }
