import { errorMessage } from '../base/errors.ts'
import { type Environment, type LoadedEnvironment, readEnvironment } from '../platform/config/env.ts'
import { tryLoadConfig, type ServerConfig } from '../backend/config/server-config.ts'
import { findUnreadableFiles } from '../backend/config/cross-variable-rules.ts'
import { describeListenError } from '../platform/listen-error.ts'
import { ClusterProtectedError } from '../backend/regions/errors.ts'
import { SettingsMismatchError } from '../backend/sessions/errors.ts'
import { type Command, runCommand } from './flags.ts'
import { settingsCommand } from './settings.ts'
import { EXIT_FAILED, EXIT_OK, EXIT_USAGE, SHELL_COMMAND, reportProblems, printNotice } from './terminal.ts'
import { oneServerVariables } from './up/local-servers.ts'
import { UP, runLocalServers } from './up/up.ts'
import { setMissingV8Flags } from './v8-flags.ts'

const START = {
  ...UP,
  name: 'start',
  description:
    'Runs main, eu and us on this machine. If IS_MAIN, REGION, MAIN_SERVER_URL or CASSANDRA_HOSTS is set in the\n' +
    'environment or .env, runs a single server instead, like "serve".',
} satisfies Command

/** `npm start` runs this command. */
export function start(argv: readonly string[]): Promise<number> {
  return runCommand(START, argv, ({ flags }) => {
    const read = readEnvironment()
    const set = oneServerVariables(read.environment)
    if (set.length === 0) return runLocalServers(read, flags, 'npm start --')
    const because = `${set.join(', ')} ${set.length === 1 ? 'is' : 'are'} set (environment or .env)`
    if (Object.values(flags).some((value) => value !== undefined)) {
      printNotice(
        `${because}, so a single server would start; use PORT and DATA_DIR instead of flags, or run "${SHELL_COMMAND} up"`,
      )
      return EXIT_USAGE
    }
    printNotice(
      `${because}, so a single server is starting; to start three local servers instead, run "${SHELL_COMMAND} up"`,
    )
    return runOneServer(read)
  })
}

const SERVE = {
  name: 'serve',
  description:
    'Runs one server, configured by the environment or .env. See docs/configuration.md for the variables.',
  flags: {},
} satisfies Command

export function serve(argv: readonly string[]): Promise<number> {
  return runCommand(SERVE, argv, () => runOneServer(readEnvironment()))
}

async function runOneServer({ environment, invalidLines }: LoadedEnvironment): Promise<number> {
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
    await runServer(loaded.config)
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
