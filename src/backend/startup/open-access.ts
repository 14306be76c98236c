import { createHmac, randomBytes, randomUUID } from 'node:crypto'
import type { ReportDiscard } from '../../base/discards.ts'
import type { Lifecycle } from '../../base/lifecycle.ts'
import type { Logger } from '../../base/logger-port.ts'
import type { Runtime } from '../../base/runtime-port.ts'
import { isLoopback } from '../../platform/config/parsers.ts'
import { ClusterCredentials } from '../auth/cluster-credentials.ts'
import type { GuestTokens } from '../auth/guest-tokens.ts'
import type { PlayerTokens } from '../auth/player-tokens.ts'
import { TokenCache } from '../auth/token-store.ts'
import { ClusterSecret, type ClusterValues, isProtected, setProtected } from '../regions/cluster-secret.ts'
import { ClusterProtectedError } from '../regions/errors.ts'
import type { RegionClient } from '../regions/ports.ts'
import type { ComposeDeps } from '../wiring/deps.ts'
import { devHooks } from '../config/dev-hooks.ts'
import type { PlayerKey } from '../config/parsers.ts'
import type { ServerConfig } from '../config/server-config.ts'

const SECRET_BYTES = 32
const MAX_KEY_SET_BYTES = 256 * 1024

export interface OpenAccessDeps {
  readonly values: ClusterValues
  readonly client: RegionClient
  readonly runtime: Runtime
  readonly log: Logger
  readonly lifecycle: Lifecycle
  readonly reportDiscard: ReportDiscard
}

export function generateSecret(): string {
  return randomBytes(SECRET_BYTES).toString('base64url')
}

/**
 * Sets up authentication: loads the cluster secret, the token list and, if PLAYER_KEY is set, the keys for
 * player tokens.
 */
export async function openAccess(
  config: ServerConfig,
  { values, client, runtime, log, lifecycle, reportDiscard }: OpenAccessDeps,
): Promise<
  Pick<ComposeDeps, 'credentials' | 'tokens' | 'playerTokens' | 'guestTokens' | 'isLocked'> & {
    readonly secret: ClusterSecret
  }
> {
  const { playerKey } = config.getSecrets()
  if (playerKey) await setProtected(values, true)
  else if (await isProtected(values))
    throw new ClusterProtectedError('this cluster requires authentication, but PLAYER_KEY is not set')
  const secret = await ClusterSecret.open(values, generateSecret(), runtime, log)
  await secret.joinRenewal()
  const tokens = await TokenCache.open({ values, reportDiscard, runtime, log })
  // Start polling only after the last query, because the caller retries this function if a query fails.
  secret.start()
  lifecycle.opened('cluster secret', () => secret.stop())
  tokens.start()
  lifecycle.opened('token list', () => tokens.stop())
  const credentials = new ClusterCredentials(secret)
  if (playerKey) {
    const guestSecret = findGuestSecret(playerKey, config, secret)
    return {
      credentials,
      tokens,
      secret,
      playerTokens: await openPlayerTokens(playerKey, guestSecret, config, { client, runtime, log }),
      ...(guestSecret && { guestTokens: await openGuestTokens(guestSecret, config, runtime) }),
    }
  }
  // Authentication is on or off for the whole cluster, so one warning is enough.
  const level = config.role === 'main' ? 'warn' : 'debug'
  const exception = isLoopback(config.host)
    ? ''
    : ', but operator routes such as relocate require a token from `gamemesh token NAME`'
  log[level](
    `player authentication is off: anyone who can reach this server can start and end sessions${exception}`,
    {
      remedy: 'set PLAYER_KEY before you expose this server; see docs/operate/keys-and-tokens.md',
    },
  )
  return { credentials, tokens, secret, isLocked: () => secret.isProtected }
}

/** Returns the secret that signs guests' tokens, or undefined if this server has no guests. */
function findGuestSecret(key: PlayerKey, config: ServerConfig, secret: ClusterSecret): string | undefined {
  if (key.kind === 'secrets') return config.allowsGuests ? key.secrets[0] : undefined
  // On Cassandra, a development server could be part of a production cluster.
  if (!devHooks.allowsTestPlayers || config.storage.kind !== 'embedded') return undefined
  // A random secret would cost the test players their seats at every restart.
  return createHmac('sha256', secret.current).update('test players').digest('hex')
}

/** Imports the JWT library lazily, because a server without PLAYER_KEY does not need it. */
async function openPlayerTokens(
  key: PlayerKey,
  guestSecret: string | undefined,
  { playerAudience: audience, playerIssuer: issuer }: ServerConfig,
  { client, runtime, log }: Pick<OpenAccessDeps, 'client' | 'runtime' | 'log'>,
): Promise<PlayerTokens> {
  const { PlayerTokens: Tokens, sharedSecretKeys } = await import('../auth/player-tokens.ts')
  const now = () => runtime.wallNowMs()
  if (key.kind === 'secrets') return new Tokens(sharedSecretKeys(key.secrets, audience), now, issuer)
  const { LoginServiceKeys } = await import('../auth/login-service-keys.ts')
  const load = async (url: string, signal: AbortSignal) => {
    const { status, body } = await client.send({
      method: 'GET',
      url,
      headers: { accept: 'application/json' },
      signal,
      maxResponseBytes: MAX_KEY_SET_BYTES,
    })
    if (status !== 200) throw new Error(`the login service responded with status ${status}`)
    return body
  }
  const loginKeys = new LoginServiceKeys({ address: key.address, audience, load, runtime, log })
  if (!guestSecret) return new Tokens(loginKeys, now, issuer)

  const { hasGuestClaim } = await import('../auth/guest-tokens.ts')
  const guestKeys = sharedSecretKeys([guestSecret], audience)
  const verifiersFor = (token: string) => (hasGuestClaim(token) ? guestKeys : loginKeys).verifiersFor(token)
  return new Tokens({ verifiersFor }, now, issuer)
}

async function openGuestTokens(
  secret: string,
  { playerAudience: audience, playerIssuer: issuer }: ServerConfig,
  runtime: Runtime,
): Promise<GuestTokens> {
  const { GuestTokens: Tokens } = await import('../auth/guest-tokens.ts')
  // The runtime's consecutive IDs can share a prefix, so guests would look alike in a game that shortens their IDs.
  return new Tokens({ secret, audience, issuer, wallNowMs: () => runtime.wallNowMs(), newId: randomUUID })
}
