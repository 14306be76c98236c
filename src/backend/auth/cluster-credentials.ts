import { createHmac, timingSafeEqual } from 'node:crypto'

/**
 * Servers and operators authenticate with a bearer token of the form `ROLE-NAME.MAC`, where the MAC is derived from
 * the cluster secret. The secret itself is never sent, and a credential is valid for only one role and name.
 * Credentials do not expire, because clocks can be wrong. Rotating the secret revokes them.
 */

export interface CredentialSecrets {
  /** The secret that signs new credentials. */
  readonly proving: Uint8Array
  /**
   * The secrets that verify credentials. Shortly after a rotation, both the old and the new secret are
   * accepted.
   */
  readonly accepted: readonly Uint8Array[]
  /**
   * If set, this entry of `accepted` verifies only server credentials. Operator tokens signed with it are
   * rejected.
   */
  readonly serverOnlySecret?: Uint8Array | undefined
}

/**
 * - `register`: a regional server can register under the named region.
 * - `forward`: a main server can forward session starts to the named region.
 * - `game-server`: a game server can manage sessions and players.
 * - `operator` and `reader`: a person has full or read-only access.
 */
export type AuthenticatedRole = 'register' | 'forward' | 'operator' | 'reader' | 'game-server'

export interface AuthenticatedClaim {
  readonly role: AuthenticatedRole
  readonly name: string
}

const CREDENTIAL = /^(register|forward|operator|reader|game-server)-([A-Za-z0-9_-]{1,64})\.([\w-]{43})$/
export const REGION_TOKEN = /^register-([a-z0-9-]{1,32})\.[\w-]{43},forward-\1\.[\w-]{43}$/

export type Credentials = Pick<ClusterCredentials, 'issue' | 'verify'>

export class ClusterCredentials {
  readonly #secrets: CredentialSecrets

  constructor(secrets: CredentialSecrets) {
    this.#secrets = secrets
  }

  issue(role: AuthenticatedRole, name: string): string {
    const claim = `${role}-${name}`
    return `${claim}.${hmac(this.#secrets.proving, claim).toString('base64url')}`
  }

  /** Returns the role and name in the token, or undefined if the token is invalid. */
  verify(token: string): AuthenticatedClaim | undefined {
    const [, role, name = '', mac = ''] = CREDENTIAL.exec(token) ?? []
    if (!isRole(role)) return undefined
    const actual = Buffer.from(mac, 'base64url')
    const excludedSecret =
      role === 'register' || role === 'forward' ? undefined : this.#secrets.serverOnlySecret
    const isValid = this.#secrets.accepted.some(
      (secret) => secret !== excludedSecret && timingSafeEqual(hmac(secret, `${role}-${name}`), actual),
    )
    return isValid ? { role, name } : undefined
  }
}

function hmac(secret: Uint8Array, claim: string): Buffer {
  return createHmac('sha256', secret).update(claim).digest()
}

function isRole(value: string | undefined): value is AuthenticatedRole {
  return (
    value === 'register' ||
    value === 'forward' ||
    value === 'operator' ||
    value === 'reader' ||
    value === 'game-server'
  )
}

/**
 * The credentials for a region that has a separate store and therefore cannot read the cluster secret. The
 * token contains a `register` credential, which the region sends to the main server, and a `forward`
 * credential, which the region expects from the main server. `gamemesh token --region` prints the token.
 */
export class RegionToken {
  readonly #register: string
  readonly #forward: string

  constructor(token: string) {
    const [register = '', forward = ''] = token.split(',')
    this.#register = register
    this.#forward = forward
  }

  static of(credentials: ClusterCredentials, region: string): string {
    return [credentials.issue('register', region), credentials.issue('forward', region)].join(',')
  }

  /** Combines this token with the credentials derived from the region's own store. */
  extend(local: Credentials): Credentials {
    return {
      issue: (role, name) => (role === 'register' ? this.#register : local.issue(role, name)),
      verify: (token) =>
        isEqual(token, this.#forward)
          ? { role: 'forward', name: parseRegion(this.#forward) }
          : local.verify(token),
    }
  }
}

function isEqual(a: string, b: string): boolean {
  const [first, second] = [Buffer.from(a), Buffer.from(b)]
  return first.length === second.length && timingSafeEqual(first, second)
}

function parseRegion(forwardCredential: string): string {
  return CREDENTIAL.exec(forwardCredential)?.[2] ?? ''
}
