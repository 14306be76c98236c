import type { Deadline } from '../../base/runtime-port.ts'
import type { RequestContext } from '../../base/request-context.ts'
import type { Placer } from '../regions/placement/placer.ts'
import type { MeshMember } from '../regions/mesh-port.ts'
import type { PlacedStartRequest } from '../regions/ports.ts'
import type { RegionInstance, RegionRegistration } from '../regions/region.ts'
import type { RegionNames } from '../regions/region-names.ts'
import type { StartAnswer } from '../regions/start-dispatcher.ts'
import type { SessionService } from '../sessions/session-service.ts'

/** Decides where a session starts. A forwarded start stays on this server. */
export interface StartPort {
  start(request: PlacedStartRequest, forwarded: boolean, context: RequestContext): Promise<StartAnswer>
}

/** Tells where main would place a start. */
export type PlacementPort = Pick<Placer, 'explain'>

export type SessionsPort = Pick<
  SessionService,
  'exit' | 'keepAlive' | 'find' | 'move' | 'listMoves' | 'listOfUser' | 'listActive' | 'countActive'
>

export type RegionNamesPort = Pick<RegionNames, 'assertKnown'>

/** What main knows of the regional servers. */
export interface RegionDirectory {
  /** Throws `RegistrationRejectedError`. */
  register(registration: RegionRegistration): RegionInstance
  list(): readonly RegionInstance[]
}

/** The servers in the mesh, as this one sees them. */
export interface ServerDirectory {
  members(): readonly MeshMember[]
  /** Drained regions take no new sessions, and those that they have move away. */
  drain(region: string, isDrained: boolean): Promise<void>
}

export interface Readiness {
  /** Each thing that the server needs: 'ok', or what is wrong with it. */
  check(deadline: Deadline): Promise<Readonly<Record<string, string>>>
}

/** Reads the metrics in the format of Prometheus. */
export type MetricsSource = () => Promise<{ readonly contentType: string; readonly text: string }>

/** What a server says of itself to people. */
export interface ServerIdentity {
  readonly role: 'main' | 'regional'
  readonly region: string
  readonly version: string
}
