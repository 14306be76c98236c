import { silentLogger } from '../base/logger-port.ts'
import { TOKEN_NAME } from '../backend/auth/cluster-credentials.ts'
import { signPlayerToken } from '../backend/auth/player-tokens.ts'
import { hasExpired, type ListedToken, type TokenRequest } from '../backend/auth/token-list.ts'
import { TokenStore } from '../backend/auth/token-store.ts'
import type { ServerConfig } from '../backend/config/server-config.ts'
import { generateSecret } from '../backend/startup/open-access.ts'
import { ClusterSecret, type ClusterValues } from '../backend/regions/cluster-secret.ts'
import { duration, oneOf, type Parser, quote } from '../platform/config/parsers.ts'
import { systemRuntime } from '../platform/system-runtime.ts'
import { loadServerConfig, useClusterValues, withServerConfig } from './find-cluster.ts'
import {
  closestMatch,
  type Command,
  type CommandLine,
  flagName,
  parseInput,
  runCommand,
  UsageError,
} from './flags.ts'
import { formatTable, formatTime } from './table.ts'
import { EXIT_OK, printNotice } from './terminal.ts'

const MAX_LIFETIME_DAYS = 3_650

/** The error message omits the value, because the user may have passed a secret token instead of the token's name. */
const tokenName: Parser<string> = (value) => {
  if (TOKEN_NAME.test(value)) return value
  throw new Error('a token name must have 1 to 64 characters from A-Z, a-z, 0-9, "_" and "-"')
}

const lifetime: Parser<number> = (value) => {
  try {
    return Math.round(duration(1_000, MAX_LIFETIME_DAYS * 86_400_000)(value))
  } catch {
    throw new Error(`${quote(value)} is not a duration from 1s to ${MAX_LIFETIME_DAYS}d, such as 12h or 30d`)
  }
}

const TOKEN = {
  name: 'token',
  description:
    'Issues, lists and revokes tokens for game servers and operators. Send a token as "Authorization: Bearer TOKEN".',
  args: '[NAME]',
  flags: {
    role: {
      parse: oneOf(['game-server', 'operator']),
      placeholder: 'ROLE',
      description:
        'game-server can manage sessions, players and tickets, and read matches; operator can do everything',
      defaultDescription: 'operator',
    },
    expires: {
      parse: lifetime,
      placeholder: 'DURATION',
      description: 'how long the token is valid, such as 12h or 30d',
      defaultDescription: 'until it is revoked',
    },
    read: { description: 'issue a read-only operator token' },
    list: { description: 'list the tokens by name, role and expiration time' },
    json: { description: 'print the list as JSON' },
    revoke: {
      parse: tokenName,
      placeholder: 'NAME',
      description: 'revoke every token with this name, and close its WebSockets',
    },
    player: { description: 'print a one-hour test token for the player whose user_id is NAME' },
  },
  notes:
    'To rotate a token without downtime, issue one under a new name, deploy it, and then revoke the old name.',
  rejectsRepeats: true,
} satisfies Command

type TokenCommandLine = CommandLine<typeof TOKEN.flags>

/** The flags that select a different action from the default, which is to issue a token. */
const ACTIONS = ['list', 'revoke', 'player'] as const

export function token(argv: readonly string[]): Promise<number> {
  return runCommand(TOKEN, argv, (line) => {
    checkCombination(line)
    const { role = 'operator', expires, read, list, json, revoke, player } = line.flags
    const [name = ''] = line.args
    if (player) {
      process.stdout.write(`${playerToken(name, loadServerConfig())}\n`)
      return EXIT_OK
    }
    if (list) return withTokens(async (store) => formatTokens(await store.list(), json))
    if (revoke !== undefined) return withTokens((store) => revokeName(store, revoke))
    const request: TokenRequest = {
      name: parseInput(tokenName, name),
      role: read ? 'reader' : role,
      lifetimeMs: expires,
    }
    return withTokens((store) => issue(store, request))
  })
}

function checkCombination({ flags, args }: TokenCommandLine): void {
  const action = ACTIONS.find((flag) => flags[flag])
  const conflict = [...ACTIONS, ...(['role', 'expires', 'read'] as const)].find(
    (flag) => flag !== action && flags[flag],
  )
  if (action && conflict)
    throw new UsageError(`${flagName(action)} cannot be combined with ${flagName(conflict)}`)
  if (flags.json && action !== 'list') throw new UsageError('--json requires --list')
  if (flags.read && flags.role === 'game-server')
    throw new UsageError('--read cannot be combined with --role game-server')
  const needsName = action === undefined || action === 'player'
  if (needsName && args.length === 0) throw new UsageError('NAME is missing, as in "token alice"')
  if (!needsName && args.length > 0) throw new UsageError(`${flagName(action)} takes no other arguments`)
}

async function issue(store: TokenStore, request: TokenRequest): Promise<string> {
  const { name } = request
  const { bearerToken, token: issued, isNew, list } = await store.issue(request)
  const hasOthers = list.current.tokens.some(
    (other) => other !== issued && other.name === name && !hasExpired(other, issued.createdAtMs),
  )
  if (!isNew) printNotice(`this is the existing token for "${name}"; to get a different one, use a new name`)
  else if (hasOthers)
    printNotice(`"${name}" has other tokens, which stay valid; --revoke revokes all of them`)
  return bearerToken
}

async function revokeName(store: TokenStore, name: string): Promise<string> {
  const { list, revoked } = await store.revoke(name)
  if (revoked.length > 0)
    return `Revoked ${revoked.length} ${revoked.length === 1 ? 'token' : 'tokens'} named "${name}". The change reaches every server within 15 seconds.`
  const similar = closestMatch(
    name,
    list.current.tokens.map((listed) => listed.name),
  )
  const suggestion = similar === undefined ? '' : ` Did you mean "${similar}"?`
  return `No token is named "${name}".${suggestion}`
}

function formatTokens(tokens: readonly ListedToken[], isJson: boolean): string {
  const nowMs = Date.now()
  const views = tokens
    .toSorted((a, b) => a.name.localeCompare(b.name, 'en'))
    .map((listed) => ({
      name: listed.name,
      role: listed.role === 'reader' ? 'operator' : listed.role,
      read_only: listed.role === 'reader',
      status: hasExpired(listed, nowMs) ? 'expired' : 'active',
      created_at: formatTime(listed.createdAtMs),
      expires_at: listed.expiresAtMs === undefined ? null : formatTime(listed.expiresAtMs),
    }))
  if (isJson) return JSON.stringify({ tokens: views }, undefined, 2)
  if (views.length === 0) return 'No tokens are listed.'
  const headers = ['NAME', 'ROLE', 'STATUS', 'CREATED', 'EXPIRES']
  const rows = views.map((view) => [
    view.name,
    view.read_only ? `${view.role} (read-only)` : view.role,
    view.status,
    view.created_at,
    view.expires_at ?? 'never',
  ])
  return formatTable(headers, rows)
}

function playerToken(userId: string, { playerAudience, playerIssuer, getSecrets }: ServerConfig): string {
  const { playerKey } = getSecrets()
  const [key] = playerKey?.kind === 'secrets' ? playerKey.secrets : []
  if (key === undefined)
    throw new UsageError(
      "--player: set PLAYER_KEY to the servers' secret; if PLAYER_KEY is a URL, only your login service can sign tokens",
    )
  return signPlayerToken(key, userId, playerAudience, playerIssuer)
}

function readSecret(values: ClusterValues): Promise<ClusterSecret> {
  return ClusterSecret.open(values, generateSecret(), systemRuntime(), silentLogger)
}

function withTokens(use: (store: TokenStore) => Promise<string>): Promise<number> {
  return withServerConfig((config) =>
    useClusterValues(config, (values) =>
      use(new TokenStore(values, () => readSecret(values), systemRuntime())),
    ),
  )
}
