import { assert } from '../../base/errors.ts'
import { MAIN_REGION } from '../regions/region.ts'
import type { CassandraOptions, TlsOptions } from '../storage/cassandra/options.ts'
import type { Environment } from '../../platform/config/env.ts'
import type { PlayerKey } from '../../platform/config/parsers.ts'
import { isMain, relationProblems } from './relations.ts'
import { type SettingProblem, environmentTexts, readSettings } from '../../platform/config/settings.ts'
import { type Values, variables } from './variables.ts'

/** The configuration of one server. It holds no secret, so it may be shown. */
export type ServerConfig = MainConfig | RegionalConfig

export interface MainConfig extends EveryServerConfig {
  readonly role: 'main'
  readonly mainServerUrl?: never
}

export interface RegionalConfig extends EveryServerConfig {
  readonly role: 'regional'
  readonly mainServerUrl: string
}

type EveryServerConfig = Readonly<ReturnType<typeof everyServer>>

export interface CassandraConfig extends Omit<CassandraOptions, 'rules' | 'password' | 'connectTimeoutMs'> {
  readonly kind: 'cassandra'
}

export interface Secrets {
  readonly cassandraPassword?: string
  readonly playerKey?: PlayerKey
  readonly regionToken?: string
}

export type LoadedConfig =
  | { readonly ok: true; readonly config: ServerConfig; readonly secrets: Secrets }
  | { readonly ok: false; readonly problems: readonly SettingProblem[] }

/** Variables -> configuration and secrets, or everything that is wrong with them at once. Touches no file. */
export function loadServerConfig(environment: Environment): LoadedConfig {
  const { values, problems } = readSettings(variables, environmentTexts(variables, environment))
  const all = [...problems, ...relationProblems(values, new Set(problems.map(({ where }) => where)))]
  if (all.length > 0) return { ok: false, problems: inOrderOfVariables(all) }
  return {
    ok: true,
    config: serverConfig(values),
    secrets: withoutUnset({
      cassandraPassword: values.CASSANDRA_PASSWORD,
      playerKey: values.PLAYER_KEY,
      regionToken: values.REGION_TOKEN,
    }),
  }
}

export function inOrderOfVariables(problems: readonly SettingProblem[]): SettingProblem[] {
  const names = Object.keys(variables)
  return problems.toSorted((a, b) => names.indexOf(a.where) - names.indexOf(b.where))
}

function serverConfig(values: Values): ServerConfig {
  const common = everyServer(values)
  if (isMain(values)) return { ...common, role: 'main' }
  const { MAIN_SERVER_URL: mainServerUrl } = values
  assert(mainServerUrl !== undefined, 'the relations let no regional server pass without MAIN_SERVER_URL')
  return { ...common, role: 'regional', mainServerUrl }
}

function everyServer(values: Values) {
  return {
    region: values.REGION ?? MAIN_REGION,
    instance: values.INSTANCE_ID,
    host: values.HOST,
    port: values.PORT,
    /** Names with a dot by which the server is called. */
    allowedHosts: [
      ...(values.ALLOWED_HOSTS ?? []),
      ...[values.PUBLIC_URL, values.PLAYER_URL].flatMap((url) => (url ? new URL(url).hostname : [])),
    ],
    ...withoutUnset({
      /** Absent: the server finds out how main reaches it. */
      publicUrl: values.PUBLIC_URL,
      /** Absent: no limit. */
      capacity: values.REGION_CAPACITY,
      location: values.REGION_LOCATION,
      playerUrl: values.PLAYER_URL,
      /** Absent: the mesh listens on any free port. */
      meshAddress: values.MESH_ADDRESS,
      playerAudience: values.PLAYER_AUDIENCE,
    }),
    registerIntervalMs: values.REGISTER_INTERVAL_SECONDS,
    failoverAfterMs: values.FAILOVER_AFTER_SECONDS,
    movesPerSecond: values.MOVES_PER_SECOND,
    requestTimeoutMs: values.REQUEST_TIMEOUT_SECONDS ?? values.CASSANDRA_TIMEOUT_SECONDS,
    shutdownTimeoutMs: values.SHUTDOWN_TIMEOUT_SECONDS,
    storage:
      values.STORAGE === 'embedded'
        ? { kind: values.STORAGE, dataDir: values.DATA_DIR }
        : cassandraConfig(values),
    rules: { policy: values.ACTIVE_SESSION_POLICY, ttlMs: values.SESSION_TTL_SECONDS },
    placementPolicy: values.PLACEMENT_POLICY,
    mainAcceptsSessions: values.MAIN_ACCEPTS_SESSIONS,
    logLevel: values.LOG_LEVEL,
  }
}

function cassandraConfig(values: Values): CassandraConfig {
  return {
    kind: 'cassandra',
    contactPoints: values.CASSANDRA_HOSTS,
    keyspace: values.CASSANDRA_KEYSPACE,
    consistency: values.CASSANDRA_CONSISTENCY,
    serialConsistency: values.CASSANDRA_SERIAL_CONSISTENCY,
    serialSingleDc: values.CASSANDRA_SERIAL_SINGLE_DC,
    timeoutMs: values.CASSANDRA_TIMEOUT_SECONDS,
    replication: values.CASSANDRA_REPLICATION,
    ...withoutUnset({
      username: values.CASSANDRA_USERNAME,
      localDataCenter: values.CASSANDRA_LOCAL_DC,
      tls: values.CASSANDRA_TLS ? tls(values) : undefined,
    }),
  }
}

/** With what the store needs besides: the rules of sessions and the password. */
export function cassandraOptions(
  storage: CassandraConfig,
  { rules }: Pick<ServerConfig, 'rules'>,
  { cassandraPassword: password }: Secrets,
): CassandraOptions {
  return { ...storage, rules, ...(password !== undefined && { password }) }
}

function tls(values: Values): TlsOptions {
  return withoutUnset({
    caFile: values.CASSANDRA_TLS_CA_FILE,
    certFile: values.CASSANDRA_TLS_CERT_FILE,
    keyFile: values.CASSANDRA_TLS_KEY_FILE,
    serverName: values.CASSANDRA_TLS_SERVER_NAME,
  })
}

type Present<T> = { readonly [K in keyof T]?: Exclude<T[K], undefined> }

function withoutUnset<T extends object>(fields: T): Present<T> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Present<T>
}
