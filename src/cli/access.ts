import { silentLogger } from '../base/logger-port.ts'
import { ClusterCredentials, RegionToken } from '../backend/auth/cluster-credentials.ts'
import { signPlayerToken } from '../backend/auth/player-tokens.ts'
import { ClusterSecret, type ClusterValues, renewSecret } from '../backend/regions/cluster-secret.ts'
import { readEnvironment } from '../platform/config/env.ts'
import { regionName } from '../backend/config/parsers.ts'
import { cassandraOptions, tryLoadConfig, type ServerConfig } from '../backend/config/server-config.ts'
import { drawSecret } from '../backend/open-access.ts'
import { systemRuntime } from '../platform/system-runtime.ts'
import { type Command, runCommand, UsageError } from './flags.ts'
import { EXIT_OK, EXIT_WRONG_INPUT, reportProblems } from './terminal.ts'

const SECRET = {
  name: 'secret',
  about:
    'The servers of one store share a secret, by which they and operators prove themselves. It never has to be copied.',
  flags: {
    renew: {
      about:
        'replace it; servers notice by themselves, and tokens of operators and regions end within a minute',
    },
  },
} satisfies Command

export function secret(args: readonly string[]): Promise<number> {
  return runCommand(SECRET, args, ({ flags }) =>
    withStoredValues(async (values) => {
      if (flags.renew) await renewSecret(values, drawSecret(), Date.now())
      else await ClusterSecret.open(values, drawSecret(), systemRuntime(), silentLogger)
      return flags.renew
        ? 'the secret is renewed; make new tokens with `gamemesh token NAME`, and each REGION_TOKEN with `--region`'
        : 'this cluster has a secret; --renew replaces it'
    }),
  )
}

const TOKEN = {
  name: 'token',
  about:
    'Prints a token for an operator, sent as "Authorization: Bearer TOKEN". It holds until `gamemesh secret --renew`.',
  words: '[NAME]',
  flags: {
    read: { about: 'the token can only read' },
    player: {
      about:
        "print instead a player's token, to try a protected cluster without a login service; NAME is the user_id",
    },
    region: {
      parse: regionName,
      about: 'print instead the REGION_TOKEN of a region that has no access to this store',
    },
  },
} satisfies Command

const OPERATOR_NAME = /^[A-Za-z0-9_-]{1,64}$/

export function token(args: readonly string[]): Promise<number> {
  return runCommand(TOKEN, args, ({ flags: { read, player, region }, words }) => {
    const [name = ''] = words
    if (region !== undefined && (words.length > 0 || read || player))
      throw new UsageError('--region: takes neither NAME nor --read nor --player')
    if (player && (words.length !== 1 || read))
      throw new UsageError('--player: takes one NAME, and no --read')
    if (player) return withServerConfig(async (config) => playerToken(name, config))
    if (region === undefined && (words.length !== 1 || !OPERATOR_NAME.test(name)))
      throw new UsageError('NAME says whose token it is: 1 to 64 letters, digits, "_" and "-"')
    return withStoredValues(async (values) => {
      const proofs = new ClusterCredentials(
        await ClusterSecret.open(values, drawSecret(), systemRuntime(), silentLogger),
      )
      if (region !== undefined) return RegionToken.of(proofs, region)
      return proofs.prove(read ? 'reader' : 'operator', name)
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
  const { environment, badLines } = readEnvironment()
  const loaded = tryLoadConfig(environment)
  if (!loaded.ok || badLines.length > 0) {
    reportProblems(loaded.ok ? [] : loaded.problems, badLines)
    return EXIT_WRONG_INPUT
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
