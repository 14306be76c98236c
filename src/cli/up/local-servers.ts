import { join, resolve } from 'node:path'
import { errorMessage } from '../../base/errors.ts'
import { type Environment, isSet, SUPERVISED, getOrDefault } from '../../platform/config/env.ts'
import { quote, wholeNumber } from '../../platform/config/parsers.ts'
import type { SettingProblem } from '../../platform/config/settings.ts'

export interface LocalServer {
  readonly name: string
  readonly port: number
  /** The server's URL, as seen from this machine. */
  readonly url: string
  readonly environment: Environment
}

export interface LocalServers {
  /** The servers in startup order. The main server is first. */
  readonly servers: readonly LocalServer[]
  readonly host: string
  readonly dataDir: string
  readonly logFolder: string
  readonly program: string | undefined
}

const MAIN = 'main'
/**
 * All regions run on this machine. They report Frankfurt and Virginia as their locations, so that placement and the map
 * have coordinates to use.
 */
const LOCATIONS: Readonly<Record<string, string>> = { eu: '50.1,8.7', us: '39,-77.5' }
const REGIONS = Object.keys(LOCATIONS)
const DEFAULT_PORT = 8080
export const HIGHEST_FIRST_PORT = 65_535 - REGIONS.length

/** Listen only on loopback, because authentication is off by default. */
const DEFAULT_HOST = '127.0.0.1'
/** The interval is short, so that the main server quickly discovers a restarted server. */
const REGISTER_INTERVAL_SECONDS = '2'
/** Defines the `duel` and `cards` queues, so that matchmaking works without any setup. */
const DEFAULT_QUEUES = join(import.meta.dirname, '../../../examples/queues.json')

/**
 * Per-server variables that the child processes must not inherit. Each is set to an empty string instead of being
 * unset, because a child process would load an unset variable from `.env`.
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
  /** A program that calls `serve()`. Each server runs it instead of `gamemesh serve`. */
  readonly program?: string | undefined
}

/**
 * Configures the `main`, `eu` and `us` servers. Flags override the environment, and the environment overrides the
 * defaults.
 */
export function localServers(environment: Environment, options: LocalServerOptions): LocalServers {
  const host = getOrDefault(environment, 'HOST', DEFAULT_HOST)
  const firstPort = options.port ?? Number(getOrDefault(environment, 'PORT', String(DEFAULT_PORT)))
  const dataDir = resolve(options.dataDir ?? getOrDefault(environment, 'DATA_DIR', './data'))
  const { program } = options
  const common: Environment = {
    ...environment,
    ...Object.fromEntries(CLEARED_VARIABLES.map((name) => [name, ''])),
    REGISTER_INTERVAL_SECONDS: getOrDefault(
      environment,
      'REGISTER_INTERVAL_SECONDS',
      REGISTER_INTERVAL_SECONDS,
    ),
    PLACEMENT_POLICY: getOrDefault(environment, 'PLACEMENT_POLICY', 'balanced'),
    // The sample queues would override the program's own.
    ...(program === undefined && { MATCH_QUEUES: getOrDefault(environment, 'MATCH_QUEUES', DEFAULT_QUEUES) }),
    HOST: host,
    STORAGE: 'embedded',
    DATA_DIR: dataDir,
  }
  const mainUrl = serverUrlFor(host, firstPort)
  const servers = [MAIN, ...REGIONS].map((name, index): LocalServer => {
    const port = firstPort + index
    const url = serverUrlFor(host, port)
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
  return { servers, host, dataDir, logFolder: join(dataDir, 'logs'), program }
}

const SINGLE_SERVER_VARIABLES = ['IS_MAIN', 'REGION', 'MAIN_SERVER_URL', 'CASSANDRA_HOSTS']

/** Returns the variables that make `gamemesh start` run a single server instead of the local cluster. */
export function oneServerVariables(environment: Environment): string[] {
  return SINGLE_SERVER_VARIABLES.filter((name) => isSet(environment, name))
}

const parseFirstPort = wholeNumber(1, HIGHEST_FIRST_PORT)

/** Validates PORT unless `--port` overrides it. PORT cannot be 0, because the servers need consecutive ports. */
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

/** Reports a problem with PUBLIC_URL or PLAYER_URL as a problem with HOST, because both URLs are derived from HOST. */
export function attributeToHost(problems: readonly SettingProblem[], host: string): SettingProblem[] {
  const others = problems.filter(({ source }) => source !== 'PUBLIC_URL' && source !== 'PLAYER_URL')
  if (others.length === problems.length || others.some(({ source }) => source === 'HOST')) return others
  return [{ source: 'HOST', message: `${quote(host)} cannot be part of a server's address` }, ...others]
}

/** Uses the loopback address if the server listens on a wildcard address. */
export function serverUrlFor(host: string, port: number): string {
  if (host === '0.0.0.0' || host === '::') return `http://127.0.0.1:${port}`
  return `http://${host.includes(':') ? `[${host}]` : host}:${port}`
}
