import { errorMessage } from '../base/errors.ts'
import { type Environment, type ReadEnvironment, readEnvironment } from '../platform/config/env.ts'
import { tryLoadConfig, type ServerConfig } from '../backend/config/server-config.ts'
import { unreadableFiles } from '../backend/config/relations.ts'
import { listenProblem } from '../platform/listen-problem.ts'
import { ClusterProtectedError } from '../backend/regions/errors.ts'
import { DifferentRulesError } from '../backend/sessions/errors.ts'
import { type Command, runCommand } from './flags.ts'
import { rulesCommand } from './rules.ts'
import { EXIT_FAILED, EXIT_OK, EXIT_WRONG_INPUT, SHELL_COMMAND, reportProblems, tell } from './terminal.ts'
import { oneServerVariables } from './up/local-servers.ts'
import { UP, runLocalServers } from './up/up.ts'
import { setMissingV8Flags } from './v8-flags.ts'

const START = {
  ...UP,
  name: 'start',
  about:
    'Runs the one server that the environment (or .env) describes if IS_MAIN, REGION, MAIN_SERVER_URL or CASSANDRA_HOSTS\n' +
    'is set there, else main, eu and us on this machine.',
} satisfies Command

/** `gamemesh start`, which is `npm start`. */
export function start(args: readonly string[]): Promise<number> {
  return runCommand(START, args, ({ flags }) => {
    const read = readEnvironment()
    const set = oneServerVariables(read.environment)
    if (set.length === 0) return runLocalServers(read, flags, 'npm start --')
    const because = `${set.join(', ')} ${set.length === 1 ? 'is' : 'are'} set (environment or .env)`
    if (Object.values(flags).some((value) => value !== undefined)) {
      tell(
        `${because}, so there is one server to start: use PORT and DATA_DIR instead of flags, or "${SHELL_COMMAND} up"`,
      )
      return EXIT_WRONG_INPUT
    }
    tell(`${because}: starting that one server ("${SHELL_COMMAND} up" starts three local ones)`)
    return runOneServer(read)
  })
}

const SERVE = {
  name: 'serve',
  about:
    'Runs the one server that the environment (or .env) describes. docs/configuration.md explains all variables.',
  flags: {},
} satisfies Command

export function serve(args: readonly string[]): Promise<number> {
  return runCommand(SERVE, args, () => runOneServer(readEnvironment()))
}

async function runOneServer({ environment, badLines }: ReadEnvironment): Promise<number> {
  const loaded = tryLoadConfig(environment)
  const unreadable = unreadableFiles(environment)
  if (!loaded.ok || unreadable.length > 0 || badLines.length > 0) {
    reportProblems([...(loaded.ok ? [] : loaded.problems), ...unreadable], badLines)
    return EXIT_WRONG_INPUT
  }
  setMissingV8Flags()
  // Loaded late, so that a wrong configuration is reported before the drivers and the web framework are read from disk.
  const { runServer } = await import('./run-server.ts')
  try {
    await runServer(loaded.config)
    return EXIT_OK
  } catch (error) {
    const problem = listenProblem(error, loaded.config, { host: 'HOST', port: 'PORT' })
    tell(problem ?? `${errorMessage(error)}${remedyOf(error, environment, loaded.config)}`)
    return EXIT_FAILED
  }
}

/** Commands that work as printed. */
function remedyOf(error: unknown, environment: Environment, config: ServerConfig): string {
  if (error instanceof DifferentRulesError)
    return `; set the same, or stop all servers of this store and run: ${rulesCommand(environment, config, 'apply')}`
  if (error instanceof ClusterProtectedError)
    return `; set it as on the other servers, or open the cluster: ${rulesCommand(environment, config, 'open')}`
  return ''
}
