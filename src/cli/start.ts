import { readEnvironment } from '../platform/config/env.ts'
import { printBannerWhenReady } from './banner.ts'
import { type Command, runCommand } from './flags.ts'
import { runOneServer } from './serve.ts'
import { EXIT_USAGE, IS_IN_NPX_CACHE, SHELL_COMMAND, printNotice } from './terminal.ts'
import { oneServerVariables } from './up/local-servers.ts'
import { UP, runLocalServers } from './up/up.ts'

const START = {
  name: 'start',
  description:
    'Runs main, eu and us on this machine. If IS_MAIN, REGION, MAIN_SERVER_URL or CASSANDRA_HOSTS is set in the\n' +
    'environment or .env, runs a single server instead, like "serve".',
  flags: UP.flags,
} satisfies Command

/** A user of npx has no `npm start`, and PowerShell can drop the `--` that makes npm pass flags on to a script. */
const START_COMMAND =
  IS_IN_NPX_CACHE || process.platform === 'win32' ? `${SHELL_COMMAND} start` : 'npm start --'

/** `npm start` runs this command. */
export function start(argv: readonly string[]): Promise<number> {
  return runCommand(START, argv, ({ flags }) => {
    const read = readEnvironment()
    const set = oneServerVariables(read.environment)
    if (set.length === 0) return runLocalServers(read, flags, START_COMMAND)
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
    'Runs one server, configured by the environment or .env. See docs/reference/settings.md for the variables.',
  flags: {
    banner: { description: "print the regions and the console's URL once a region has joined" },
  },
} satisfies Command

export function serve(argv: readonly string[]): Promise<number> {
  return runCommand(SERVE, argv, ({ flags }) =>
    runOneServer(readEnvironment(), {}, flags.banner ? printBannerWhenReady : undefined),
  )
}
