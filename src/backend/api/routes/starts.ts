import type { Request, RequestHandler, Router } from 'express'
import { isObject } from '../../../base/exact-json.ts'
import { forbidden } from '../../../platform/http/callers.ts'
import { createRouter, methodNotAllowed } from '../../../platform/http/express.ts'
import { JSON_TYPE } from '../../../platform/http/headers.ts'
import type { RequestLocals } from '../../../platform/http/locals.ts'
import { rawBody } from '../../../platform/http/middleware/body.ts'
import type { RateLimiter } from '../../auth/rate-limiter.ts'
import { guestQuota } from '../middleware/guest-quota.ts'
import type { StartPort } from '../ports.ts'
import type { Middleware } from '../middleware/middleware.ts'
import { startView } from '../../schemas/session.ts'
import { MAX_BATCH_BYTES, START_BATCH_PATH } from '../../schemas/start-batch.ts'
import { batchHandler, type StartBatchDeps, type StartOutcome } from '../handlers/start-batches.ts'
import { detectForwarding, parseStart, type StartMessage } from '../validation/start-request.ts'

export interface StartsRouterDeps extends StartBatchDeps {
  readonly starts: StartPort
  readonly rateLimiter: RateLimiter
}

/**
 * Routes that start sessions. The main server forwards each request to a region. Under load, it batches the requests.
 */
export function startsRouter(deps: StartsRouterDeps, { allow, json, shedLoad }: Middleware): Router {
  const router = createRouter()

  const markForwarded: RequestHandler = (req, res, next) => {
    detectForwarding(req.headers, res.locals, deps)
    next()
  }
  router
    .route('/game/start')
    .post(
      allow('player', 'game-server', 'main', 'operator'),
      markForwarded,
      json,
      shedLoad,
      async (req, res) => {
        const { status, headers, body } = await startWithinLimits(req, res.locals)
        res.status(status).set(headers).json(body)
      },
    )
    .all(methodNotAllowed)

  // Unlike `allow('main')`, this middleware requires the main server's credential even when authentication is
  // off.
  const mainOnly: RequestHandler = async (req, res, next) => {
    res.locals.caller = await deps.access.identify(req)
    if (res.locals.caller.kind !== 'main')
      throw forbidden('only a main server can send a batch of session starts')
    next()
  }
  const batchBody = rawBody({ maxBytes: MAX_BATCH_BYTES, maxTotalBytes: 64 * MAX_BATCH_BYTES })
  router.route(START_BATCH_PATH).post(mainOnly, batchBody, batchHandler(deps, start)).all(methodNotAllowed)

  /** A forwarded start passes, because its caller is the main server, which has already counted it. */
  async function startWithinLimits(req: Request, locals: RequestLocals): Promise<StartOutcome> {
    const quota = guestQuota(deps.rateLimiter, 'sessions', locals.caller, req)
    quota.charge()

    let outcome: StartOutcome | undefined
    try {
      outcome = await start(req, locals)
      return outcome
    } finally {
      // Only new sessions count, so that page reloads and retries during an outage cannot use up the limit.
      if (outcome?.status !== 201) quota.refund()
    }
  }

  async function start(message: StartMessage, locals: RequestLocals): Promise<StartOutcome> {
    const request = parseStart(message, locals, deps.runtime)
    const dispatchResult = await deps.starts.start(request, locals.isForwarded === true, locals.context)
    if (dispatchResult.kind === 'session') {
      const { outcome, session } = dispatchResult.result
      locals.sessionId = session.sessionId
      const status = outcome === 'created' ? 201 : 200
      return { status, headers: { 'content-type': JSON_TYPE }, body: startView(session) }
    }
    // A regional server handled the start request, so its response goes to the client unchanged.
    const { status, body, contentType, retryAfter } = dispatchResult.response
    if (isObject(body) && typeof body['session_id'] === 'string') locals.sessionId = body['session_id']
    const headers = {
      'content-type': contentType,
      ...(retryAfter !== undefined && { 'retry-after': retryAfter }),
    }
    return { status, headers, body }
  }

  return router
}
