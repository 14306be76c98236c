import { cleanEnv } from 'envalid'
import { assert } from '../../base/errors.ts'
import { type Environment, tracingVariables } from '../../platform/config/env.ts'
import type { SettingProblem } from '../../platform/config/settings.ts'
import type { Queues } from '../matchmaking/queue.ts'
import { MAIN_REGION } from '../regions/region.ts'
import type { CassandraOptions, TlsOptions } from '../storage/cassandra/options.ts'
import { type PlayerKey, toMs } from './parsers.ts'
import { isMain, checkCrossVariableRules } from './cross-variable-rules.ts'
import { readQueueFile } from './queue-file.ts'
import { type CleanEnv, SECRET_VARIABLES, variables } from './variables.ts'

/** The configuration of one server. It is safe to log, because secrets are available only through `getSecrets()`. */
export type ServerConfig = MainConfig | RegionalConfig

export interface MainConfig extends CommonConfig {
  readonly role: 'main'
  readonly mainServerUrl?: never
}

export interface RegionalConfig extends CommonConfig {
  readonly role: 'regional'
  readonly mainServerUrl: string
}

interface CommonConfig extends Readonly<ReturnType<typeof commonConfig>> {
  readonly getSecrets: () => Secrets
}

export interface CassandraConfig extends Omit<
  CassandraOptions,
  'sessionSettings' | 'password' | 'connectTimeoutMs' | 'waitUntil'
> {
  readonly kind: 'cassandra'
}

export interface Secrets {
  readonly cassandraPassword?: string
  readonly playerKey?: PlayerKey
  /** The contents of the MATCH_QUEUES file. It is secret because an allocator's URL can contain an API key. */
  readonly queues?: Queues
  readonly webhookSecrets?: readonly string[]
  /** The `OTEL_` variables, which can include the collector's API key. Absent when tracing is off. */
  readonly tracing?: Environment
}

const SECONDS_PER_DAY = 86_400

/** Lists every invalid environment variable. The message never contains a secret. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError'
  readonly problems: readonly SettingProblem[]

  constructor(problems: readonly SettingProblem[]) {
    const lines = problems.map(({ source, message }) => `  ${source}: ${message}`)
    super(['Invalid environment variables:', ...lines].join('\n'))
    this.problems = problems
  }
}

/**
 * Builds the server configuration from an object such as `process.env`.
 * It reads only GAME_DIR, MATCH_QUEUES and the rules modules.
 *
 * @throws `ConfigError` if any variable is invalid.
 */
export function loadConfig(environment: Environment): ServerConfig {
  const result = tryLoadConfig(environment)
  if (!result.ok) throw new ConfigError(result.problems)
  return result.config
}

export type ConfigResult =
  | { readonly ok: true; readonly config: ServerConfig }
  | { readonly ok: false; readonly problems: readonly SettingProblem[] }

/**
 * Like `loadConfig`, but returns the problems instead of throwing, so that a CLI command can list them with
 * its other errors.
 */
export function tryLoadConfig(environment: Environment): ConfigResult {
  const problems: SettingProblem[] = []
  const cleanedEnv = cleanEnv(trimValues(environment), variables, {
    // The default reporter would print the errors and exit the process.
    reporter: ({ errors }) => {
      for (const [source, { message }] of Object.entries(errors)) problems.push({ source, message })
    },
  })
  // Copy envalid's result into a plain object, in which invalid variables are undefined. envalid returns a proxy that
  // throws when an invalid variable is read.
  const env: CleanEnv = { ...cleanedEnv }
  const { queues, errors = [] } = env.MATCH_QUEUES === undefined ? {} : readQueueFile(env.MATCH_QUEUES)
  problems.push(...errors.map((message) => ({ source: 'MATCH_QUEUES', message })))
  problems.push(...checkCrossVariableRules(env, new Set(problems.map(({ source }) => source)), queues))
  if (problems.length > 0) return { ok: false, problems: sortByVariable(problems) }
  return { ok: true, config: serverConfig(env, queues, tracingVariables(environment)) }
}

function trimValues(environment: Environment): Environment {
  return Object.fromEntries(
    Object.keys(variables).map((name) => [
      name,
      SECRET_VARIABLES.has(name) ? environment[name] : environment[name]?.trim(),
    ]),
  )
}

export function sortByVariable(problems: readonly SettingProblem[]): SettingProblem[] {
  const names = Object.keys(variables)
  return problems.toSorted((a, b) => names.indexOf(a.source) - names.indexOf(b.source))
}

function serverConfig(
  env: CleanEnv,
  queues: Queues | undefined,
  tracing: Environment | undefined,
): ServerConfig {
  const secrets: Secrets = omitUndefined({
    cassandraPassword: env.CASSANDRA_PASSWORD,
    playerKey: env.PLAYER_KEY,
    queues,
    webhookSecrets: env.MATCH_WEBHOOK_SECRET,
    tracing,
  })
  const common = { ...commonConfig(env), getSecrets: () => secrets }
  if (isMain(env)) return { ...common, role: 'main' }
  const { MAIN_SERVER_URL: mainServerUrl } = env
  assert(mainServerUrl !== undefined, 'validation guarantees that a regional server has MAIN_SERVER_URL')
  return { ...common, role: 'regional', mainServerUrl }
}

function commonConfig(env: CleanEnv) {
  return {
    region: env.REGION ?? MAIN_REGION,
    instance: env.INSTANCE_ID,
    host: env.HOST,
    port: env.PORT,
    /** Domain names that are accepted in the Host header. */
    allowedHosts: [
      ...(env.ALLOWED_HOSTS ?? []),
      ...[env.PUBLIC_URL, env.PLAYER_URL].flatMap((url) => (url ? new URL(url).hostname : [])),
    ],
    ...omitUndefined({
      /** If absent, the server detects its own URL. */
      publicUrl: env.PUBLIC_URL,
      /** If absent, the number of sessions is unlimited. */
      capacity: env.REGION_CAPACITY,
      location: env.REGION_LOCATION,
      playerUrl: unlessWildcard(env.PLAYER_URL),
      /** If absent, the mesh listens on any free port. */
      meshAddress: env.MESH_ADDRESS,
      playerAudience: env.PLAYER_AUDIENCE,
      playerIssuer: env.PLAYER_ISSUER,
      gameDir: env.GAME_DIR,
    }),
    registerIntervalMs: toMs(env.REGISTER_INTERVAL_SECONDS),
    failoverAfterMs: toMs(env.FAILOVER_AFTER_SECONDS),
    relocationsPerSecond: env.RELOCATIONS_PER_SECOND,
    maxWebSockets: env.MAX_WEBSOCKETS,
    storageWaitMs: toMs(env.STORAGE_WAIT_SECONDS),
    requestTimeoutMs: toMs(env.REQUEST_TIMEOUT_SECONDS ?? env.CASSANDRA_TIMEOUT_SECONDS),
    shutdownTimeoutMs: toMs(env.SHUTDOWN_TIMEOUT_SECONDS),
    storage: env.STORAGE === 'embedded' ? { kind: env.STORAGE, dataDir: env.DATA_DIR } : cassandraConfig(env),
    sessionSettings: { policy: env.ACTIVE_SESSION_POLICY, ttlMs: toMs(env.SESSION_TTL_SECONDS) },
    retentionMs: toMs(env.SESSION_RETENTION_DAYS * SECONDS_PER_DAY),
    allowsGuests: env.GUESTS,
    trustedProxies: env.TRUST_PROXY,
    scoreWriters: env.SCORE_WRITERS,
    placementPolicy: env.PLACEMENT_POLICY,
    mainAcceptsSessions: env.MAIN_ACCEPTS_SESSIONS,
    logLevel: env.LOG_LEVEL,
  }
}

/** Compose builds PLAYER_URL from BIND. Players cannot connect to a wildcard address, so they use the main server. */
function unlessWildcard(url: string | undefined): string | undefined {
  return url !== undefined && ['0.0.0.0', '[::]'].includes(new URL(url).hostname) ? undefined : url
}

function cassandraConfig(env: CleanEnv): CassandraConfig {
  return {
    kind: 'cassandra',
    contactPoints: env.CASSANDRA_HOSTS,
    keyspace: env.CASSANDRA_KEYSPACE,
    consistency: env.CASSANDRA_CONSISTENCY,
    serialConsistency: env.CASSANDRA_SERIAL_CONSISTENCY,
    serialSingleDc: env.CASSANDRA_SERIAL_SINGLE_DC,
    timeoutMs: toMs(env.CASSANDRA_TIMEOUT_SECONDS),
    replication: env.CASSANDRA_REPLICATION,
    regionTable: env.CASSANDRA_REGION_TABLE,
    ...omitUndefined({
      username: env.CASSANDRA_USERNAME,
      localDataCenter: env.CASSANDRA_LOCAL_DC,
      tls: env.CASSANDRA_TLS ? tls(env) : undefined,
    }),
  }
}

/** Returns the Cassandra settings, extended with the session settings and the password. */
export function cassandraOptions(
  storage: CassandraConfig,
  { sessionSettings, getSecrets }: ServerConfig,
): CassandraOptions {
  const password = getSecrets().cassandraPassword
  return { ...storage, sessionSettings, ...(password !== undefined && { password }) }
}

function tls(env: CleanEnv): TlsOptions {
  return omitUndefined({
    caFile: env.CASSANDRA_TLS_CA_FILE,
    certFile: env.CASSANDRA_TLS_CERT_FILE,
    keyFile: env.CASSANDRA_TLS_KEY_FILE,
    serverName: env.CASSANDRA_TLS_SERVER_NAME,
  })
}

type Present<T> = { readonly [K in keyof T]?: Exclude<T[K], undefined> }

function omitUndefined<T extends object>(fields: T): Present<T> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Present<T>
}
