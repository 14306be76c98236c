import type { LiveFeeds } from '../live/live-feeds.ts'
import type { PlayerService } from '../players/player-service.ts'
import type { AuthFeature } from './auth.ts'
import type { ClusterFeature } from './cluster.ts'
import type { ConsoleFeature } from './console.ts'
import type { MatchmakingFeature } from './matchmaking.ts'
import type { RequestsFeature } from './requests.ts'
import type { RoleFeature } from './roles.ts'
import type { SessionsFeature } from './sessions.ts'

/** The features of a server, in the order in which they are built. Each can use only those before it. */
export interface Features {
  readonly auth: AuthFeature
  readonly cluster: ClusterFeature
  readonly sessions: SessionsFeature
  readonly role: RoleFeature
  readonly players: PlayerService
  readonly matchmaking: MatchmakingFeature
  readonly requests: RequestsFeature
  readonly feeds: LiveFeeds
  readonly webConsole: ConsoleFeature
}
