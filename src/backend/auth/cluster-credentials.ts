import { createHmac, timingSafeEqual } from 'node:crypto'

/**
 * Servers, game servers and operators authenticate with a bearer token of the form `CLAIM.MAC`, where the MAC is
 * derived from the cluster secret. The secret itself is never sent. There are two kinds of claims:
 *
 * - `ROLE-NAME` is for Gamemesh servers. It does not expire, because clocks can be wrong.
 * - `ROLE-NAME.ID.EXPIRATION` is for game servers and operators. A missing ID or expiration is written as 0.
 */

export interface CredentialSecrets {
  /** The secret that signs new credentials. */
  readonly current: Uint8Array
  /**
   * The secrets that verify credentials. Shortly after a rotation, both the old and the new secret are
   * accepted.
   */
  readonly accepted: readonly Uint8Array[]
  /**
   * A secret in `accepted` that is valid only for server credentials. Game server and operator tokens signed
   * with this secret are rejected.
   */
  readonly serverOnlySecret?: Uint8Array | undefined
}

/**
 * - `register`: a regional server can register under the named region.
 * - `forward`: a main server can forward session starts to the named region.
 * - `game-server`: a game server can manage sessions and players.
 * - `operator` and `reader`: a person has full or read-only access.
 */
const ROLES = ['register', 'forward', 'operator', 'reader', 'game-server'] as const
export type AuthenticatedRole = (typeof ROLES)[number]

export interface TokenAttributes {
  /** The token's ID in the token list. */
  readonly id?: number | undefined
  readonly expiresAtMs?: number | undefined
}

export interface AuthenticatedClaim extends TokenAttributes {
  readonly role: AuthenticatedRole
  readonly name: string
}

export const TOKEN_NAME = /^[\w-]{1,64}$/
const CREDENTIAL =
  /^(?<claim>(?<role>register|forward|operator|reader|game-server)-(?<name>[\w-]{1,64})(?:\.(?<id>\d{1,16})\.(?<expiration>\d{1,16}))?)\.(?<mac>[\w-]{43})$/
/** Long enough to tolerate clock skew between the CLI and a server. */
const TEMPORARY_LIFETIME_MS = 300_000

export type Credentials = Pick<ClusterCredentials, 'issue' | 'verify'>

export class ClusterCredentials {
  readonly #secrets: CredentialSecrets

  constructor(secrets: CredentialSecrets) {
    this.#secrets = secrets
  }

  issue(role: AuthenticatedRole, name: string, terms?: TokenAttributes): string {
    const claim = terms ? `${role}-${name}.${terms.id ?? 0}.${terms.expiresAtMs ?? 0}` : `${role}-${name}`
    return `${claim}.${hmac(this.#secrets.current, claim).toString('base64url')}`
  }

  /** Issues a short-lived token for the CLI's own requests. The token is not added to the token list. */
  issueTemporary(role: 'operator' | 'reader', name: string, nowMs: number): string {
    return this.issue(role, name, { expiresAtMs: nowMs + TEMPORARY_LIFETIME_MS })
  }

  /** Returns the token's claim, or undefined if its MAC is invalid. Does not check expiration or revocation. */
  verify(token: string): AuthenticatedClaim | undefined {
    const parts = CREDENTIAL.exec(token)?.groups ?? {}
    const role = ROLES.find((known) => known === parts['role'])
    if (!role) return undefined
    const { claim = '', name = '', id, expiration, mac = '' } = parts
    const actual = Buffer.from(mac, 'base64url')
    const excludedSecret =
      role === 'register' || role === 'forward' ? undefined : this.#secrets.serverOnlySecret
    const isValid = this.#secrets.accepted.some(
      (secret) => secret !== excludedSecret && timingSafeEqual(hmac(secret, claim), actual),
    )
    if (!isValid) return undefined
    return { role, name, id: Number(id) || undefined, expiresAtMs: Number(expiration) || undefined }
  }
}

/** Returns true if the token has the form of a cluster credential, whether or not it is valid. */
export function isClusterToken(token: string): boolean {
  return CREDENTIAL.test(token)
}

function hmac(secret: Uint8Array, claim: string): Buffer {
  return createHmac('sha256', secret).update(claim).digest()
}
