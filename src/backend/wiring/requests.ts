import type { RequestEvents } from '../../platform/http/middleware/request-log.ts'
import { Moves } from '../api/handlers/moves.ts'
import { Newcomers } from '../admission/newcomers.ts'
import { MovesInFlight } from '../admission/moves-in-flight.ts'
import type { ClusterFeature } from './cluster.ts'
import type { ServerEvents } from './events.ts'
import type { LimitedDeps } from './limited-stores.ts'
import type { MatchmakingFeature } from './matchmaking.ts'

export type RequestsFeature = ReturnType<typeof composeRequests>

/** Builds what the Express app shares with the WebSockets, which also accept moves. */
export function composeRequests(
  deps: LimitedDeps,
  serverEvents: ServerEvents,
  { outageMonitor }: ClusterFeature,
  { appDeps: { matches, viewer }, followedTickets }: MatchmakingFeature,
) {
  const { config, loadShedder, load, reportLimit, metrics, tracer, runtime, log } = deps
  const events: RequestEvents = {
    requestFinished(route, method, status, seconds) {
      metrics.requestFinished(route, method, status, seconds)
      serverEvents.emit('requestFinished', route, status, seconds)
    },
    limitReached: reportLimit,
  }
  const movesInFlight = new MovesInFlight({ outageMonitor, runtime })
  const moves = new Moves({
    matches,
    viewer,
    loadShedder,
    movesInFlight,
    events,
    requestTimeoutMs: config.requestTimeoutMs,
    tracer,
    runtime,
    log,
  })
  const newcomers = new Newcomers({ load, movesInFlight, tickets: followedTickets })
  return { events, loadShedder, moves, movesInFlight, newcomers }
}
