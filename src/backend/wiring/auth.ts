import { isLoopback } from '../../platform/config/parsers.ts'
import { Access } from '../auth/access.ts'
import { RateLimiter } from '../admission/rate-limiter.ts'
import type { ComposeDeps } from './deps.ts'

export type AuthFeature = ReturnType<typeof composeAuth>

/** Builds the authentication and the rate limits that HTTP requests and WebSockets share. */
export function composeAuth({ config, runtime, credentials, tokens, playerTokens, isLocked }: ComposeDeps) {
  const access = new Access({
    credentials,
    tokens,
    clock: runtime,
    region: config.region,
    isLocal: isLoopback(config.host),
    hostNames: config.allowedHosts,
    ...(playerTokens && { players: playerTokens }),
    ...(isLocked && { isLocked }),
  })
  return {
    access,
    rateLimiter: new RateLimiter(runtime),
    /** Authenticates a token from a WebSocket message. Undefined if authentication is off. */
    identify:
      playerTokens &&
      ((token: string, ip?: string) =>
        access.identify({ headers: { authorization: `Bearer ${token}` }, ip })),
  }
}
