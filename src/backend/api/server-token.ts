import type { Request, RequestHandler } from 'express'
import type { Runtime } from '../../base/runtime-port.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import { BEARER_PREFIX } from '../auth/access.ts'
import { PlayerRateLimiter } from '../auth/player-rate-limiter.ts'
import { isServerToken } from '../matches/tokens.ts'
import { matchBodyCost } from './middleware.ts'

const MAX_VERIFIED_TOKENS = 20_000

/** Returns the request's bearer token if it has the format of a game server's `server_token`. */
export function getServerToken({ headers: { authorization = '' } }: Request): string | undefined {
  const token = authorization.replace(BEARER_PREFIX, '')
  return token !== authorization && isServerToken(token) ? token : undefined
}

/**
 * Wraps `allow` so that a route also accepts a server token. The match service verifies the token.
 *
 * Verification needs a store read, so forged tokens must be rate limited. Until a token has been verified, its requests
 * count against the limit of the sender's IP address. A verified token has its own limit, so that an attacker behind
 * the same proxy cannot block a running match.
 */
export function allowServerToken(clock: Pick<Runtime, 'monotonicNowMs'>) {
  const limiter = new PlayerRateLimiter(clock)
  const verified = new Set<string>()

  return (allow: RequestHandler): RequestHandler =>
    (req, res, next) => {
      const token = getServerToken(req)
      if (token === undefined) return allow(req, res, next)
      res.locals.isProtectedRoute = true
      const key = verified.has(token) ? token : (req.socket.remoteAddress ?? '')
      // Count the body against the rate limit too, because the body is parsed before the token is verified. A chunked
      // body has no declared size, so assume the maximum size.
      const bytes = req.headers['transfer-encoding'] ? Infinity : Number(req.headers['content-length'] ?? 0)
      const units = key === token ? 1 : 1 + matchBodyCost(bytes)
      if (!limiter.tryCharge(key, units))
        throw new RequestRejectedError(
          'rate_limited',
          key === token
            ? 'This game server is sending too many requests.'
            : 'This IP address is sending too many requests with unverified server tokens.',
        )
      if (key !== token)
        res.once('finish', () => {
          // The match service returns 200 or 409 only after it has verified the token.
          if (res.statusCode !== 200 && res.statusCode !== 409) return
          limiter.refund(key, units)
          verified.add(token)
          const [oldest = ''] = verified
          if (verified.size > MAX_VERIFIED_TOKENS) verified.delete(oldest)
        })
      return next()
    }
}
