import type { RequestEvents } from '../../platform/http/middleware/request-log.ts'
import { Moves } from '../api/handlers/moves.ts'
import { Newcomers } from '../admission/newcomers.ts'
import { PendingMoves } from '../admission/pending-moves.ts'
import type { ClusterFeature } from './cluster.ts'
import type { ServerEvents } from './events.ts'
import type { LimitedDeps } from './limited-stores.ts'
import type { MatchmakingFeature } from './matchmaking.ts'

export type RequestsFeature = ReturnType<typeof composeRequests>

/** Builds what the Express app shares with the WebSockets, which also accept moves. */
export function composeRequests(
  {
    config: { requestTimeoutMs },
    loadShedder,
    reportLimit,
    saturation,
    metrics,
    tracer,
    runtime,
    log,
  }: LimitedDeps,
  serverEvents: ServerEvents,
  { outageMonitor }: ClusterFeature,
  { appDeps: { matches, viewer }, followedTickets }: MatchmakingFeature,
) {
  const events: RequestEvents = {
    requestFinished(route, method, status, seconds) {
      metrics.requestFinished(route, method, status, seconds)
      serverEvents.emit('requestFinished', route, status, seconds)
    },
    limitReached: reportLimit,
  }
  const pendingMoves = new PendingMoves({ outageMonitor, runtime })
  const moves = new Moves({
    matches,
    viewer,
    loadShedder,
    pendingMoves,
    events,
    requestTimeoutMs,
    tracer,
    runtime,
    log,
  })
  const newcomers = new Newcomers({ saturation, pendingMoves, tickets: followedTickets })
  return { events, loadShedder, moves, newcomers }
}
