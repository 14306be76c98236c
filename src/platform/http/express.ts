import express, {
  type ErrorRequestHandler,
  type Express,
  type NextFunction,
  type Request,
  type Response,
  type RequestHandler,
  type Router,
} from 'express'
import { stringifyJson } from '../../base/serialized-json.ts'
import { RequestRejectedError } from './problems.ts'

/** Paths must match exactly. For example, `/Health` and `/health/` do not match `/health`. */
const EXACT_PATHS = { caseSensitive: true, strict: true }

/** Creates an Express app with the settings that all Gamemesh servers share. */
export function createExpressApp(): Express {
  const app = express()
  app.disable('x-powered-by')
  app.disable('etag')
  app.set('case sensitive routing', EXACT_PATHS.caseSensitive)
  app.set('strict routing', EXACT_PATHS.strict)
  return app
}

export function createRouter(): Router {
  return express.Router(EXACT_PATHS)
}

/**
 * The name of an Express setting. When the setting is enabled, OPTIONS requests get a 204 response with an `Allow`
 * header. When it is disabled, they get 405.
 */
export const RESPOND_TO_OPTIONS = 'respond to options'

/**
 * Responds to unsupported methods with 405 instead of Express's default 404. Add this handler last:
 * `router.route(path).get(handler).all(methodNotAllowed)`.
 *
 * Express serves HEAD with the GET handler. If the GET handler changes state or streams indefinitely, also add
 * `.head(methodNotAllowed)`.
 */
export const methodNotAllowed: RequestHandler = (req, res) => {
  const { _all, head: rejectsHead, ...declared }: Record<string, boolean> = req.route.methods
  const methods = Object.keys(declared).flatMap((method) =>
    method === 'get' && !rejectsHead ? ['GET', 'HEAD'] : method.toUpperCase(),
  )
  const respondsToOptions = req.app.enabled(RESPOND_TO_OPTIONS)
  const allow = (respondsToOptions ? [...methods, 'OPTIONS'] : methods).join(', ')
  if (!respondsToOptions || req.method !== 'OPTIONS')
    throw new RequestRejectedError('method_not_allowed', `this path supports only ${allow}`, {
      headers: { allow },
    })
  res.set({ allow }).status(204).end()
}

/** Responds with 404. Mount it after the last router. `detail` tells the client where to find the valid paths. */
export function notFound(detail: string): RequestHandler {
  return () => {
    throw new RequestRejectedError('not_found', detail)
  }
}

/**
 * Replaces Express's default final handler, which responds with HTML. A final handler always runs last, even if more
 * routes are added afterward. `app.use(notFound(detail), onError)` does not guarantee that order.
 *
 * `fallback` can respond to a request that no route has handled, before that request gets a 404.
 */
export function setFinalHandler(
  app: Express,
  detail: string,
  onError: ErrorRequestHandler,
  fallback?: Router,
): void {
  const dispatcher = app as unknown as { handle(req: Request, res: Response, done: NextFunction): void }
  const handle = dispatcher.handle.bind(app)
  dispatcher.handle = (req, res) => {
    const fail = (error?: unknown) =>
      void onError(error ?? new RequestRejectedError('not_found', detail), req, res, () => {})
    handle(req, res, (error?: unknown) =>
      error || !fallback || res.headersSent ? fail(error) : fallback(req, res, fail),
    )
  }
}

/** Like `res.json`, but the body can contain `SerializedJson`. */
export function sendJson(res: Response, body: object): void {
  sendSerializedJson(res, stringifyJson(body))
}

/** Sends JSON that is already serialized, and charges its size to the caller's budget. */
export function sendSerializedJson(res: Response, json: string | Buffer): void {
  res.locals.budget?.payForResponse(Buffer.byteLength(json))
  if (!res.hasHeader('content-type')) res.type('json')
  res.send(json)
}
