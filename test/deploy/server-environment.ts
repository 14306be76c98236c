import { type ServerConfig, tryLoadConfig } from '../../src/backend/config/server-config.ts'
import { variables } from '../../src/backend/config/variables.ts'

type Environment = Readonly<Record<string, string>>

/** What a server takes after SHUTDOWN_TIMEOUT_SECONDS to close its store and to end. */
const CLOSING_MS = 8_000

/** As long as the server asks for. */
export const PLAYER_KEY = 'the-secret-of-a-login-service-for-tests'

/** The configuration that a server has with this environment. */
export function parseConfig(environment: Environment): ServerConfig {
  const loaded = tryLoadConfig(environment)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  return loaded.config
}

/** The variables that keep a server with this environment from starting. */
export function wrongVariables(environment: Environment): string[] {
  const loaded = tryLoadConfig(environment)
  return loaded.ok ? [] : loaded.problems.map(({ source }) => source)
}

/** The time that a server takes at most to end by itself. */
export function longestStopMs(environment: Environment): number {
  return parseConfig(environment).shutdownTimeoutMs + CLOSING_MS
}

/** Read by the OpenTelemetry SDK. */
const OF_TRACING = ['OTEL_EXPORTER_OTLP_ENDPOINT', 'OTEL_EXPORTER_OTLP_HEADERS']

/** Names that no server reads. */
export function unknownVariables(environment: Environment): string[] {
  return Object.keys(environment).filter((name) => !(name in variables || OF_TRACING.includes(name)))
}
