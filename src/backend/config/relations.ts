import { accessSync, constants, statSync } from 'node:fs'
import { errorMessage } from '../../base/errors.ts'
import { MAIN_REGION } from '../regions/region.ts'
import { type Environment, isSet } from '../../platform/config/env.ts'
import type { SettingProblem } from '../../platform/config/settings.ts'
import type { CleanEnv, VariableName } from './variables.ts'

/** IS_MAIN decides. Without it, a server with a main server to report to is a regional one. */
export function isMain(env: Partial<CleanEnv>): boolean {
  return env.IS_MAIN ?? env.MAIN_SERVER_URL === undefined
}

/** What is wrong between variables. `bad` has the variables whose own env are wrong; these are undefined in `env`. */
export function relationProblems(env: Partial<CleanEnv>, bad: ReadonlySet<string>): SettingProblem[] {
  const problems: SettingProblem[] = []
  const report = (where: VariableName, message: string) => {
    if (!bad.has(where)) problems.push({ where, message })
  }
  const roleIsKnown = !bad.has('IS_MAIN') && (env.IS_MAIN !== undefined || !bad.has('MAIN_SERVER_URL'))
  if (roleIsKnown && !isMain(env)) {
    if (env.REGION === undefined)
      report('REGION', 'is required on a regional server; name its region, e.g. REGION=eu')
    if (env.REGION === MAIN_REGION)
      report('REGION', `"${MAIN_REGION}" is kept for the main server; name the region, or set IS_MAIN=true`)
    if (env.MAIN_SERVER_URL === undefined)
      report(
        'MAIN_SERVER_URL',
        'is required when IS_MAIN=false; set the address of main, e.g. http://localhost:8080',
      )
  }
  if (env.AUTH === 'required' && env.PLAYER_KEY === undefined)
    report(
      'PLAYER_KEY',
      'is required when AUTH=required; set the secret of your login service, or the address of its public keys',
    )
  if (env.PLAYER_KEY?.kind === 'address' && env.PLAYER_AUDIENCE === undefined)
    report(
      'PLAYER_AUDIENCE',
      "is required when PLAYER_KEY is an address; set the audience (aud) of your players' tokens",
    )
  for (const [one, other] of PAIRS) {
    if (env[one] === undefined && env[other] !== undefined) report(one, `is required when ${other} is set`)
  }
  // Refused, because the user who wrote it believes that the connection is encrypted.
  for (const detail of TLS_DETAILS) {
    if (env.CASSANDRA_TLS === false && env[detail] !== undefined)
      report(detail, 'has no effect without CASSANDRA_TLS=true; set that, or remove this')
  }
  if (isSerialInOneOfSeveralCentres(env))
    report(
      'CASSANDRA_SERIAL_CONSISTENCY',
      'LOCAL_SERIAL with CASSANDRA_REPLICATION over several data centres gives users two active sessions; ' +
        'set SERIAL, or CASSANDRA_SERIAL_SINGLE_DC=true if all servers write through one data centre',
    )
  return problems
}

/** The first of each pair is needed with the second. */
const PAIRS = [
  ['CASSANDRA_USERNAME', 'CASSANDRA_PASSWORD'],
  ['CASSANDRA_PASSWORD', 'CASSANDRA_USERNAME'],
  ['CASSANDRA_TLS_CERT_FILE', 'CASSANDRA_TLS_KEY_FILE'],
  ['CASSANDRA_TLS_KEY_FILE', 'CASSANDRA_TLS_CERT_FILE'],
] as const
const TLS_FILES = ['CASSANDRA_TLS_CA_FILE', 'CASSANDRA_TLS_CERT_FILE', 'CASSANDRA_TLS_KEY_FILE'] as const
const TLS_DETAILS = [...TLS_FILES, 'CASSANDRA_TLS_SERVER_NAME'] as const

/** The store checks a keyspace that exists by the same rule; this is for one that it would create. */
function isSerialInOneOfSeveralCentres(env: Partial<CleanEnv>): boolean {
  const dataCentres = Object.keys(env.CASSANDRA_REPLICATION ?? {}).filter((option) => option !== 'class')
  return (
    env.CASSANDRA_SERIAL_CONSISTENCY === 'LOCAL_SERIAL' &&
    env.CASSANDRA_SERIAL_SINGLE_DC === false &&
    dataCentres.length > 1
  )
}

/** The files that the variables name and that this process cannot read. */
export function unreadableFiles(environment: Environment): SettingProblem[] {
  return TLS_FILES.filter((variable) => isSet(environment, variable)).flatMap((variable) => {
    const message = whyUnreadable((environment[variable] ?? '').trim())
    return message === undefined ? [] : [{ where: variable, message }]
  })
}

function whyUnreadable(path: string): string | undefined {
  try {
    accessSync(path, constants.R_OK)
    return statSync(path).isFile() ? undefined : `${path} is not a file`
  } catch (error) {
    return `the file cannot be read: ${errorMessage(error)}`
  }
}
