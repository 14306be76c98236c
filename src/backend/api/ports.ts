import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Deadline } from '../../base/runtime-port.ts'
import type { AcceptSocket } from '../../platform/http/sockets.ts'
import type { KnownServers } from '../regions/discovery/known-servers.ts'
import type { ServerDiscovery } from '../regions/discovery/server-discovery.ts'
import type { Placer } from '../regions/placement/placer.ts'
import type { StartDispatcher } from '../regions/dispatch/start-dispatcher.ts'
import type { SessionService } from '../sessions/session-service.ts'

/** Completes a WebSocket handshake. Production uses the `ws` package, and the simulator uses its virtual network. */
export type AcceptWebSocket = (req: IncomingMessage, res: ServerResponse, accept: AcceptSocket) => void

/** Starts a session on this server, or forwards the request to a region. */
export type StartPort = Pick<StartDispatcher, 'start'>

export type SessionsPort = Pick<
  SessionService,
  | 'exit'
  | 'keepAlive'
  | 'find'
  | 'relocate'
  | 'listRelocations'
  | 'listByUser'
  | 'listActive'
  | 'countActive'
  | 'eraseUser'
>

export type PlacementPort = Pick<Placer, 'explain'>

/** The regional servers that have registered with the main server. */
export type RegionDirectory = Pick<KnownServers, 'register' | 'list'>

/** This server's view of the mesh. */
export type ServerDirectory = Pick<ServerDiscovery, 'members' | 'drain'>

export interface Readiness {
  /** Maps each dependency to `ok` or to a description of its problem. */
  check(deadline: Deadline): Promise<Readonly<Record<string, string>>>
}
