import type { Environment } from '#src/platform/config/env.ts'
import { loadConfig, tryLoadConfig } from '#src/backend/config/server-config.ts'
import type { CassandraConfig } from '#src/backend/config/server-config.ts'

/** Loads a valid environment as plain data that tests can compare. */
export function loaded(environment: Environment) {
  const { getSecrets, ...config } = loadConfig(environment)
  return { config, secrets: getSecrets() }
}

export function loadCassandra(environment: Environment): CassandraConfig {
  const { storage } = loaded(environment).config
  if (storage.kind !== 'cassandra') throw new Error('the environment does not choose Cassandra')
  return storage
}

/** Returns the configuration errors of an environment, keyed by variable name. */
export function findProblems(environment: Environment): Record<string, string> {
  const result = tryLoadConfig(environment)
  return result.ok ? {} : Object.fromEntries(result.problems.map(({ source, message }) => [source, message]))
}
