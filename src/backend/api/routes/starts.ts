import type { RequestHandler, Response, Router } from 'express'
import { isObject } from '../../../base/exact-json.ts'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import type { RateLimiter } from '../../admission/rate-limiter.ts'
import { guestQuota } from '../middleware/guest-quota.ts'
import type { StartPort } from '../ports.ts'
import type { Middleware } from '../middleware/middleware.ts'
import { startView } from '../../schemas/session.ts'
import { detectForwarding, parseStart, type ForwardingDeps } from '../validation/start-request.ts'
import type { Runtime } from '../../../base/runtime-port.ts'
import type { DispatchResult } from '../../regions/dispatch/start-dispatcher.ts'

export interface StartsRouterDeps extends ForwardingDeps {
  readonly starts: StartPort
  readonly rateLimiter: RateLimiter
  readonly runtime: Runtime
}

/** The route that starts a session. The main server forwards each request to the same route in a region. */
export function startsRouter(
  deps: StartsRouterDeps,
  { allow, json, shedLoad, newcomers }: Middleware,
): Router {
  const start: RequestHandler = async (req, res) => {
    const { locals } = res
    // A forwarded start passes, because its caller is the main server, which has already counted it.
    const quota = guestQuota(deps.rateLimiter, 'sessions', locals.caller, req)
    quota.charge()

    try {
      const request = parseStart(req, locals, deps.runtime)
      const checkNewcomer = () => newcomers.checkPlayer(request.userId, locals)
      respond(
        res,
        await deps.starts.start(request, locals.isForwarded === true, locals.context, checkNewcomer),
      )
    } finally {
      // Only new sessions count, so that page reloads and retries during an outage cannot use up the limit.
      if (res.statusCode !== 201) quota.refund()
    }
  }

  const router = createRouter()
  router
    .route('/game/start')
    .post(allow('player', 'game-server', 'main', 'operator'), detectForwarding(deps), json, shedLoad, start)
    .all(methodNotAllowed)
  return router
}

function respond(res: Response, dispatched: DispatchResult): void {
  if (dispatched.kind === 'session') {
    const { outcome, session } = dispatched.result
    res.locals.sessionId = session.sessionId
    res.status(outcome === 'created' ? 201 : 200).json(startView(session))
    return
  }

  // A regional server handled the start request, so its response goes to the client unchanged.
  const { status, body, contentType, retryAfter } = dispatched.response
  if (isObject(body) && typeof body['session_id'] === 'string') res.locals.sessionId = body['session_id']
  if (retryAfter !== undefined) res.set('retry-after', retryAfter)
  res.status(status).type(contentType).json(body)
}
