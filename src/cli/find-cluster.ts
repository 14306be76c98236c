import { resolve } from 'node:path'
import { silentLogger } from '../base/logger-port.ts'
import { cassandraOptions, type ServerConfig, tryLoadConfig } from '../backend/config/server-config.ts'
import { DEFAULT_DATA_DIR, variableGroups } from '../backend/config/variables.ts'
import type { ClusterValues } from '../backend/regions/cluster-secret.ts'
import type { ServerRegistry } from '../backend/regions/discovery/server-registry.ts'
import { hasStore } from '../backend/storage/embedded/data-file.ts'
import { rejectUnfinishedImport } from '../backend/storage/transfer.ts'
import { type Environment, getOrDefault, isSet, readEnvironment } from '../platform/config/env.ts'
import { systemRuntime } from '../platform/system-runtime.ts'
import { closestMatch } from './flags.ts'
import {
  CommandError,
  describeProblems,
  EXIT_OK,
  EXIT_USAGE,
  printNotice,
  SHELL_COMMAND,
} from './terminal.ts'
import { cassandraVariables } from './up/checks.ts'
import { oneServerVariables } from './up/local-servers.ts'
import { readRunningCluster } from './up/running-cluster.ts'

const NEEDS_STORE =
  'this command accesses the store directly and cannot use GAMEMESH_URL; run it on a server in the remote cluster, or unset GAMEMESH_URL to use the local cluster'

/**
 * Finds the cluster that a command acts on. The first match wins:
 *
 * 1. The store that is configured in the environment or `.env`, read the same way as on a server.
 * 2. The embedded store in DATA_DIR.
 * 3. The cluster that `npm start` is running in this directory, unless GAMEMESH_URL is set.
 *
 * A leftover `./data` folder is never used implicitly. If it were, an operator who forgot to set CASSANDRA_HOSTS could
 * revoke development tokens by mistake and leave the production tokens valid.
 *
 * @param alternative another way to specify the cluster, which the error message suggests
 */
export function findCluster(alternative?: string): ServerConfig {
  const { config, source } = requireSource(alternative)
  const { storage } = config
  if (storage.kind !== 'embedded') return config
  if (source === 'DATA_DIR' && !hasStore(storage.dataDir))
    throw new CommandError(`no cluster found: DATA_DIR is ${storage.dataDir}, but that folder has no store`)
  if (source === 'npm start' && process.stderr.isTTY)
    printNotice(`using the local cluster (${storage.dataDir})`)
  return config
}

/** Like `findCluster`, but DATA_DIR does not have to contain a store yet. */
export function findStore(): ServerConfig {
  return requireSource().config
}

function requireSource(alternative?: string): { readonly config: ServerConfig; readonly source: Source } {
  const { config, source, environment } = lookUp()
  const isStoreSpecified =
    source === 'environment' || isSet(environment, 'STORAGE') || isSet(environment, 'DATA_DIR')
  if (isSet(environment, 'GAMEMESH_URL') && !isStoreSpecified) throw new CommandError(NEEDS_STORE, EXIT_USAGE)
  if (source === 'none') throw new CommandError(notFoundMessage(alternative))
  return { config, source }
}

/** Like `findCluster`, but succeeds even if there is no cluster. */
export function loadServerConfig(): ServerConfig {
  return lookUp().config
}

type Source = 'environment' | 'DATA_DIR' | 'npm start' | 'none'

function lookUp(): {
  readonly config: ServerConfig
  readonly source: Source
  readonly environment: Environment
} {
  const { environment, invalidLines } = readEnvironment()
  const source = findSource(environment)
  const loaded = tryLoadConfig(source.environment)
  if (!loaded.ok || invalidLines.length > 0) {
    const lines = describeProblems(loaded.ok ? [] : loaded.problems, invalidLines)
    throw new CommandError(lines.join('\n'), EXIT_USAGE)
  }
  return { config: loaded.config, source: source.name, environment }
}

function findSource(environment: Environment): { readonly name: Source; readonly environment: Environment } {
  const storage = getOrDefault(environment, 'STORAGE', '').toLowerCase()
  const isCassandra = storage === '' ? hasCassandraSettings(environment) : storage !== 'embedded'
  if (isCassandra || oneServerVariables(environment).length > 0) return { name: 'environment', environment }
  const explicit = Object.entries(environment).filter(([name]) => isSet(environment, name))
  const running = readRunningCluster()
  const local = { ...running, ...Object.fromEntries(explicit), STORAGE: 'embedded' }
  if (running && resolveDataDir(running) === resolveDataDir(local))
    return { name: 'npm start', environment: local }
  if (storage !== '') return { name: 'environment', environment }
  const name = isSet(environment, 'DATA_DIR') ? 'DATA_DIR' : 'none'
  return { name, environment: { ...environment, STORAGE: 'embedded' } }
}

/**
 * Whether any Cassandra setting is present. Misspelled settings such as CASSANDRA_HOST are included. Variables of other
 * programs, such as CASSANDRA_HOME, are ignored.
 */
function hasCassandraSettings(environment: Environment): boolean {
  const knownNames = Object.keys(variableGroups.cassandra)
  return cassandraVariables(environment).some((name) => closestMatch(name, knownNames) !== undefined)
}

function resolveDataDir(environment: Environment): string {
  return resolve(getOrDefault(environment, 'DATA_DIR', DEFAULT_DATA_DIR))
}

function notFoundMessage(alternative: string | undefined): string {
  const options = [
    `run "${SHELL_COMMAND} start" in this directory, without variables`,
    'if you started a single server, give this command the same variables, such as IS_MAIN=true',
    ...(alternative === undefined ? [] : [alternative]),
    hasStore(DEFAULT_DATA_DIR)
      ? `set STORAGE=embedded to use the store in ${DEFAULT_DATA_DIR}, or DATA_DIR to use another folder`
      : 'set DATA_DIR to use an embedded store',
    'set CASSANDRA_HOSTS and the other variables of your servers to use Cassandra',
    'with Docker Compose, run the command in a container: docker compose exec main gamemesh ...',
  ]
  return [
    `no cluster found: neither the environment nor .env specifies a store, and no local cluster (main, eu and us) is running in ${process.cwd()}. Do one of the following:`,
    ...options.map((option) => `  - ${option}`),
  ].join('\n')
}

/** Finds the cluster, calls `use` with its configuration, and prints the result. */
export async function withServerConfig(use: (config: ServerConfig) => Promise<string>): Promise<number> {
  process.stdout.write(`${await use(findCluster())}\n`)
  return EXIT_OK
}

/** Opens the store's `ClusterValues` and `ServerRegistry`, calls `use`, and then closes them. */
export async function useClusterValues<T>(
  config: ServerConfig,
  use: (values: ClusterValues, registry: ServerRegistry) => Promise<T>,
): Promise<T> {
  const { storage } = config
  const useIfComplete: typeof use = async (values, registry) => {
    await rejectUnfinishedImport(values)
    return use(values, registry)
  }

  if (storage.kind === 'embedded') {
    const { withFolderValues } = await import('../backend/storage/embedded/data-folder.ts')
    return withFolderValues(storage.dataDir, silentLogger, useIfComplete)
  }
  const { withCassandraValues } = await import('../backend/storage/cassandra/open-session-store.ts')
  return withCassandraValues(cassandraOptions(storage, config), systemRuntime(), silentLogger, useIfComplete)
}
