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
  /** This server's region. A credential for forwarding starts is valid for only one region. */
  readonly region: string
  /** Absent in an open cluster. */
  readonly players?: PlayerTokens
  /** The server listens only on a loopback address. */
  readonly isLocal?: boolean
  /** Pages on these hosts can use an open server, as can pages on the server's own machine. */
  readonly hostNames?: readonly string[]
  /** True if the cluster became protected after this server started without a player key. */
  readonly isLocked?: () => boolean
}

/** Identifies callers by their `Authorization` header. */
export class Access implements Authenticator {
  readonly #deps: AccessDeps

  constructor(deps: AccessDeps) {
    this.#deps = deps
  }

  /** An open cluster still protects its operator-only routes, unless only this machine can reach the server. */
  requiresCredential(roles: readonly Role[]): boolean {
    const { players, isLocal } = this.#deps
    return players !== undefined || (!isLocal && roles.every((role) => role === 'operator'))
  }

  /** A protected cluster rejects invalid tokens. An open cluster ignores them, and rejects pages on other hosts instead. */
  identify({ headers }: { readonly headers: IncomingHttpHeaders }): Caller | Promise<Caller> {
    const { players, hostNames = [], isLocked } = this.#deps
    if (isLocked?.())
      throw new RequestRejectedError('player_key_missing', 'set PLAYER_KEY on this server, and restart it')
    if (!players && isForeignOrigin(headers, hostNames))
      throw forbidden('web pages on other hosts can use this server only if PLAYER_KEY is set')
    const { authorization } = headers
    if (authorization === undefined) return ANONYMOUS
    const token = authorization.replace(BEARER_PREFIX, '')
    const member = this.#identifyClusterCaller(token)
    if (member) return member
    if (!players) return ANONYMOUS
    // A proxy joins repeated headers with a comma, which no token contains.
    if (token === authorization || token.includes(','))
      throw unauthorized('the request needs one header "Authorization: Bearer TOKEN"')
    const result = players.check(token)
    return result instanceof Promise ? result.then(toPlayer) : toPlayer(result)
  }

  /** Servers and operators have credentials that are signed with the cluster secret. */
  #identifyClusterCaller(token: string): Caller | undefined {
    const { credentials, region, players } = this.#deps
    const claim = credentials.verify(token)
    if (!claim) return undefined
    const { role, name } = claim
    if (role === 'forward') return name === region ? { kind: 'main' } : undefined
    // An open cluster accepts WebSockets without a token, so closing one would achieve nothing.
    const isRevoked = () => players !== undefined && !credentials.verify(token)
    if (role === 'register') return { kind: 'region', region: name, isRevoked }
    return { kind: 'operator', name, readOnly: role === 'reader', isRevoked }
  }
}

function toPlayer(result: TokenResult): Caller {
  if (result.ok) return { kind: 'player', userId: result.userId, expiresAtMs: result.expiresAtMs }
  throw unauthorized(`the token is invalid: ${result.reason}`)
}
