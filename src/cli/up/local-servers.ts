import { join, resolve } from 'node:path'
import { errorMessage } from '../../base/errors.ts'
import { type Environment, isSet, SUPERVISED, getOrDefault } from '../../platform/config/env.ts'
import { quote, wholeNumber } from '../../platform/config/parsers.ts'
import type { SettingProblem } from '../../platform/config/settings.ts'

export interface LocalServer {
  readonly name: string
  readonly port: number
  /** Under which this machine reaches it. */
  readonly url: string
  readonly environment: Environment
}

export interface LocalServers {
  /** In the order in which they start: main first. */
  readonly servers: readonly LocalServer[]
  readonly host: string
  readonly dataDir: string
  readonly logFolder: string
}

const MAIN = 'main'
/** All regions run on this machine. They say that they are in Frankfurt and Virginia, for placement and the map. */
const LOCATIONS: Readonly<Record<string, string>> = { eu: '50.1,8.7', us: '39,-77.5' }
const REGIONS = Object.keys(LOCATIONS)
const DEFAULT_PORT = 8080
export const HIGHEST_FIRST_PORT = 65_535 - REGIONS.length

/** Only this machine can reach the servers, because a demonstration is not secured against a network. */
const DEFAULT_HOST = '127.0.0.1'
/** Short, so that main finds a restarted server at once. */
const REGISTER_INTERVAL_SECONDS = '2'

/**
 * Variables that describe a server other than these three. They are passed on as blank and not left out: a child reads
 * `.env` too, and there only a variable that is set wins over the file.
 */
const CLEARED_VARIABLES = [
  'MAIN_SERVER_URL',
  'INSTANCE_ID',
  'REGION_CAPACITY',
  'REGION_LOCATION',
  'MESH_ADDRESS',
  'WATCH_REPORT_DEPENDENCIES',
]

export interface LocalServerOptions {
  readonly port?: number | undefined
  readonly dataDir?: string | undefined
}

/** Main, eu and us on this machine. Flags override the environment, and that the defaults. */
export function localServers(environment: Environment, options: LocalServerOptions): LocalServers {
  const host = getOrDefault(environment, 'HOST', DEFAULT_HOST)
  const firstPort = options.port ?? Number(getOrDefault(environment, 'PORT', String(DEFAULT_PORT)))
  const dataDir = resolve(options.dataDir ?? getOrDefault(environment, 'DATA_DIR', './data'))
  const common: Environment = {
    ...environment,
    ...Object.fromEntries(CLEARED_VARIABLES.map((name) => [name, ''])),
    REGISTER_INTERVAL_SECONDS: getOrDefault(
      environment,
      'REGISTER_INTERVAL_SECONDS',
      REGISTER_INTERVAL_SECONDS,
    ),
    PLACEMENT_POLICY: getOrDefault(environment, 'PLACEMENT_POLICY', 'balanced'),
    HOST: host,
    STORAGE: 'embedded',
    DATA_DIR: dataDir,
  }
  const mainUrl = urlOf(host, firstPort)
  const servers = [MAIN, ...REGIONS].map((name, index): LocalServer => {
    const port = firstPort + index
    const url = urlOf(host, port)
    const role: Environment =
      name === MAIN
        ? { IS_MAIN: 'true', [SUPERVISED]: 'true' }
        : { IS_MAIN: 'false', MAIN_SERVER_URL: mainUrl, REGION_LOCATION: LOCATIONS[name] ?? '' }
    return {
      name,
      port,
      url,
      environment: { ...common, ...role, REGION: name, PORT: String(port), PUBLIC_URL: url, PLAYER_URL: url },
    }
  })
  return { servers, host, dataDir, logFolder: join(dataDir, 'logs') }
}

const SINGLE_SERVER_VARIABLES = ['IS_MAIN', 'REGION', 'MAIN_SERVER_URL', 'CASSANDRA_HOSTS']

/** The variables by which `gamemesh start` runs one server instead of these. */
export function oneServerVariables(environment: Environment): string[] {
  return SINGLE_SERVER_VARIABLES.filter((name) => isSet(environment, name))
}

const parseFirstPort = wholeNumber(1, HIGHEST_FIRST_PORT)

/** What is wrong with PORT, if the first port comes from there. It cannot be 0, because the ports are neighbours. */
export function portProblems(environment: Environment, { port }: LocalServerOptions): SettingProblem[] {
  if (port !== undefined || !isSet(environment, 'PORT')) return []
  try {
    parseFirstPort(getOrDefault(environment, 'PORT', ''))
    return []
  } catch (error) {
    const three = 'main uses this port; eu and us use the next two'
    return [{ source: 'PORT', message: `${errorMessage(error)} (${three})` }]
  }
}

/** These are derived from HOST here, so their problems are reported for HOST. */
export function attributeToHost(problems: readonly SettingProblem[], host: string): SettingProblem[] {
  const others = problems.filter(({ source }) => source !== 'PUBLIC_URL' && source !== 'PLAYER_URL')
  if (others.length === problems.length || others.some(({ source }) => source === 'HOST')) return others
  return [{ source: 'HOST', message: `${quote(host)} cannot be part of a server's address` }, ...others]
}

/** A server that listens on every address is reached on the loopback one. */
function urlOf(host: string, port: number): string {
  if (host === '0.0.0.0' || host === '::') return `http://127.0.0.1:${port}`
  return `http://${host.includes(':') ? `[${host}]` : host}:${port}`
}
