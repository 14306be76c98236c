import { createDecoder, createSigner } from 'fast-jwt'

/** The token is a guest's only credential, so it must outlast a long break from the game. */
export const TTL_SECONDS = 365 * 86_400
/** Marks renewable tokens. A login service can also issue IDs that start with `guest-`. */
export const GUEST_CLAIM = 'gamemesh_guest'

const decode = createDecoder()

export interface Guest {
  readonly userId: string
  readonly token: string
}

export interface GuestTokensDeps {
  readonly secret: string
  readonly audience: string | undefined
  readonly issuer: string | undefined
  readonly wallNowMs: () => number
  readonly newId: () => string
}

/** Does not verify the token. */
export function hasGuestClaim(token: string): boolean {
  try {
    return decode(token)[GUEST_CLAIM] === true
  } catch {
    return false
  }
}

/** Signs player tokens for players who have no account. It stores nothing. */
export class GuestTokens {
  readonly #deps: GuestTokensDeps
  readonly #sign: (claims: Record<string, unknown>) => string

  constructor(deps: GuestTokensDeps) {
    this.#deps = deps
    this.#sign = createSigner({ key: deps.secret, algorithm: 'HS256', noTimestamp: true })
  }

  create(): Guest {
    return this.#issue(`guest-${this.#deps.newId()}`)
  }

  /** Returns undefined if the token is not a guest's. The caller must have verified it as a player token. */
  renew(verifiedToken: string): Guest | undefined {
    const claims = decode(verifiedToken)
    return claims[GUEST_CLAIM] === true ? this.#issue(claims.sub) : undefined
  }

  #issue(userId: string): Guest {
    const { audience, issuer, wallNowMs } = this.#deps
    const exp = Math.floor(wallNowMs() / 1000) + TTL_SECONDS
    const token = this.#sign({ sub: userId, aud: audience, iss: issuer, exp, [GUEST_CLAIM]: true })
    return { userId, token }
  }
}
