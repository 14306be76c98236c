import { errorMessage } from '../../base/errors.ts'
import { isSet, type ReadEnvironment, readEnvironment } from '../../platform/config/env.ts'
import { inOrderOfVariables, tryLoadConfig } from '../../backend/config/server-config.ts'
import { version } from '../../platform/version.ts'
import { text, whole } from '../../platform/config/parsers.ts'
import { type Command, runCommand } from '../flags.ts'
import { foreignContent, portObstacle, unusedVariables } from './checks.ts'
import {
  type Choices,
  HIGHEST_FIRST_PORT,
  type LocalServers,
  localServers,
  portProblems,
  blameHost,
} from './local-servers.ts'
import { openLogs, type Script, superviseServers } from './supervisor.ts'
import {
  ENTRY,
  EXIT_FAILED,
  EXIT_WRONG_INPUT,
  SHELL_COMMAND,
  reportProblems,
  shellWord,
  tell,
} from '../terminal.ts'

const SERVE: Script = { path: ENTRY, words: ['serve'] }

export const UP = {
  name: 'up',
  about: 'Runs main, eu and us on this machine until Ctrl-C, with sessions in an embedded store.',
  flags: {
    port: {
      form: 'PORT',
      parse: whole(1, HIGHEST_FIRST_PORT),
      shownDefault: 'PORT, or 8080',
      about: 'port of main; eu and us get the two after it',
    },
    dataDir: {
      form: 'DIR',
      parse: text,
      shownDefault: 'DATA_DIR, or ./data',
      about: 'where sessions and logs are kept',
    },
  },
} satisfies Command

export function up(args: readonly string[]): Promise<number> {
  return runCommand(UP, args, ({ flags }) => runLocalServers(readEnvironment(), flags, `${SHELL_COMMAND} up`))
}

/** Runs the three servers until Ctrl-C. `command` is how the user would call this again. */
export async function runLocalServers(
  { environment, badLines }: ReadEnvironment,
  options: Choices,
  command: string,
): Promise<number> {
  const badPort = portProblems(environment, options)
  // With the default port instead of a bad one, so that what else is wrong is listed too.
  const local = localServers(badPort.length > 0 ? { ...environment, PORT: '' } : environment, options)
  const loaded = local.servers.map((server) => tryLoadConfig(server.environment))
  const wrong = loaded.find((result) => !result.ok)
  if (wrong || badPort.length > 0 || badLines.length > 0) {
    const problems = [...badPort, ...blameHost(wrong?.problems ?? [], local.host)]
    reportProblems(inOrderOfVariables(problems), badLines)
    return EXIT_WRONG_INPUT
  }
  const obstacle = (await whyPortsFail(local, command)) ?? whyFolderFails(local)
  if (obstacle !== undefined) {
    tell(obstacle)
    return EXIT_FAILED
  }
  const unused = unusedVariables(environment)
  if (unused !== undefined) tell(unused)
  const stopTimeoutsMs = loaded.map((result) => (result.ok ? result.config.shutdownTimeoutMs : 0))
  const beganMs = performance.now()
  return superviseServers(local, Math.max(...stopTimeoutsMs), SERVE, () =>
    process.stdout.write(welcome(local, performance.now() - beganMs)),
  )
}

async function whyPortsFail({ host, servers }: LocalServers, command: string): Promise<string | undefined> {
  const obstacle = await portObstacle(
    host,
    servers.map(({ port }) => port),
  )
  if (!obstacle) return undefined
  const other = servers.some(({ port }) => port >= 9080 && port <= 9082) ? 10_080 : 9080
  return obstacle.at === 'host'
    ? `${obstacle.reason}: set HOST to an address that it has, or leave HOST out for 127.0.0.1`
    : `${obstacle.reason}, or choose three other ports, e.g. ${other} to ${other + 2}: ${command} --port ${other}`
}

function whyFolderFails(local: LocalServers): string | undefined {
  const foreign = foreignContent(local.dataDir)
  if (foreign !== undefined) return foreign
  try {
    for (const log of openLogs(local)) log.close()
    return undefined
  } catch (error) {
    return `the data folder cannot be used: ${errorMessage(error)}; choose another with --data-dir`
  }
}

export function welcome({ servers, dataDir, logFolder }: LocalServers, tookMs: number): string {
  const [main, ...regions] = servers
  const url = withLocalhost(main?.url ?? '')
  const needsToken = isSet(main?.environment ?? {}, 'PLAYER_KEY')
  const makeToken = `STORAGE=embedded DATA_DIR=${shellWord(dataDir)} ${shellWord(SHELL_COMMAND)} token me`
  const token = needsToken ? ` -H "Authorization: Bearer $(${makeToken})"` : ''
  return `
Gamemesh ${version()} is ready (${(tookMs / 1000).toFixed(1)} s)

  Open     ${url}      let players in, then kill a region

  Regions  ${regions.map(({ name, port }) => `${name} :${port}`).join(', ')}
  API      ${url}/docs
  Data     ${dataDir}
  Logs     ${logFolder}

Without a browser:

  curl -X POST ${url}/game/start -H 'Content-Type: application/json'${token} -d '{"user_id":"alice","region":"eu"}'

Ctrl-C stops; what was answered is kept.
`
}

function withLocalhost(url: string): string {
  return url.replace('//127.0.0.1:', '//localhost:')
}
