import type { Request, RequestHandler } from 'express'
import { type Caller, forbidden, type Role, unauthorized } from '../callers.ts'
import { isUpgrade } from '../sockets.ts'

/** Identifies the callers of one kind of server. */
export interface Authenticator {
  /** Whether a route that accepts these roles needs a credential. If it does not, anyone may call it. */
  requiresCredential(roles: readonly Role[]): boolean
  /** Throws `unauthorized` or `forbidden` for a caller that no route accepts. */
  identify(req: Pick<Request, 'method' | 'headers' | 'socket'>): Caller | Promise<Caller>
}

export interface Auth {
  /** Authenticates the caller, stores it in `res.locals.caller`, and rejects callers that have none of the roles. */
  readonly allow: (...roles: Role[]) => RequestHandler
  /** `allow` for WebSockets. Browsers cannot set headers on a handshake, so the token may come as the first message instead. */
  readonly allowSocket: (...roles: Role[]) => RequestHandler
}

const ROLE_NAMES: Readonly<Record<Role, string>> = {
  player: 'a player',
  region: 'a regional server',
  main: 'a main server',
  operator: 'an operator',
}

/** `onAuthorized` can still reject the caller by throwing, for example to apply a rate limit. */
export function createAuth(authenticator: Authenticator, onAuthorized?: (caller: Caller) => void): Auth {
  function middleware(roles: readonly Role[], isSocket: boolean): RequestHandler {
    const needsCredential = authenticator.requiresCredential(roles)
    return async (req, res, next) => {
      const caller = (res.locals.caller = await authenticator.identify(req))
      const authenticatesLater = isSocket && isUpgrade(req) && caller.kind === 'anonymous'
      if (needsCredential && !authenticatesLater) {
        authorize(caller, roles, req.method)
        onAuthorized?.(caller)
      }
      next()
    }
  }
  return { allow: (...roles) => middleware(roles, false), allowSocket: (...roles) => middleware(roles, true) }
}

/** Throws unless the caller has one of the roles and may use the method. */
export function authorize(caller: Caller, roles: readonly Role[], method: string): void {
  if (caller.kind === 'anonymous')
    throw unauthorized('this server requires a token; send it as "Authorization: Bearer TOKEN"')
  if (!roles.includes(caller.kind)) throw forbidden(`${ROLE_NAMES[caller.kind]} cannot use this path`)
  if (caller.kind === 'operator' && caller.readOnly && method !== 'GET' && method !== 'HEAD')
    throw forbidden('this token is read-only')
}
