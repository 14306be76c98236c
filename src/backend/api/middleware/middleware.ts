import cors from 'cors'
import type { Request, RequestHandler, Response } from 'express'
import { isSlowToParse } from '../../../base/exact-json.ts'
import type { Caller, Role } from '../../../platform/http/callers.ts'
import {
  type Auth,
  type Authenticator,
  authorize,
  createAuth,
} from '../../../platform/http/middleware/auth.ts'
import { jsonBody, jsonBytes } from '../../../platform/http/middleware/body.ts'
import type { ExtendProblem } from '../../../platform/http/middleware/error-handler.ts'
import type { LoadShedder } from '../../admission/load-shedder.ts'
import type { AllowedHosts } from '../../../platform/http/origins.ts'
import { MAX_DETAIL_LENGTH, RequestRejectedError } from '../../../platform/http/problems.ts'
import { isUpgrade } from '../../../platform/http/sockets.ts'
import { parsingCost, type RateLimiter } from '../../admission/rate-limiter.ts'
import { MatchRejectedError } from '../../matches/errors.ts'
import { MAX_STATE_BYTES } from '../../matches/match-config.ts'
import { TicketRejectedError } from '../../matchmaking/errors.ts'
import { RegionNotFoundError } from '../../regions/errors.ts'
import { type MatchViewer, stateView, ticketView } from '../../schemas/match-views.ts'
import { MAX_LISTED_REGIONS } from '../../schemas/problem.ts'
import { ActiveSessionExistsError } from '../../sessions/errors.ts'
import type { Newcomers } from '../../admission/newcomers.ts'

/** This limit is many times the size of any valid body. */
export const MAX_BODY_BYTES = 16 * 1024
/** Large enough for the largest match state, plus the other fields and whitespace. */
export const MAX_MATCH_BODY_BYTES = MAX_STATE_BYTES + 4 * 1024
/** Long enough for a cursor plus the longest `user_id`, even if every character of the ID is percent-encoded. */
export const MAX_URL_LENGTH = 4096

/** Per-route middleware. A route applies the middleware it needs in the order listed here. */
export interface Middleware extends Auth {
  /** Like `allow`, but if the caller sends a token, its role is checked even when authentication is off. */
  readonly allowStrictly: (...roles: Role[]) => RequestHandler
  /** Parses a JSON object of up to 16 KiB into `req.body`. */
  readonly json: RequestHandler
  /** Like `json`, but leaves the bytes in `req.body`. Use it if the body can contain arbitrary JSON. */
  readonly jsonBytes: RequestHandler
  /** Like `jsonBytes`, but with a higher size limit that fits a match's state. */
  readonly matchBytes: RequestHandler
  /** Responds with 503 when the server is overloaded. Use it on routes that access the store. */
  readonly shedLoad: RequestHandler
  /** While moves are waiting, rejects the requests that would add players or are not urgent. Call it in the handler. */
  readonly newcomers: Pick<Newcomers, 'checkRead' | 'checkPlayer'>
  /** Counts expensive work against a player's rate limit. `allow` has already counted one unit for the request. */
  readonly charge: (caller: Caller, units: number) => void
}

export interface MiddlewareDeps {
  readonly access: Authenticator
  readonly rateLimiter: RateLimiter
  readonly loadShedder: LoadShedder
  readonly newcomers: Middleware['newcomers']
}

export function createMiddleware({
  access,
  rateLimiter,
  loadShedder,
  newcomers,
}: MiddlewareDeps): Middleware {
  const charge = (caller: Caller, units: number) => rateLimiter.charge(caller, units)
  const bodyOptions = {
    maxBytes: MAX_BODY_BYTES,
    onRead: (res: Response, body: Buffer) =>
      rateLimiter.charge(res.locals.caller, parsingCost(body.length), { json: body.toString() }),
  }
  const auth = createAuth(access, (locals) => {
    charge(locals.caller, 1)
    locals.budget = rateLimiter.openBudget(locals.caller)
  })
  return {
    ...auth,
    allowStrictly: strictly(auth),
    json: jsonBody(bodyOptions),
    jsonBytes: jsonBytes(bodyOptions),
    matchBytes: jsonBytes({
      maxBytes: MAX_MATCH_BODY_BYTES,
      // Only a quarter of the bytes count, so five updates of the largest state per second use half the rate limit.
      onRead({ locals }, body) {
        const json = body.toString()
        rateLimiter.charge(locals.caller, parsingCost(body.length / 4), isSlowToParse(json) ? { json } : {})
      },
    }),
    shedLoad: loadShedder.middleware,
    newcomers,
    charge,
  }
}

/** See `Middleware.allowStrictly`. */
export function strictly(auth: Auth): Middleware['allowStrictly'] {
  return (...roles) => {
    const allow = auth.allow(...roles)
    return async (req, res, next) => {
      await allow(req, res, () => {})
      if (res.locals.caller.kind !== 'anonymous') authorize(res.locals.caller, roles, req.method)
      next()
    }
  }
}

/**
 * CORS allows every origin, because access is checked elsewhere. With authentication on, requests need a bearer token.
 * With authentication off, `Access.identify` prevents CSRF by rejecting cross-site requests.
 */
const CORS_OPTIONS: cors.CorsOptions = {
  origin: '*',
  allowedHeaders: 'authorization, content-type, idempotency-key, x-request-id, traceparent, tracestate',
  exposedHeaders: 'retry-after, x-request-id',
  maxAge: 7200,
}

/** Lets browser games call the API. Requests without an `Origin` header get no CORS headers. */
export const gameCors: RequestHandler = cors<Request>((req, done) =>
  done(null, req.headers.origin === undefined ? { origin: false } : CORS_OPTIONS),
)

export function allowedHosts(names: readonly string[]): AllowedHosts {
  return { names, allowsLocalNames: true, remedy: 'to allow this host name, add it to ALLOWED_HOSTS' }
}

export const requireWebSocket: RequestHandler = (req, _res, next) => {
  if (!isUpgrade(req))
    throw new RequestRejectedError('upgrade_required', 'this path requires a WebSocket connection', {
      headers: { upgrade: 'websocket' },
    })
  next()
}

/** Adds the fields that help a client recover from an error. */
export function problemDetails(viewer: MatchViewer): ExtendProblem {
  return (error) => {
    if (error instanceof ActiveSessionExistsError)
      return { session_id: error.session.sessionId, region: error.session.region }
    if (error instanceof RegionNotFoundError)
      return { known_regions: error.knownRegions.slice(0, MAX_LISTED_REGIONS) }
    if (!(error instanceof MatchRejectedError)) return undefined

    const { match, userId } = error.current
    const ticket = error instanceof TicketRejectedError ? error.ticket : undefined
    return {
      detail: error.message.slice(0, MAX_DETAIL_LENGTH),
      ...(ticket && { ticket: ticketView(ticket, viewer) }),
      ...(match && stateView(match, userId === undefined ? match.stateJson : viewer.state(match, userId))),
    }
  }
}
