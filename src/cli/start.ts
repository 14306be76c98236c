import { errorMessage } from '../base/errors.ts'
import { type Environment, type LoadedEnvironment, readEnvironment } from '../platform/config/env.ts'
import { tryLoadConfig, type ServerConfig } from '../backend/config/server-config.ts'
import { findUnreadableFiles } from '../backend/config/cross-variable-rules.ts'
import { describeListenError } from '../platform/listen-error.ts'
import { ClusterProtectedError } from '../backend/regions/errors.ts'
import { RulesMismatchError } from '../backend/sessions/errors.ts'
import { type Command, runCommand } from './flags.ts'
import { rulesCommand } from './rules.ts'
import { EXIT_FAILED, EXIT_OK, EXIT_USAGE, SHELL_COMMAND, reportProblems, printNotice } from './terminal.ts'
import { oneServerVariables } from './up/local-servers.ts'
import { UP, runLocalServers } from './up/up.ts'
import { setMissingV8Flags } from './v8-flags.ts'

const START = {
  ...UP,
  name: 'start',
  description:
    'Runs the one server that the environment (or .env) describes if IS_MAIN, REGION, MAIN_SERVER_URL or CASSANDRA_HOSTS\n' +
    'is set there, else main, eu and us on this machine.',
} satisfies Command

/** `gamemesh start`, which is `npm start`. */
export function start(argv: readonly string[]): Promise<number> {
  return runCommand(START, argv, ({ flags }) => {
    const read = readEnvironment()
    const set = oneServerVariables(read.environment)
    if (set.length === 0) return runLocalServers(read, flags, 'npm start --')
    const because = `${set.join(', ')} ${set.length === 1 ? 'is' : 'are'} set (environment or .env)`
    if (Object.values(flags).some((value) => value !== undefined)) {
      printNotice(
        `${because}, so there is one server to start: use PORT and DATA_DIR instead of flags, or "${SHELL_COMMAND} up"`,
      )
      return EXIT_USAGE
    }
    printNotice(`${because}: starting that one server ("${SHELL_COMMAND} up" starts three local ones)`)
    return runOneServer(read)
  })
}

const SERVE = {
  name: 'serve',
  description:
    'Runs the one server that the environment (or .env) describes. docs/configuration.md explains all variables.',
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
  // Loaded late, so that a wrong configuration is reported before the drivers and the web framework are read from disk.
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

/** Commands that work as printed. */
function suggestFix(error: unknown, environment: Environment, config: ServerConfig): string {
  if (error instanceof RulesMismatchError)
    return `; set the same, or stop all servers of this store and run: ${rulesCommand(environment, config, 'apply')}`
  if (error instanceof ClusterProtectedError)
    return `; set it as on the other servers, or open the cluster: ${rulesCommand(environment, config, 'open')}`
  return ''
}
