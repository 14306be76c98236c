import { silentLogger } from '../base/logger-port.ts'
import { ClusterCredentials, RegionToken } from '../backend/auth/cluster-credentials.ts'
import { signPlayerToken } from '../backend/auth/player-tokens.ts'
import { ClusterSecret, type ClusterValues, renewSecret } from '../backend/regions/cluster-secret.ts'
import { readEnvironment } from '../platform/config/env.ts'
import { regionName } from '../backend/config/parsers.ts'
import { cassandraOptions, tryLoadConfig, type ServerConfig } from '../backend/config/server-config.ts'
import { generateSecret } from '../backend/open-access.ts'
import { systemRuntime } from '../platform/system-runtime.ts'
import { type Command, runCommand, UsageError } from './flags.ts'
import { EXIT_OK, EXIT_USAGE, reportProblems } from './terminal.ts'

const SECRET = {
  name: 'secret',
  description:
    'The servers of one store share a secret, by which they and operators prove themselves. It never has to be copied.',
  flags: {
    renew: {
      description:
        'replace it; servers notice by themselves, and tokens of operators and regions end within a minute',
    },
  },
} satisfies Command

export function secret(argv: readonly string[]): Promise<number> {
  return runCommand(SECRET, argv, ({ flags }) =>
    withStoredValues(async (values) => {
      if (flags.renew) await renewSecret(values, generateSecret(), Date.now())
      else await ClusterSecret.open(values, generateSecret(), systemRuntime(), silentLogger)
      return flags.renew
        ? 'the secret is renewed; make new tokens with `gamemesh token NAME`, and each REGION_TOKEN with `--region`'
        : 'this cluster has a secret; --renew replaces it'
    }),
  )
}

const TOKEN = {
  name: 'token',
  description:
    'Prints a token for an operator, sent as "Authorization: Bearer TOKEN". It holds until `gamemesh secret --renew`.',
  args: '[NAME]',
  flags: {
    read: { description: 'the token can only read' },
    player: {
      description:
        "print instead a player's token, to try a protected cluster without a login service; NAME is the user_id",
    },
    region: {
      parse: regionName,
      description: 'print instead the REGION_TOKEN of a region that has no access to this store',
    },
  },
} satisfies Command

const OPERATOR_NAME = /^[A-Za-z0-9_-]{1,64}$/

export function token(argv: readonly string[]): Promise<number> {
  return runCommand(TOKEN, argv, ({ flags: { read, player, region }, args }) => {
    const [name = ''] = args
    if (region !== undefined && (args.length > 0 || read || player))
      throw new UsageError('--region: takes neither NAME nor --read nor --player')
    if (player && (args.length !== 1 || read)) throw new UsageError('--player: takes one NAME, and no --read')
    if (player) return withServerConfig(async (config) => playerToken(name, config))
    if (region === undefined && (args.length !== 1 || !OPERATOR_NAME.test(name)))
      throw new UsageError('NAME says whose token it is: 1 to 64 letters, digits, "_" and "-"')
    return withStoredValues(async (values) => {
      const credentials = new ClusterCredentials(
        await ClusterSecret.open(values, generateSecret(), systemRuntime(), silentLogger),
      )
      if (region !== undefined) return RegionToken.of(credentials, region)
      return credentials.issue(read ? 'reader' : 'operator', name)
    })
  })
}

function playerToken(userId: string, { playerAudience, getSecrets }: ServerConfig): string {
  const { playerKey } = getSecrets()
  const [key] = playerKey?.kind === 'secrets' ? playerKey.secrets : []
  if (key === undefined)
    throw new UsageError(
      '--player: set PLAYER_KEY to the secret of the servers; if it is an address, only the login service can sign',
    )
  return signPlayerToken(key, userId, playerAudience)
}

/** Prints what `use` makes of the shared values of the store that the environment names. */
function withStoredValues(use: (values: ClusterValues) => Promise<string>): Promise<number> {
  return withServerConfig((config) => useClusterValues(config, use))
}

/** Prints what `use` makes of the configuration in the environment. */
export async function withServerConfig(use: (config: ServerConfig) => Promise<string>): Promise<number> {
  const { environment, invalidLines } = readEnvironment()
  const loaded = tryLoadConfig(environment)
  if (!loaded.ok || invalidLines.length > 0) {
    reportProblems(loaded.ok ? [] : loaded.problems, invalidLines)
    return EXIT_USAGE
  }
  process.stdout.write(`${await use(loaded.config)}\n`)
  return EXIT_OK
}

export async function useClusterValues<T>(
  config: ServerConfig,
  use: (values: ClusterValues) => Promise<T>,
): Promise<T> {
  const { storage } = config
  if (storage.kind === 'embedded') {
    const { withFolderValues } = await import('../backend/storage/embedded/data-folder.ts')
    return withFolderValues(storage.dataDir, silentLogger, use)
  }
  const { withCassandraValues } = await import('../backend/storage/cassandra/open-session-store.ts')
  return withCassandraValues(cassandraOptions(storage, config), systemRuntime(), silentLogger, use)
}
