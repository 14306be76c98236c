import type { RawRequest } from './messages.ts'
import { RequestRejectedError } from './problems.ts'
import type { Caller, Callers } from './callers.ts'

/** Identifies the callers of a server. */
export interface Authenticator {
  /** Routes refuse callers that they do not name. */
  readonly isProtected: boolean
  /** Only this machine can reach the server, so it needs no proof of operators. */
  readonly isLocal?: boolean
  /** Throws `unauthorized` or `forbidden` for callers that are refused whatever the route. */
  identify(request: RawRequest): Caller | Promise<Caller>
  /** Whether the `gamemesh-` headers of the request count. Checks no player's token, because an overloaded server asks too. */
  canForward(request: RawRequest): boolean
}

const NAMES = {
  player: 'a player',
  region: 'a regional server',
  main: 'a main server',
  operator: 'an operator',
}

/** Throws unless a protected cluster lets the caller use the route. */
export function checkCaller(caller: Caller, callers: Callers, isRead: boolean): void {
  if (callers === 'everyone') return
  if (caller.kind === 'anonymous')
    throw unauthorized('this server needs a token, sent as "Authorization: Bearer TOKEN"')
  if (!callers.includes(caller.kind)) throw forbidden(`${NAMES[caller.kind]} cannot use this path`)
  if (!isRead && caller.kind === 'operator' && caller.readOnly) throw forbidden('this token can only read')
}

/** Players act only for themselves. */
export function checkUser(caller: Caller, userId: string): void {
  if (caller.kind === 'player' && caller.userId !== userId)
    throw forbidden('the token belongs to another user_id')
}

/** The user whose sessions the caller can see and end; undefined: those of all users. */
export function ownerOf(caller: Caller): string | undefined {
  return caller.kind === 'player' ? caller.userId : undefined
}

export function isForOperators(callers: Callers): boolean {
  return callers !== 'everyone' && callers.every((kind) => kind === 'operator')
}

export function forbidden(detail: string): RequestRejectedError {
  return new RequestRejectedError('forbidden', detail)
}

export function unauthorized(detail: string): RequestRejectedError {
  return new RequestRejectedError('unauthorized', detail, { headers: { 'www-authenticate': 'Bearer' } })
}
