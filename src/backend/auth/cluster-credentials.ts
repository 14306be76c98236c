import { createHmac, timingSafeEqual } from 'node:crypto'

/**
 * Servers and operators prove themselves by a text derived from the cluster's secret: `ROLE-NAME.MAC`, sent as a Bearer
 * token. The secret never travels, and a proof is worth nothing for another role or name. Proofs do not expire, because
 * clocks may be wrong; a renewed secret ends them.
 */

export interface CredentialSecrets {
  /** The secret to make proofs with. */
  readonly proving: Uint8Array
  /** The secrets whose proofs count: two for a while after a renewal. */
  readonly accepted: readonly Uint8Array[]
  /** One of `accepted` that does not count for operators' tokens. */
  readonly serversOnly?: Uint8Array | undefined
}

/** `register` may register the region NAME, `forward` may forward starts to it. `operator` and `reader` are people. */
export type AuthenticatedRole = 'register' | 'forward' | 'operator' | 'reader'

export interface AuthenticatedClaim {
  readonly role: AuthenticatedRole
  readonly name: string
}

const CREDENTIAL = /^(register|forward|operator|reader)-([A-Za-z0-9_-]{1,64})\.([\w-]{43})$/
export const REGION_TOKEN = /^register-([a-z0-9-]{1,32})\.[\w-]{43},forward-\1\.[\w-]{43}$/

export type Credentials = Pick<ClusterCredentials, 'prove' | 'claimOf'>

export class ClusterCredentials {
  readonly #secrets: CredentialSecrets

  constructor(secrets: CredentialSecrets) {
    this.#secrets = secrets
  }

  prove(role: AuthenticatedRole, name: string): string {
    const claim = `${role}-${name}`
    return `${claim}.${hmac(this.#secrets.proving, claim).toString('base64url')}`
  }

  /** What the token proves; undefined if nothing. */
  claimOf(token: string): AuthenticatedClaim | undefined {
    const [, role, name = '', mac = ''] = CREDENTIAL.exec(token) ?? []
    if (!isRole(role)) return undefined
    const given = Buffer.from(mac, 'base64url')
    const excluded = role === 'operator' || role === 'reader' ? this.#secrets.serversOnly : undefined
    const isProven = this.#secrets.accepted.some(
      (secret) => secret !== excluded && timingSafeEqual(hmac(secret, `${role}-${name}`), given),
    )
    return isProven ? { role, name } : undefined
  }
}

function hmac(secret: Uint8Array, claim: string): Buffer {
  return createHmac('sha256', secret).update(claim).digest()
}

function isRole(text: string | undefined): text is AuthenticatedRole {
  return text === 'register' || text === 'forward' || text === 'operator' || text === 'reader'
}

/**
 * What a region without access to the cluster's store needs: its proof for main, and main's proof for it. `gamemesh token
 * --region` prints the text.
 */
export class RegionToken {
  readonly #register: string
  readonly #forward: string

  constructor(text: string) {
    const [register = '', forward = ''] = text.split(',')
    this.#register = register
    this.#forward = forward
  }

  static of(proofs: ClusterCredentials, region: string): string {
    return [proofs.prove('register', region), proofs.prove('forward', region)].join(',')
  }

  /** Adds the token to the proofs of the region's own store. */
  extend(own: Credentials): Credentials {
    return {
      prove: (role, name) => (role === 'register' ? this.#register : own.prove(role, name)),
      claimOf: (token) =>
        isEqual(token, this.#forward)
          ? { role: 'forward', name: regionOf(this.#forward) }
          : own.claimOf(token),
    }
  }
}

function isEqual(a: string, b: string): boolean {
  const [first, second] = [Buffer.from(a), Buffer.from(b)]
  return first.length === second.length && timingSafeEqual(first, second)
}

function regionOf(forwardCredential: string): string {
  return CREDENTIAL.exec(forwardCredential)?.[2] ?? ''
}
