import type { IncomingMessage, ServerResponse } from 'node:http'
import type { RequestContext } from '../../base/request-context.ts'
import type { Deadline } from '../../base/runtime-port.ts'
import type { AcceptSocket } from '../../platform/http/sockets.ts'
import type { MeshMember } from '../regions/discovery/mesh-port.ts'
import type { Placer } from '../regions/placement/placer.ts'
import type { PlacedStartRequest } from '../regions/ports.ts'
import type { RegionInstance, RegionRegistration } from '../regions/region.ts'
import type { DispatchResult } from '../regions/dispatch/start-dispatcher.ts'
import type { SessionService } from '../sessions/session-service.ts'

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
  | 'relocate'
  | 'listRelocations'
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
  /** A drained region accepts no new sessions, and its current sessions relocate to other regions. */
  drain(region: string, isDrained: boolean): Promise<void>
}

export interface Readiness {
  /** Maps each dependency to `ok` or to a description of its problem. */
  check(deadline: Deadline): Promise<Readonly<Record<string, string>>>
}
