import type { IncomingHttpHeaders } from 'node:http'
import { ANONYMOUS, type Caller, forbidden, type Role, unauthorized } from '../../platform/http/callers.ts'
import type { Authenticator } from '../../platform/http/middleware/auth.ts'
import { isForeignOrigin } from '../../platform/http/origins.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import type { ClusterCredentials } from './cluster-credentials.ts'
import type { PlayerTokens, TokenResult } from './player-tokens.ts'

const BEARER_PREFIX = /^bearer +/i

export interface AccessDeps {
  readonly credentials: Pick<ClusterCredentials, 'verify'>
  /**
   * This server's region. A forwarded request is accepted only if its credential was issued for this region.
   */
  readonly region: string
  /** Verifies player tokens. Undefined if authentication is off (an open cluster). */
  readonly players?: PlayerTokens
  /** True if the server listens only on a loopback address. */
  readonly isLocal?: boolean
  /** Origin hosts allowed when authentication is off, in addition to localhost and the request's host. */
  readonly hostNames?: readonly string[]
  /**
   * Returns true if this server has no PLAYER_KEY and another server has since turned on authentication for
   * the cluster.
   */
  readonly isLocked?: () => boolean
}

/** Identifies callers by their `Authorization` header. */
export class Access implements Authenticator {
  readonly #deps: AccessDeps

  constructor(deps: AccessDeps) {
    this.#deps = deps
  }

  /**
   * Returns true if a route for these roles requires a token. Operator-only routes require a token even when
   * authentication is off, unless the server listens only on loopback.
   */
  requiresCredential(roles: readonly Role[]): boolean {
    const { players, isLocal } = this.#deps
    return players !== undefined || (!isLocal && roles.every((role) => role === 'operator'))
  }

  /**
   * Identifies the caller. If authentication is on, an invalid token is rejected. If authentication is off,
   * an invalid token is ignored, and requests from web pages on other hosts are rejected to prevent CSRF.
   */
  identify({ headers }: { readonly headers: IncomingHttpHeaders }): Caller | Promise<Caller> {
    const { players, hostNames = [], isLocked } = this.#deps
    if (isLocked?.())
      throw new RequestRejectedError('player_key_missing', 'set PLAYER_KEY on this server, and restart it')
    if (!players && isForeignOrigin(headers, hostNames))
      throw forbidden('requests from web pages on other hosts are allowed only if PLAYER_KEY is set')
    const { authorization } = headers
    if (authorization === undefined) return ANONYMOUS
    const token = authorization.replace(BEARER_PREFIX, '')
    const clusterCaller = this.#identifyClusterCaller(token)
    if (clusterCaller) return clusterCaller
    if (!players) return ANONYMOUS
    // Require exactly one Bearer header. Tokens contain no commas, so a comma means that a proxy merged
    // repeated headers.
    if (token === authorization || token.includes(','))
      throw unauthorized('the request must have exactly one "Authorization: Bearer TOKEN" header')
    const result = players.check(token)
    return result instanceof Promise ? result.then(toPlayer) : toPlayer(result)
  }

  /**
   * Returns the server or operator that the token identifies, or undefined if the token is not a valid
   * cluster credential.
   */
  #identifyClusterCaller(token: string): Caller | undefined {
    const { credentials, region, players } = this.#deps
    const claim = credentials.verify(token)
    if (!claim) return undefined
    const { role, name } = claim
    if (role === 'forward') return name === region ? { kind: 'main' } : undefined
    // Revoking a token closes its WebSockets. Skip the check when authentication is off, because the client
    // could reconnect without a token.
    const isRevoked = () => players !== undefined && !credentials.verify(token)
    if (role === 'register') return { kind: 'region', region: name, isRevoked }
    if (role === 'game-server') return { kind: 'game-server', name, isRevoked }
    return { kind: 'operator', name, readOnly: role === 'reader', isRevoked }
  }
}

function toPlayer(result: TokenResult): Caller {
  if (result.ok) return { kind: 'player', userId: result.userId, expiresAtMs: result.expiresAtMs }
  throw unauthorized(`the token is invalid: ${result.reason}`)
}
