import { createPublicKey } from 'node:crypto'
import { z } from 'zod'
import { errorMessage } from '../../base/errors.ts'
import type { Logger } from '../../base/logger-port.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import { createTokenVerifier, type PlayerKeys, type TokenVerifier } from './player-tokens.ts'

/** Fetched again after this time, in the background. */
const FRESH_MS = 60_000
/** A token with an unknown key id starts a fetch at most this often: strangers can send as many as they like. */
const LEAST_PAUSE_MS = 10_000
const FETCH_TIMEOUT_MS = 3_000
const MAX_KEYS = 100
/** A token without a key id is tried with all keys, if they are not more. */
const MAX_TRIED = 4

export interface LoginServiceDeps {
  readonly address: string
  readonly audience: string | undefined
  /** Resolves with the body of a 200; bounded in size, and without following redirects. */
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
  readonly #parts: LoginServiceDeps
  #keys: readonly LoginKey[] | undefined
  #refreshedAtMs = Number.NEGATIVE_INFINITY
  #refreshing: Promise<void> | undefined
  #hasFailed = false

  constructor(parts: LoginServiceDeps) {
    this.#parts = parts
  }

  verifiersFor(token: string): readonly TokenVerifier[] | Promise<readonly TokenVerifier[]> {
    const id = keyIdOf(token)
    const ageMs = this.#parts.runtime.monotonicNowMs() - this.#refreshedAtMs
    const known = this.#fitting(id)
    if (known.length > 0) {
      if (ageMs > FRESH_MS) void this.#refresh()
      return known
    }
    if (ageMs < LEAST_PAUSE_MS && !this.#refreshing) return this.#certainlyFitting(id)
    return this.#refresh().then(() => this.#certainlyFitting(id))
  }

  /** Without keys no token can be checked. A client whose token is refused gives its session up. */
  #certainlyFitting(id: string | undefined): readonly TokenVerifier[] {
    if (!this.#keys) throw new RequestRejectedError('login_unavailable', 'no token can be checked yet')
    return this.#fitting(id)
  }

  #fitting(id: string | undefined): readonly TokenVerifier[] {
    const keys = this.#keys ?? []
    const fitting = id === undefined ? keys : keys.filter((key) => key.id === id)
    return fitting.length > MAX_TRIED ? [] : fitting.map(({ verify }) => verify)
  }

  /** Never rejects: with a failed fetch the keys stay as they were. */
  #refresh(): Promise<void> {
    this.#refreshing ??= this.#load().finally(() => {
      this.#refreshedAtMs = this.#parts.runtime.monotonicNowMs()
      this.#refreshing = undefined
    })
    return this.#refreshing
  }

  async #load(): Promise<void> {
    const { address, audience, load, runtime, log } = this.#parts
    const deadline = runtime.deadline(FETCH_TIMEOUT_MS)
    try {
      const keys = readKeySet(await load(address, deadline.signal), audience)
      if (keys.length === 0) throw new Error('it has no public key for signatures')
      this.#keys = keys
      if (this.#hasFailed) log.info('the keys of the login service can be read again', { address })
      this.#hasFailed = false
    } catch (error) {
      if (!this.#hasFailed)
        log.warn('the keys of the login service cannot be read; the last ones stay in use', {
          address,
          error: errorMessage(error),
          remedy: 'PLAYER_KEY must be the https address of its JSON Web Key Set',
        })
      this.#hasFailed = true
    } finally {
      deadline.dispose()
    }
  }
}

const webKey = z.looseObject({ kty: z.string() })
const keySet = z.object({ keys: z.array(z.unknown()) })

/** Keys of kinds that are not supported, private or shared ones, and those for encryption are left out. */
function readKeySet(text: string, audience: string | undefined): LoginKey[] {
  const { keys } = keySet.parse(JSON.parse(text))
  const keyCount = Math.min(keys.length, MAX_KEYS)
  return keys.slice(0, keyCount).flatMap((given) => {
    const key = webKey.safeParse(given).data
    if (!key || key.kty === 'oct' || (key['use'] ?? 'sig') !== 'sig') return []
    const { kid } = key
    try {
      const pem = createPublicKey({ key, format: 'jwk' }).export({ type: 'spki', format: 'pem' })
      return [
        {
          id: typeof kid === 'string' ? kid : undefined,
          verify: createTokenVerifier(pem, { audience, keyCount }),
        },
      ]
    } catch {
      return []
    }
  })
}

function keyIdOf(token: string): string | undefined {
  try {
    const header: unknown = JSON.parse(Buffer.from(token.split('.', 1)[0] ?? '', 'base64url').toString())
    return typeof header === 'object' && header !== null && 'kid' in header && typeof header.kid === 'string'
      ? header.kid
      : undefined
  } catch {
    return undefined
  }
}
