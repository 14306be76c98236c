import { errorMessage } from '../base/errors.ts'
import { type Environment, type LoadedEnvironment, readEnvironment } from '../platform/config/env.ts'
import { tryLoadConfig, type ServerConfig } from '../backend/config/server-config.ts'
import { findUnreadableFiles } from '../backend/config/cross-variable-rules.ts'
import { describeListenError } from '../platform/listen-error.ts'
import { ClusterProtectedError } from '../backend/regions/errors.ts'
import { SettingsMismatchError } from '../backend/sessions/errors.ts'
import type { ServerOptions } from '../backend/server.ts'
import { runMain } from './run-main.ts'
import type { OnListening } from './run-server.ts'
import { settingsCommand } from './settings.ts'
import { EXIT_FAILED, EXIT_OK, EXIT_USAGE, reportProblems, printNotice } from './terminal.ts'
import { setMissingV8Flags } from './v8-flags.ts'

export interface ServeOptions<Game = unknown> extends ServerOptions<Game> {
  /** Values for the variables that are in neither the environment nor `.env`. */
  readonly defaults?: Environment
}

/**
 * Runs a server as `gamemesh serve` does: it reads `.env`, tunes V8, prints startup errors, and shuts down on SIGTERM
 * or SIGINT. Resolves when the server has stopped or failed to start. The process then exits within 3 seconds.
 *
 * @example
 * ```ts
 * await serve({
 *   defaults: { GUESTS: 'true' },
 *   onMatchEvent: (event) => console.log(event.type, event.data.match_id),
 * })
 * ```
 */
export function serve<Game = unknown>({ defaults, ...options }: ServeOptions<Game> = {}): Promise<void> {
  return runMain(async () => {
    const { environment, invalidLines } = readEnvironment()
    return runOneServer({ environment: { ...defaults, ...environment }, invalidLines }, options)
  })
}

/** Returns the exit status. */
export async function runOneServer(
  { environment, invalidLines }: LoadedEnvironment,
  options: ServerOptions = {},
  onListening?: OnListening,
): Promise<number> {
  const loaded = tryLoadConfig(environment)
  const unreadable = findUnreadableFiles(environment)
  if (!loaded.ok || unreadable.length > 0 || invalidLines.length > 0) {
    reportProblems([...(loaded.ok ? [] : loaded.problems), ...unreadable], invalidLines)
    return EXIT_USAGE
  }
  setMissingV8Flags()
  // Imported lazily, so that configuration errors are reported before the drivers and the web framework load.
  const { runServer } = await import('./run-server.ts')
  try {
    await runServer(loaded.config, options, onListening)
    return EXIT_OK
  } catch (error) {
    const problem = describeListenError(error, loaded.config, { host: 'HOST', port: 'PORT' })
    printNotice(problem ?? `${errorMessage(error)}${suggestFix(error, environment, loaded.config)}`)
    return EXIT_FAILED
  }
}

/** Returns a hint to append to a startup error. The command in the hint can be pasted into a shell. */
function suggestFix(error: unknown, environment: Environment, config: ServerConfig): string {
  if (error instanceof SettingsMismatchError)
    return `; use the stored settings, or stop all servers that share this store and run: ${settingsCommand(environment, config, 'apply')}`
  if (error instanceof ClusterProtectedError)
    return `; use the same value as the other servers, or turn off authentication: ${settingsCommand(environment, config, 'open')}`
  return ''
}
