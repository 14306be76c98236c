import { RequestRejectedError } from './problems.ts'

/** The authenticated sender of a request. */
export type Caller =
  | { readonly kind: 'anonymous' }
  /** Has a token from the studio's login service, and can act only as this user. */
  | {
      readonly kind: 'player'
      readonly userId: string
      /** When the token expires, in wall-clock time. */
      readonly expiresAtMs: number
    }
  /** A regional server, which can register this region. */
  | ({ readonly kind: 'region'; readonly region: string } & Revocable)
  /** A main server, which can forward starts to this server. */
  | { readonly kind: 'main' }
  | ({ readonly kind: 'operator'; readonly name: string; readonly readOnly: boolean } & Revocable)

interface Revocable {
  /** True once the cluster secret that signed the credential is no longer accepted. */
  readonly isRevoked?: () => boolean
}

export type Role = Exclude<Caller['kind'], 'anonymous'>

export const ANONYMOUS: Caller = { kind: 'anonymous' }

/** A WebSocket outlives its handshake, so its caller is checked again while it is open. */
export function hasTokenExpired(caller: Caller, wallMs: number): boolean {
  if (caller.kind === 'player') return caller.expiresAtMs <= wallMs
  return 'isRevoked' in caller && caller.isRevoked()
}

/** Throws if a player tries to act as another user. */
export function checkUser(caller: Caller, userId: string): void {
  if (caller.kind === 'player' && caller.userId !== userId)
    throw forbidden('the token belongs to another user_id')
}

/** The only user whose sessions the caller can access, or undefined if the caller can access all sessions. */
export function sessionOwner(caller: Caller): string | undefined {
  return caller.kind === 'player' ? caller.userId : undefined
}

export function forbidden(detail: string): RequestRejectedError {
  return new RequestRejectedError('forbidden', detail)
}

export function unauthorized(detail: string): RequestRejectedError {
  return new RequestRejectedError('unauthorized', detail, { headers: { 'www-authenticate': 'Bearer' } })
}
