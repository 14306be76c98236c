import { RequestRejectedError } from './problems.ts'

/** The authenticated sender of a request. */
export type Caller =
  | { readonly kind: 'anonymous' }
  /** A player with a token from the game's login service. The player can act only as `userId`. */
  | {
      readonly kind: 'player'
      readonly userId: string
      /** When the token expires, in wall-clock time. */
      readonly expiresAtMs: number
      /** Set only for a guest: the `clientNetwork` whose limits the guest shares. */
      readonly guestNetwork?: string
    }
  /** The studio's game server. It can act for any user, but it cannot manage regions or the cluster. */
  | ({ readonly kind: 'game-server'; readonly name: string } & Revocable)
  /** A regional server. It can register only the region named in `region`. */
  | ({ readonly kind: 'region'; readonly region: string } & Revocable)
  /** A main server. It can forward session start requests to this server. */
  | { readonly kind: 'main' }
  | ({ readonly kind: 'operator'; readonly name: string; readonly readOnly: boolean } & Revocable)

interface Revocable {
  /** Returns true if the token has expired or been revoked after the caller was authenticated. */
  readonly isRevoked?: () => boolean
}

/** A kind of authenticated caller, for `allow`. */
export type Role = Exclude<Caller['kind'], 'anonymous'>

export const ANONYMOUS: Caller = { kind: 'anonymous' }

/** Returns true if the caller's token has expired or been revoked. Used to recheck long-lived WebSockets. */
export function hasTokenExpired(caller: Caller, wallMs: number): boolean {
  if (caller.kind === 'player') return caller.expiresAtMs <= wallMs
  return 'isRevoked' in caller && caller.isRevoked()
}

/** Returns true for game servers and operators, which can act for any user. */
export function actsForAnyUser(caller: Caller): boolean {
  return caller.kind === 'game-server' || caller.kind === 'operator'
}

export function isGuest(caller: Caller): caller is Required<Extract<Caller, { kind: 'player' }>> {
  return caller.kind === 'player' && caller.guestNetwork !== undefined
}

export function isReadOnly(caller: Caller): boolean {
  return caller.kind === 'operator' && caller.readOnly
}

export function hasSameAccess(a: Caller, b: Caller): boolean {
  return a.kind === b.kind && isReadOnly(a) === isReadOnly(b)
}

/** Throws if a player tries to act as another user. */
export function checkUser(caller: Caller, userId: string): void {
  if (caller.kind === 'player' && caller.userId !== userId)
    throw forbidden('the token belongs to another user_id')
}

/** Returns the ID of the only user whose sessions the caller can access, or undefined if it can access all sessions. */
export function sessionOwner(caller: Caller): string | undefined {
  return caller.kind === 'player' ? caller.userId : undefined
}

export function forbidden(detail: string): RequestRejectedError {
  return new RequestRejectedError('forbidden', detail)
}

export function unauthorized(detail: string): RequestRejectedError {
  return new RequestRejectedError('unauthorized', detail)
}
