/** The sender of a request, as far as it has proved itself. */
export type Caller =
  | { readonly kind: 'anonymous' }
  /** Has a token of the studio's login service, and acts only for this user. */
  | {
      readonly kind: 'player'
      readonly userId: string
      /** When the token ends, in wall time. */
      readonly untilMs: number
    }
  /** A regional server, which may register this region. */
  | ({ readonly kind: 'region'; readonly region: string } & Revocable)
  /** A main server, which may forward starts to this server. */
  | { readonly kind: 'main' }
  | ({ readonly kind: 'operator'; readonly name: string; readonly readOnly: boolean } & Revocable)

interface Revocable {
  /** True once the cluster's secret that the proof was made with is no longer accepted. */
  readonly isRevoked?: () => boolean
}

/**
 * The callers that a route accepts in a protected cluster. An open cluster accepts all callers. Routes for operators alone need
 * an operator's token there too, unless the server listens on a loopback address.
 */
export type Callers = 'everyone' | ReadonlyArray<Exclude<Caller['kind'], 'anonymous'>>

export const ANONYMOUS: Caller = { kind: 'anonymous' }

/** A WebSocket outlives its handshake, so its caller is checked again while it is open. */
export function hasTokenEnded(caller: Caller, wallMs: number): boolean {
  if (caller.kind === 'player') return caller.untilMs <= wallMs
  return 'isRevoked' in caller && caller.isRevoked()
}
