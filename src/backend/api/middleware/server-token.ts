import type { Request, RequestHandler } from 'express'
import type { Runtime } from '../../../base/runtime-port.ts'
import { TokenBuckets } from '../../../base/token-buckets.ts'
import { unauthorized } from '../../../platform/http/callers.ts'
import { LimitError } from '../../admission/admission.ts'
import { BEARER_PREFIX } from '../../auth/access.ts'
import { REQUESTS } from '../../admission/rate-limiter.ts'
import { isIssuedFor, isServerToken } from '../../matches/hosting/tokens.ts'

/** Returns the request's bearer token if it has the format of a game server's `server_token`. */
export function getServerToken({ headers: { authorization = '' } }: Request): string | undefined {
  const token = authorization.replace(BEARER_PREFIX, '')
  return token !== authorization && isServerToken(token) ? token : undefined
}

/**
 * Wraps `allow` so that a route also accepts the server token of the match in its path. A forged token is rejected
 * here, and each real token has its own rate limit. The match service checks whether the token is still current.
 */
export function allowServerToken(tokenKey: string, clock: Pick<Runtime, 'monotonicNowMs'>) {
  const limiter = new TokenBuckets(clock, REQUESTS.player)

  return (allow: RequestHandler): RequestHandler =>
    (req, res, next) => {
      const token = getServerToken(req)
      if (token === undefined) return allow(req, res, next)
      res.locals.isProtectedRoute = true
      if (!isIssuedFor(tokenKey, String(req.params['match_id']).toLowerCase(), token))
        throw unauthorized('The server token is not valid for this match.')
      if (!limiter.tryCharge(token, 1))
        throw new LimitError(
          'rate_limited',
          'game_server_requests',
          'This game server is sending too many requests.',
        )
      return next()
    }
}
