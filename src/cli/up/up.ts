import { existsSync } from 'node:fs'
import { relative } from 'node:path'
import { errorMessage } from '../../base/errors.ts'
import { isSet, type LoadedEnvironment, readEnvironment } from '../../platform/config/env.ts'
import { sortByVariable, tryLoadConfig } from '../../backend/config/server-config.ts'
import { findFormatProblem } from '../../backend/storage/embedded/data-file.ts'
import { version } from '../../platform/version.ts'
import { text, wholeNumber } from '../../platform/config/parsers.ts'
import { type Command, runCommand } from '../flags.ts'
import { findForeignFiles, findPortProblem, unusedVariables } from './checks.ts'
import {
  type LocalServerOptions,
  HIGHEST_FIRST_PORT,
  type LocalServers,
  localServers,
  portProblems,
  attributeToHost,
} from './local-servers.ts'
import { announceCluster } from './running-cluster.ts'
import { downFile, openLogs, superviseServers } from './supervisor.ts'
import {
  CommandError,
  EXIT_FAILED,
  EXIT_USAGE,
  SHELL_COMMAND,
  reportProblems,
  programArgs,
  shellLine,
  shellQuote,
  printNotice,
} from '../terminal.ts'

export const UP = {
  name: 'up',
  description: 'Runs main, eu and us on this machine until Ctrl-C, with sessions in an embedded store.',
  args: '[PROGRAM]',
  notes: 'PROGRAM is your own server, such as server.ts, which must call serve(). See docs/build/hooks.md.',
  flags: {
    port: {
      placeholder: 'PORT',
      parse: wholeNumber(1, HIGHEST_FIRST_PORT),
      defaultDescription: 'PORT, or 8080',
      description: 'port for main; eu and us use the next two ports',
    },
    dataDir: {
      placeholder: 'DIR',
      parse: text,
      defaultDescription: 'DATA_DIR, or ./data',
      description: 'folder for the store and the logs',
    },
  },
} satisfies Command

export function up(argv: readonly string[]): Promise<number> {
  return runCommand(UP, argv, ({ flags, args: [program] }) => {
    if (program !== undefined && !existsSync(program))
      throw new CommandError(`${program} does not exist; pass a program that calls serve()`, EXIT_USAGE)

    const command = [`${SHELL_COMMAND} up`]
    if (program !== undefined) command.push(shellQuote(program))
    if (flags.dataDir !== undefined) command.push('--data-dir', shellQuote(flags.dataDir))
    return runLocalServers(readEnvironment(), { ...flags, program }, command.join(' '))
  })
}

/**
 * Runs the three servers until Ctrl-C. `command` is the command that the user ran, which error messages use in their
 * suggestions.
 */
export async function runLocalServers(
  { environment, invalidLines }: LoadedEnvironment,
  options: LocalServerOptions,
  command: string,
): Promise<number> {
  const badPort = portProblems(environment, options)
  // Replace an invalid port with the default, so that the other problems are reported too.
  const local = localServers(badPort.length > 0 ? { ...environment, PORT: '' } : environment, options)
  const loaded = local.servers.map((server) => tryLoadConfig(server.environment))
  // A program can have defaults that complete the configuration, so it reports its own problems.
  const invalid = local.program === undefined ? loaded.find((result) => !result.ok) : undefined
  if (invalid || badPort.length > 0 || invalidLines.length > 0) {
    const problems = [...badPort, ...attributeToHost(invalid?.problems ?? [], local.host)]
    reportProblems(sortByVariable(problems), invalidLines)
    return EXIT_USAGE
  }
  const problem = (await checkPorts(local, command)) ?? checkDataFolder(local)
  if (problem !== undefined) {
    printNotice(problem)
    return EXIT_FAILED
  }
  const unused = unusedVariables(environment)
  if (unused !== undefined) printNotice(unused)
  const stopTimeoutsMs = loaded.map((result) => (result.ok ? result.config.shutdownTimeoutMs : 0))
  const startedAtMs = performance.now()
  const withdraw = announceCluster(local.servers[0]?.environment ?? {})
  try {
    return await superviseServers(local, Math.max(...stopTimeoutsMs), () =>
      process.stdout.write(formatBanner(local, performance.now() - startedAtMs)),
    )
  } finally {
    withdraw()
  }
}

async function checkPorts({ host, servers }: LocalServers, command: string): Promise<string | undefined> {
  const problem = await findPortProblem(
    host,
    servers.map(({ port }) => port),
  )
  if (!problem) return undefined
  const other = servers.some(({ port }) => port >= 9080 && port <= 9082) ? 9180 : 9080
  return problem.at === 'host'
    ? `${problem.reason}: set HOST to one of its addresses, or unset HOST to use 127.0.0.1`
    : `${problem.reason}, or choose three other ports, e.g. ${other} to ${other + 2}: ${command} --port ${other}`
}

function checkDataFolder(local: LocalServers): string | undefined {
  const problem = findForeignFiles(local.dataDir) ?? findFormatProblem(local.dataDir)
  if (problem !== undefined) return problem
  try {
    for (const log of openLogs(local)) log.close()
    return undefined
  } catch (error) {
    return `the data folder cannot be used: ${errorMessage(error)}; choose another with --data-dir`
  }
}

export function formatBanner(local: LocalServers, elapsedMs: number, platform = process.platform): string {
  const [main, ...regions] = local.servers
  const url = withLocalhost(main?.url ?? '')
  const formatNextSteps = local.program === undefined ? formatSampleRequest : formatFailoverSteps
  return `
Gamemesh ${version()} is ready (${(elapsedMs / 1000).toFixed(1)} s)

  Open     ${url}      start a match, then kill a region

  Regions  ${regions.map(({ name, port }) => `${name} :${port}`).join(', ')}
  API      ${url}/docs
  Data     ${local.dataDir}
  Logs     ${local.logFolder}

${formatNextSteps(local, url, platform)}

Ctrl-C stops the servers. Your data is kept.
`
}

function formatSampleRequest(
  { servers: [main], dataDir }: LocalServers,
  url: string,
  platform: NodeJS.Platform,
): string {
  const gamemesh = shellLine(programArgs(platform), platform)
  // No quoting of a JSON body works in both cmd.exe and PowerShell.
  if (platform === 'win32')
    return `To start a session, try POST /game/start at ${url}/docs. To list the sessions, run:

  ${gamemesh} sessions list`

  const needsToken = isSet(main?.environment ?? {}, 'PLAYER_KEY')
  const makeToken = `STORAGE=embedded DATA_DIR=${shellQuote(dataDir, platform)} ${gamemesh} token me`
  const token = needsToken ? ` -H "Authorization: Bearer $(${makeToken})"` : ''
  return `Without a browser:

  curl -X POST ${url}/game/start -H 'Content-Type: application/json'${token} -d '{"user_id":"alice","region":"eu"}'
  ${gamemesh} sessions list`
}

function formatFailoverSteps({ dataDir }: LocalServers, url: string, platform: NodeJS.Platform): string {
  const inConsole = `To kill eu and restart it, use the console at ${url}/console`
  if (platform === 'win32') return inConsole

  const file = shellQuote(relative('.', downFile(dataDir, 'eu')), platform)
  return `${inConsole}, or run:

  touch ${file}
  rm ${file}`
}

function withLocalhost(url: string): string {
  return url.replace('//127.0.0.1:', '//localhost:')
}
