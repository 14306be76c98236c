import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Logger } from '../../base/logger-port.ts'
import type { RequestContext } from '../../base/request-context.ts'
import type { Deadline, Runtime } from '../../base/runtime-port.ts'
import type { MetricsSource } from '../../platform/http/metrics-router.ts'
import type { Authenticator } from '../../platform/http/middleware/auth.ts'
import type { LoadShedder } from '../../platform/http/middleware/load-shedding.ts'
import type { RequestTracer } from '../../platform/http/middleware/request-context.ts'
import type { RequestEvents } from '../../platform/http/middleware/request-log.ts'
import type { AcceptSocket } from '../../platform/http/sockets.ts'
import type { PlayerRateLimiter } from '../auth/player-rate-limiter.ts'
import type { ScoreWriters } from '../auth/score-access.ts'
import type { ConsoleFeeds, Demo } from '../console/console-feeds.ts'
import type { LiveFeeds } from '../live/live-feeds.ts'
import type { MatchService } from '../matches/match-service.ts'
import type { QueueOverview } from '../matches/queue-report.ts'
import type { Queues } from '../matches/queue.ts'
import type { TicketService } from '../matches/ticket-service.ts'
import type { PlayerService } from '../players/player-service.ts'
import type { MeshMember } from '../regions/mesh-port.ts'
import type { Placer } from '../regions/placement/placer.ts'
import type { PlacedStartRequest } from '../regions/ports.ts'
import type { RegionNames } from '../regions/region-names.ts'
import type { RegionInstance, RegionRegistration } from '../regions/region.ts'
import type { DispatchResult } from '../regions/start-dispatcher.ts'
import type { SessionService } from '../sessions/session-service.ts'
import type { GameRegionsView } from './schemas/player.ts'

/** Everything that the Express app needs. `context.ts` provides it. */
export interface AppDeps {
  readonly runtime: Runtime
  readonly log: Logger
  readonly version: string
  readonly requestTimeoutMs: number
  readonly allowedHosts: readonly string[]

  readonly access: Authenticator
  readonly rateLimiter: PlayerRateLimiter
  readonly loadShedder: LoadShedder
  readonly acceptWebSocket: AcceptWebSocket
  readonly events?: RequestEvents | undefined
  readonly tracer?: RequestTracer | undefined
  readonly metrics: MetricsSource
  readonly readiness: Readiness

  readonly starts: StartPort
  readonly sessions: SessionsPort
  readonly players: Pick<PlayerService, keyof PlayerService>
  readonly scoreWriters: ScoreWriters
  /** Empty if matchmaking is off. */
  readonly queues: Queues
  readonly queueOverview: () => Promise<QueueOverview>
  readonly tickets: Pick<TicketService, 'create' | 'get' | 'read' | 'cancel' | 'erase'>
  readonly matches: Pick<MatchService, keyof MatchService>
  readonly feeds: Pick<LiveFeeds, 'admit'>
  readonly consoleFeeds: Pick<ConsoleFeeds, 'admit'>
  readonly regionNames: Pick<RegionNames, 'assertKnown' | 'list' | 'remove'>
  /** All regional servers that are known to this server. */
  readonly gameRegions: Pick<RegionDirectory, 'list'>
  /** The response fields of `GET /game/regions` that describe this server. */
  readonly routingHints?: Omit<GameRegionsView, 'regions'>
  readonly servers: ServerDirectory
  /** Set only on the main server. */
  readonly regions?: RegionDirectory | undefined
  /** Set only on the main server. */
  readonly placement?: PlacementPort | undefined
  /** Set only if the server runs under `gamemesh up`. */
  readonly demo?: Demo | undefined
}

/** Completes a WebSocket handshake. Production uses the `ws` package, and the simulator uses its virtual network. */
export type AcceptWebSocket = (req: IncomingMessage, res: ServerResponse, accept: AcceptSocket) => void

export interface StartPort {
  /**
   * Starts a session on this server or forwards the request to a region. A request that another server has already
   * forwarded is never forwarded again.
   */
  start(request: PlacedStartRequest, isForwarded: boolean, context: RequestContext): Promise<DispatchResult>
}

export type SessionsPort = Pick<
  SessionService,
  | 'exit'
  | 'keepAlive'
  | 'find'
  | 'move'
  | 'listMoves'
  | 'listByUser'
  | 'listActive'
  | 'countActive'
  | 'eraseUser'
>

export type PlacementPort = Pick<Placer, 'explain'>

/** The regional servers that have registered with the main server. */
export interface RegionDirectory {
  /** Adds or updates a server. Throws `RegistrationRejectedError` if the registration is not accepted. */
  register(registration: RegionRegistration): RegionInstance
  list(): readonly RegionInstance[]
}

/** This server's view of the mesh. */
export interface ServerDirectory {
  members(): readonly MeshMember[]
  /** A drained region accepts no new sessions, and its current sessions move to other regions. */
  drain(region: string, isDrained: boolean): Promise<void>
}

export interface Readiness {
  /** Maps each dependency to `ok` or to a description of its problem. */
  check(deadline: Deadline): Promise<Readonly<Record<string, string>>>
}
