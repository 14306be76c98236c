import { type ServerConfig, tryLoadConfig } from '#src/backend/config/server-config.ts'
import { variables } from '#src/backend/config/variables.ts'

type Environment = Readonly<Record<string, string>>

/** The time that a server needs after SHUTDOWN_TIMEOUT_SECONDS to close its store and exit. */
const CLOSING_MS = 8_000

/** Meets the server's minimum key length. */
export const PLAYER_KEY = 'the-secret-of-a-login-service-for-tests'

/** Returns the configuration that a server would load from this environment. */
export function parseConfig(environment: Environment): ServerConfig {
  const loaded = tryLoadConfig(environment)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  return loaded.config
}

/** Returns the variables that would stop a server with this environment from starting. */
export function wrongVariables(environment: Environment): string[] {
  const loaded = tryLoadConfig(environment)
  return loaded.ok ? [] : loaded.problems.map(({ source }) => source)
}

/** Returns the longest time that a graceful shutdown can take. */
export function longestStopMs(environment: Environment): number {
  return parseConfig(environment).shutdownTimeoutMs + CLOSING_MS
}

/** Read by the OpenTelemetry SDK. */
const OF_TRACING = ['OTEL_EXPORTER_OTLP_ENDPOINT', 'OTEL_EXPORTER_OTLP_HEADERS']

/** Returns the variables that no server reads. */
export function unknownVariables(environment: Environment): string[] {
  return Object.keys(environment).filter((name) => !(name in variables || OF_TRACING.includes(name)))
}
