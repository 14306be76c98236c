import { createPublicKey } from 'node:crypto'
import { z } from 'zod'
import { errorMessage } from '../../base/errors.ts'
import { isObject, tryParseJson } from '../../base/exact-json.ts'
import type { Logger } from '../../base/logger-port.ts'
import { type Runtime, withDeadline } from '../../base/runtime-port.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import { createTokenVerifier, type PlayerKeys, type TokenVerifier } from './player-tokens.ts'

/** Keys older than this are refreshed in the background. */
const REFRESH_INTERVAL_MS = 60_000
/**
 * A token with an unknown key ID triggers a fetch of the keys. This minimum interval between fetches keeps forged
 * tokens from flooding the login service.
 */
const MIN_FETCH_INTERVAL_MS = 10_000
const FETCH_TIMEOUT_MS = 3_000
const MAX_KEYS = 100
/**
 * A token without a key ID is checked against every key. Such a token is rejected if the key count exceeds this limit.
 */
const MAX_CANDIDATE_KEYS = 4

export interface LoginServiceDeps {
  readonly address: string
  readonly audience: string | undefined
  /**
   * Fetches the key set and resolves with the body of a 200 response. It must limit the body size and must
   * not follow redirects.
   */
  readonly load: (address: string, signal: AbortSignal) => Promise<string>
  readonly runtime: Runtime
  readonly log: Logger
}

interface LoginKey {
  readonly id: string | undefined
  readonly verify: TokenVerifier
}

/** The public keys that the login service publishes as a JSON Web Key Set (RFC 7517). */
export class LoginServiceKeys implements PlayerKeys {
  readonly #deps: LoginServiceDeps
  #keys: readonly LoginKey[] | undefined
  #refreshedAtMs = Number.NEGATIVE_INFINITY
  #pendingRefresh: Promise<void> | undefined
  #hasFailed = false

  constructor(deps: LoginServiceDeps) {
    this.#deps = deps
  }

  verifiersFor(token: string): readonly TokenVerifier[] | Promise<readonly TokenVerifier[]> {
    const id = readKeyId(token)
    const ageMs = this.#deps.runtime.monotonicNowMs() - this.#refreshedAtMs
    const cachedVerifiers = this.#findVerifiers(id)
    if (cachedVerifiers.length > 0) {
      if (ageMs > REFRESH_INTERVAL_MS) void this.#refreshKeys()
      return cachedVerifiers
    }
    if (ageMs < MIN_FETCH_INTERVAL_MS && !this.#pendingRefresh) return this.#findVerifiersOrThrow(id)
    return this.#refreshKeys().then(() => this.#findVerifiersOrThrow(id))
  }

  /** Throws a 503 error if the keys have not loaded yet. A 401 error would make the client abandon its session. */
  #findVerifiersOrThrow(id: string | undefined): readonly TokenVerifier[] {
    if (!this.#keys)
      throw new RequestRejectedError(
        'login_unavailable',
        'the server cannot verify tokens yet; try again shortly',
      )
    return this.#findVerifiers(id)
  }

  #findVerifiers(id: string | undefined): readonly TokenVerifier[] {
    const keys = this.#keys ?? []
    const matchingKeys = id === undefined ? keys : keys.filter((key) => key.id === id)
    return matchingKeys.length > MAX_CANDIDATE_KEYS ? [] : matchingKeys.map(({ verify }) => verify)
  }

  /**
   * Fetches the keys again. If the fetch fails, the promise still resolves and the previous keys stay in use.
   */
  #refreshKeys(): Promise<void> {
    this.#pendingRefresh ??= this.#fetchKeys().finally(() => {
      this.#refreshedAtMs = this.#deps.runtime.monotonicNowMs()
      this.#pendingRefresh = undefined
    })
    return this.#pendingRefresh
  }

  async #fetchKeys(): Promise<void> {
    const { address, audience, load, runtime, log } = this.#deps
    try {
      const json = await withDeadline(runtime, FETCH_TIMEOUT_MS, ({ signal }) => load(address, signal))
      const keys = parseKeySet(json, audience)
      if (keys.length === 0) throw new Error('the key set contains no public signing key')
      this.#keys = keys
      if (this.#hasFailed) log.info("the login service's keys are available again", { address })
      this.#hasFailed = false
    } catch (error) {
      if (!this.#hasFailed)
        log.warn("failed to fetch the login service's keys; any previously fetched keys stay in use", {
          address,
          error: errorMessage(error),
          remedy: "check that PLAYER_KEY is the HTTPS URL of the login service's JSON Web Key Set",
        })
      this.#hasFailed = true
    }
  }
}

const jwkSchema = z.looseObject({ kty: z.string(), kid: z.string().optional().catch(undefined) })
const jwksSchema = z.object({ keys: z.array(z.unknown()) })

/** Skips symmetric keys, encryption keys and unsupported key types. */
function parseKeySet(json: string, audience: string | undefined): LoginKey[] {
  const { keys } = jwksSchema.parse(JSON.parse(json))
  const keyCount = Math.min(keys.length, MAX_KEYS)
  return keys.slice(0, keyCount).flatMap((entry) => {
    const key = jwkSchema.safeParse(entry).data
    if (!key || key.kty === 'oct' || (key['use'] ?? 'sig') !== 'sig') return []
    try {
      const pem = createPublicKey({ key, format: 'jwk' }).export({ type: 'spki', format: 'pem' })
      return [{ id: key.kid, verify: createTokenVerifier(pem, { audience, keyCount }) }]
    } catch {
      return []
    }
  })
}

function readKeyId(token: string): string | undefined {
  const header = tryParseJson(Buffer.from(token.split('.', 1)[0] ?? '', 'base64url').toString())
  return isObject(header) && typeof header['kid'] === 'string' ? header['kid'] : undefined
}
