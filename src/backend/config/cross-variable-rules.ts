import { accessSync, constants, statSync } from 'node:fs'
import { errorMessage } from '../../base/errors.ts'
import { secretCommand } from '../../base/secret-command.ts'
import type { Queues } from '../matchmaking/queue.ts'
import { MAIN_REGION } from '../regions/region.ts'
import type { Environment } from '../../platform/config/env.ts'
import type { SettingProblem } from '../../platform/config/settings.ts'
import { checkGameFolder } from './game-folder.ts'
import type { CleanEnv, VariableName } from './variables.ts'

/** Returns IS_MAIN if it is set. Otherwise, a server is the main server unless MAIN_SERVER_URL is set. */
export function isMain(env: Partial<CleanEnv>): boolean {
  return env.IS_MAIN ?? env.MAIN_SERVER_URL === undefined
}

/**
 * Checks the rules that involve more than one variable. Variables in `invalid` have already failed validation, so they
 * are undefined in `env` and are not reported again.
 */
export function checkCrossVariableRules(
  env: Partial<CleanEnv>,
  invalid: ReadonlySet<string>,
  queues: Queues = new Map(),
): SettingProblem[] {
  const problems: SettingProblem[] = []
  const report = (source: VariableName, message: string) => {
    if (!invalid.has(source)) problems.push({ source, message })
  }
  const roleIsKnown =
    !invalid.has('IS_MAIN') && (env.IS_MAIN !== undefined || !invalid.has('MAIN_SERVER_URL'))
  if (roleIsKnown && !isMain(env)) {
    if (env.REGION === undefined)
      report('REGION', 'is required on a regional server; for example, set REGION=eu')
    if (env.REGION === MAIN_REGION)
      report(
        'REGION',
        `"${MAIN_REGION}" is reserved for the main server; choose another name or set IS_MAIN=true`,
      )
    if (env.MAIN_SERVER_URL === undefined)
      report(
        'MAIN_SERVER_URL',
        'is required when IS_MAIN=false; set it to the URL of the main server, such as http://localhost:8080',
      )
  }
  if (env.AUTH === 'required' && env.PLAYER_KEY === undefined)
    report('PLAYER_KEY', "is required when AUTH=required; set it to your login service's secret or JWKS URL")
  if (env.PLAYER_KEY?.kind === 'address' && env.PLAYER_AUDIENCE === undefined)
    report(
      'PLAYER_AUDIENCE',
      'is required when PLAYER_KEY is a URL; set it to the audience (aud) of your player tokens',
    )
  if (env.PLAYER_ISSUER !== undefined && env.PLAYER_KEY === undefined && env.AUTH === undefined)
    report('PLAYER_KEY', 'is required when PLAYER_ISSUER is set; without it, tokens are not checked at all')
  if (env.GUESTS && env.PLAYER_KEY === undefined && env.AUTH === undefined)
    report(
      'PLAYER_KEY',
      `is required when GUESTS=true; generate a secret with \`${secretCommand('base64', process.platform)}\``,
    )
  if (env.GUESTS && env.PLAYER_KEY?.kind === 'address')
    report(
      'GUESTS',
      "cannot sign tokens when PLAYER_KEY is a URL; set GUESTS=false, and use your login service's anonymous accounts instead",
    )
  if (env.SCORE_WRITERS === 'servers' && env.PLAYER_KEY === undefined && env.AUTH === undefined)
    report(
      'PLAYER_KEY',
      'is required when SCORE_WRITERS=servers; without it, players cannot be distinguished from game servers',
    )
  if (
    env.MATCH_WEBHOOK_SECRET === undefined &&
    queues.values().some(({ allocator, webhook }) => allocator ?? webhook)
  )
    report(
      'MATCH_WEBHOOK_SECRET',
      `is required when a queue has an allocator or a webhook; generate a secret with \`${secretCommand('base64', process.platform)}\``,
    )
  const gameProblem = env.GAME_DIR && checkGameFolder(env.GAME_DIR, env.DATA_DIR ?? '.')
  if (gameProblem) report('GAME_DIR', gameProblem)
  for (const [required, other] of REQUIRED_TOGETHER) {
    if (env[required] === undefined && env[other] !== undefined)
      report(required, `is required when ${other} is set`)
  }
  // Reject TLS settings while TLS is off, so that the operator does not wrongly assume that the connection is
  // encrypted.
  for (const variable of TLS_VARIABLES) {
    if (env.CASSANDRA_TLS === false && env[variable] !== undefined)
      report(variable, 'has no effect without CASSANDRA_TLS=true; turn on TLS or remove this variable')
  }
  if (isUnsafeLocalSerial(env))
    report(
      'CASSANDRA_SERIAL_CONSISTENCY',
      'LOCAL_SERIAL can give a user two active sessions when CASSANDRA_REPLICATION spans multiple data centers; ' +
        'use SERIAL, or set CASSANDRA_SERIAL_SINGLE_DC=true if all servers write through one data center',
    )
  return problems
}

/** In each pair, the first variable is required when the second is set. */
const REQUIRED_TOGETHER = [
  ['CASSANDRA_USERNAME', 'CASSANDRA_PASSWORD'],
  ['CASSANDRA_PASSWORD', 'CASSANDRA_USERNAME'],
  ['CASSANDRA_TLS_CERT_FILE', 'CASSANDRA_TLS_KEY_FILE'],
  ['CASSANDRA_TLS_KEY_FILE', 'CASSANDRA_TLS_CERT_FILE'],
] as const
const TLS_FILES = ['CASSANDRA_TLS_CA_FILE', 'CASSANDRA_TLS_CERT_FILE', 'CASSANDRA_TLS_KEY_FILE'] as const
const TLS_VARIABLES = [...TLS_FILES, 'CASSANDRA_TLS_SERVER_NAME'] as const

/**
 * Returns true if LOCAL_SERIAL is configured and CASSANDRA_REPLICATION spans several data centers. The store repeats
 * this check with the keyspace's actual replication settings.
 */
function isUnsafeLocalSerial(env: Partial<CleanEnv>): boolean {
  const dataCenters = Object.keys(env.CASSANDRA_REPLICATION ?? {}).filter((option) => option !== 'class')
  return (
    env.CASSANDRA_SERIAL_CONSISTENCY === 'LOCAL_SERIAL' &&
    env.CASSANDRA_SERIAL_SINGLE_DC === false &&
    dataCenters.length > 1
  )
}

/** Returns a problem for each configured TLS file that this process cannot read. */
export function findUnreadableFiles(environment: Environment): SettingProblem[] {
  return TLS_FILES.flatMap((source) => {
    const path = environment[source]?.trim()
    if (!path) return []
    try {
      accessSync(path, constants.R_OK)
      return statSync(path).isFile() ? [] : { source, message: `${path} is not a file` }
    } catch (error) {
      return { source, message: `the file cannot be read: ${errorMessage(error)}` }
    }
  })
}
