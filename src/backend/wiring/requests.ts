import { LoadShedder } from '../../platform/http/middleware/load-shedding.ts'
import type { RequestEvents } from '../../platform/http/middleware/request-log.ts'
import { Moves } from '../api/handlers/moves.ts'
import type { ComposeDeps } from './deps.ts'
import type { ServerEvents } from './events.ts'
import type { MatchmakingFeature } from './matchmaking.ts'

export type RequestsFeature = ReturnType<typeof composeRequests>

/** Builds what the Express app shares with the WebSockets, which also accept moves. */
export function composeRequests(
  { config: { requestTimeoutMs }, metrics, tracer, runtime, log }: ComposeDeps,
  serverEvents: ServerEvents,
  { appDeps: { matches, viewer } }: MatchmakingFeature,
) {
  const events: RequestEvents = {
    requestFinished(route, method, status, seconds) {
      metrics.requestFinished(route, method, status, seconds)
      serverEvents.emit('requestFinished', route, status, seconds)
    },
  }
  const loadShedder = new LoadShedder({ runtime, log, requestTimeoutMs })
  const moves = new Moves({ matches, viewer, loadShedder, events, requestTimeoutMs, tracer, runtime, log })
  return { events, loadShedder, moves }
}
