import type { Express } from 'express'
import { createExpressApp, RESPOND_TO_OPTIONS, sendJson, setFinalHandler } from '../platform/http/express.ts'
import { metricsRouter } from '../platform/http/metrics-router.ts'
import { errorHandler } from '../platform/http/middleware/error-handler.ts'
import { checkHost, checkRequest, defaultHeaders } from '../platform/http/middleware/request-checks.ts'
import { requestContext } from '../platform/http/middleware/request-context.ts'
import { requestLog } from '../platform/http/middleware/request-log.ts'
import { consoleRouter } from './api/console.ts'
import type { AppDeps } from './api/ports.ts'
import { docsRouter } from './api/docs.ts'
import { healthRouter } from './api/health.ts'
import { liveRouter } from './api/live.ts'
import { matchesRouter } from './api/matches.ts'
import { allowedHosts, createMiddleware, gameCors, MAX_URL_LENGTH, problemDetails } from './api/middleware.ts'
import { placementRouter } from './api/placement.ts'
import { playersRouter } from './api/players.ts'
import { queuesRouter } from './api/queues.ts'
import { regionsRouter } from './api/regions.ts'
import { serversRouter } from './api/servers.ts'
import { sessionsRouter } from './api/sessions.ts'
import { startsRouter } from './api/starts.ts'
import { ticketsRouter } from './api/tickets.ts'
import { usersRouter } from './api/users.ts'

export function createApp(deps: AppDeps): Express {
  const middleware = createMiddleware(deps)
  const app = createExpressApp().enable(RESPOND_TO_OPTIONS)

  app.use(requestContext(deps), requestLog(deps), defaultHeaders())
  app.use(checkRequest(MAX_URL_LENGTH), checkHost(allowedHosts(deps.allowedHosts)))
  app.use('/game', gameCors)

  app.use(startsRouter(deps, middleware))
  app.use(sessionsRouter(deps, middleware))
  app.use(healthRouter(deps))
  app.use(playersRouter(deps, middleware))
  app.use(ticketsRouter(deps, middleware))
  app.use(matchesRouter(deps, middleware))
  app.use(usersRouter(deps, middleware))
  app.use(liveRouter(deps, middleware))
  app.use(regionsRouter(deps, middleware))
  app.use(serversRouter(deps, middleware))
  app.use(queuesRouter(deps, middleware))
  if (deps.placement) app.use(placementRouter(deps.placement, deps.runtime, middleware))
  app.use(metricsRouter(deps.metrics))
  app.use(docsRouter(deps))
  app.use(consoleRouter(deps, middleware))

  const onError = errorHandler(deps.runtime, problemDetails, sendJson)
  app.use(onError)
  // Use a final handler for 404 responses. Ordinary middleware would run before the custom routes from
  // `ServerOptions.routes`, which are added later.
  setFinalHandler(app, 'no route matches this path; /docs lists the routes', onError)
  return app
}
