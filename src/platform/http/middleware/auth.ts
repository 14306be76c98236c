import type { Request, RequestHandler } from 'express'
import { type Caller, forbidden, type Role, unauthorized } from '../callers.ts'
import type { RequestLocals } from '../locals.ts'
import { isUpgrade } from '../sockets.ts'

/** Authenticates requests. Each kind of server has its own implementation. */
export interface Authenticator {
  /** Returns whether a route for these `roles` requires a credential. If it does not, the route is public. */
  requiresCredential(roles: readonly Role[]): boolean
  /** Returns the sender of the request. Throws `unauthorized` or `forbidden` if the sender may not use any route. */
  identify(req: Pick<Request, 'method' | 'headers' | 'socket'>): Caller | Promise<Caller>
}

export interface Auth {
  /** Authenticates the caller, stores it in `res.locals.caller`, and rejects callers that have none of the roles. */
  readonly allow: (...roles: Role[]) => RequestHandler
  /**
   * Like `allow`, but for WebSockets. The client may send its token in the first message, because browsers cannot set
   * handshake headers.
   */
  readonly allowSocket: (...roles: Role[]) => RequestHandler
}

const ROLE_NAMES: Readonly<Record<Role, string>> = {
  player: 'a player',
  'game-server': 'a game server',
  region: 'a regional server',
  main: 'a main server',
  operator: 'an operator',
}

export const NO_TOKEN = 'this server requires a token; send it as "Authorization: Bearer TOKEN"'
/** Says "valid", because an open cluster treats a caller with an invalid token as anonymous. */
const NO_OPERATOR_TOKEN =
  'this request requires a valid operator token; run `gamemesh token NAME` with the same environment variables as ' +
  'this server, and send the token as `Authorization: Bearer TOKEN`; see docs/operate/keys-and-tokens.md'

/**
 * Creates the auth middleware. `onAuthorized` runs after the role check and can throw to reject the request, for
 * example to enforce a rate limit.
 */
export function createAuth(
  authenticator: Authenticator,
  onAuthorized?: (locals: RequestLocals) => void,
): Auth {
  function middleware(roles: readonly Role[], isSocket: boolean): RequestHandler {
    const needsCredential = authenticator.requiresCredential(roles)
    return async (req, res, next) => {
      res.locals.isProtectedRoute = true
      const caller = (res.locals.caller = await authenticator.identify(req))
      const authenticatesLater = isSocket && isUpgrade(req) && caller.kind === 'anonymous'
      if (needsCredential && !authenticatesLater) {
        authorize(caller, roles, req.method)
        onAuthorized?.(res.locals)
      }
      next()
    }
  }
  return { allow: (...roles) => middleware(roles, false), allowSocket: (...roles) => middleware(roles, true) }
}

/** Throws unless the caller has one of the roles and is allowed to use the HTTP method. */
export function authorize(caller: Caller, roles: readonly Role[], method: string): void {
  if (caller.kind === 'anonymous')
    throw unauthorized(roles.every((role) => role === 'operator') ? NO_OPERATOR_TOKEN : NO_TOKEN)
  if (!roles.includes(caller.kind)) throw forbidden(`${ROLE_NAMES[caller.kind]} cannot use this path`)
  if (caller.kind === 'operator' && caller.readOnly && method !== 'GET' && method !== 'HEAD')
    throw forbidden('this token is read-only')
}
