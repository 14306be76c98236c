import { type Algorithm, createSigner, createVerifier, TokenError } from 'fast-jwt'
import { newUserId } from '../api/schemas/session.ts'
import { MAX_TOKEN_LENGTH, type TokenCheck, withFastPath } from './hs256.ts'

/** The keys of the studio's login service. */
export interface PlayerKeys {
  /** The checks to try for a token; empty when no key fits. A promise while the keys are being fetched. */
  checksFor(token: string): readonly TokenCheck[] | Promise<readonly TokenCheck[]>
}

export type TokenResult =
  | { readonly ok: true; readonly userId: string; readonly untilMs: number }
  /** Why the token is refused, in words for its sender. */
  | { readonly ok: false; readonly reason: string }

/** Clocks of the login service and of this server may differ by so much. */
const LEEWAY_MS = 60_000
/** A checked token is not checked again for this time. */
const REMEMBERED_MS = 60_000
/** Of each of the two generations of remembered tokens. */
const MAX_REMEMBERED = 5_000

interface Remembered {
  readonly result: TokenResult
  readonly untilMs: number
}

/** Authenticates players by the JSON Web Tokens of the studio's login service. */
export class PlayerTokens {
  readonly #keys: PlayerKeys
  readonly #nowMs: () => number
  /** The newer and the older generation: dropping the older one whole costs less than dropping single tokens. */
  #recent = new Map<string, Remembered>()
  #older = new Map<string, Remembered>()

  constructor(keys: PlayerKeys, wallNowMs: () => number) {
    this.#keys = keys
    this.#nowMs = wallNowMs
  }

  check(token: string): TokenResult | Promise<TokenResult> {
    const remembered = this.#recent.get(token) ?? this.#promote(token)
    if (remembered && this.#nowMs() < remembered.untilMs) return remembered.result
    if (token.length > MAX_TOKEN_LENGTH) return refused(`it has more than ${MAX_TOKEN_LENGTH} characters`)
    const checks = this.#keys.checksFor(token)
    return checks instanceof Promise
      ? checks.then((fetched) => this.#checkWith(fetched, token))
      : this.#checkWith(checks, token)
  }

  #checkWith(checks: readonly TokenCheck[], token: string): TokenResult {
    let reason = 'no key of the login service fits it'
    for (const check of checks) {
      try {
        return this.#judge(check(token), token)
      } catch (error) {
        reason = error instanceof TokenError ? (REASONS[error.code] ?? 'it is malformed') : 'it is malformed'
      }
    }
    return refused(reason)
  }

  #judge(claims: unknown, token: string): TokenResult {
    const { exp, nbf, sub } = claims as { exp?: unknown; nbf?: unknown; sub?: unknown }
    const nowMs = this.#nowMs()
    if (typeof exp !== 'number') return refused('it has no expiry (exp)')
    const endMs = exp * 1000 + LEEWAY_MS
    if (endMs <= nowMs) return refused('it has expired')
    if (nbf !== undefined && !(typeof nbf === 'number' && nbf * 1000 - LEEWAY_MS <= nowMs))
      return refused('it is not valid yet')
    const userId = newUserId.safeParse(sub)
    if (!userId.success) return refused('its subject (sub) is no user_id')
    const result = { ok: true, userId: userId.data, untilMs: endMs } as const
    this.#remember(token, { result, untilMs: Math.min(endMs, nowMs + REMEMBERED_MS) })
    return result
  }

  /** A token in use moves to the newer generation, so that those of new players do not evict it. */
  #promote(token: string): Remembered | undefined {
    const remembered = this.#older.get(token)
    if (remembered) this.#remember(token, remembered)
    return remembered
  }

  #remember(token: string, remembered: Remembered): void {
    if (this.#recent.size >= MAX_REMEMBERED) {
      this.#older = this.#recent
      this.#recent = new Map()
    }
    this.#recent.set(token, remembered)
  }
}

function refused(reason: string): TokenResult {
  return { ok: false, reason }
}

const REASONS: Readonly<Record<string, string>> = {
  FAST_JWT_INVALID_SIGNATURE: 'its signature is wrong',
  FAST_JWT_MISSING_SIGNATURE: 'it is not signed',
  FAST_JWT_INVALID_ALGORITHM: 'it is signed by another algorithm than the key',
  FAST_JWT_INVALID_CLAIM_VALUE: 'it is for another audience (aud)',
  FAST_JWT_MISSING_REQUIRED_CLAIM: 'it lacks the audience (aud)',
}

/** Secrets that the login service signs with by HS256. Two of them while one is being replaced. */
export function sharedSecretKeys(secrets: readonly string[], audience: string | undefined): PlayerKeys {
  const checks = secrets.map((secret) =>
    withFastPath(tokenCheck(secret, audience, ['HS256']), secret, audience),
  )
  return { checksFor: () => checks }
}

/** The algorithm belongs to the key, never to the token. Expiry is judged by `PlayerTokens`, whose clock may be virtual. */
export function tokenCheck(key: string, audience: string | undefined, algorithms?: Algorithm[]): TokenCheck {
  return createVerifier({
    key,
    ignoreExpiration: true,
    ignoreNotBefore: true,
    ...(algorithms && { algorithms }),
    ...(audience !== undefined && { allowedAud: audience, requiredClaims: ['aud'] }),
  })
}

const TRIAL_MS = 3_600_000

/** A token as login services issue them, to try a protected cluster without one. */
export function signPlayerToken(key: string, userId: string, audience?: string): string {
  const claims = { sub: userId, ...(audience !== undefined && { aud: audience }) }
  return createSigner({ key, algorithm: 'HS256', expiresIn: TRIAL_MS })(claims)
}
