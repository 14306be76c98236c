import { silentLogger } from '../base/logger-port.ts'
import { ClusterSecret, type ClusterValues, renewSecret } from '../backend/regions/cluster-secret.ts'
import { readEnvironment } from '../platform/config/env.ts'
import { cassandraOptions, tryLoadConfig, type ServerConfig } from '../backend/config/server-config.ts'
import { generateSecret } from '../backend/open-access.ts'
import { systemRuntime } from '../platform/system-runtime.ts'
import { type Command, runCommand } from './flags.ts'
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
