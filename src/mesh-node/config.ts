import { readFileSync } from 'node:fs'
import { errorMessage } from '../base/errors.ts'
import type { Json } from '../base/exact-json.ts'
import { NETWORK_TYPES } from '../mesh/transport/addresses.ts'
import type { Environment } from '../platform/config/env.ts'
import {
  address,
  keyAndJson,
  name,
  oneOf,
  peerAddress,
  peerAddresses,
  quote,
  text,
} from '../platform/config/parsers.ts'
import {
  type RawSettingsResult,
  type SettingProblem,
  type RawSetting,
  type RawSettings,
  type SettingValues,
  type Settings,
  choice,
  count,
  readRawFromEnvironment,
  file,
  readSettings,
  findSetting,
} from '../platform/config/settings.ts'

const MAX_ROUTES = 64
const MAX_FANOUT = 64

/** The settings that a node or a client uses to authenticate with the cluster. */
export const securitySettings = {
  cluster: {
    placeholder: 'NAME',
    parse: name,
    default: 'gamemesh',
    description: 'cluster name; only nodes with the same cluster name can connect',
  },
  secretFile: {
    ...file('file with the shared cluster secret; enables encryption (TLS-PSK)'),
    defaultDescription: 'none',
  },
  tlsKey: {
    ...file('private key for mutual TLS, as an alternative to a shared secret; SIGHUP reloads the files'),
    defaultDescription: 'none',
  },
  tlsCert: file('certificate for mutual TLS'),
  tlsCa: file("CA that signed the cluster's certificates"),
} satisfies Settings

/**
 * The settings of a mesh node, keyed by the name used in flags and configuration files. Each setting also has an
 * environment variable, such as `GAMEMESH_NODE_ADDR`.
 */
export const nodeSettings = {
  name: {
    placeholder: 'NAME',
    parse: name,
    defaultDescription: 'required',
    description: 'node name; must be unique among running nodes',
  },
  nodeAddr: {
    placeholder: 'HOST:PORT',
    parse: address,
    defaultDescription: 'required',
    description: 'address to listen on',
  },
  mode: {
    placeholder: 'seed|node',
    parse: oneOf(['seed', 'node']),
    default: 'node',
    description: '"seed" starts a new mesh; "node" retries until one of the routes responds',
  },
  routes: {
    placeholder: 'HOST:PORT,…',
    parse: peerAddresses(MAX_ROUTES),
    defaultDescription: 'required in "node" mode',
    description: "nodes to join; the list can include this node's address",
  },
  clusterNetwork: { ...choice('type of network that the cluster runs on', NETWORK_TYPES), default: 'LOCAL' },
  advertise: {
    placeholder: 'HOST:PORT',
    parse: peerAddress,
    defaultDescription: 'same as --node-addr',
    description: 'address where other nodes reach this one',
  },
  behindNat: { description: 'this node cannot accept connections, so peers reuse the ones that it opens' },
  ...securitySettings,
  dataDir: {
    placeholder: 'DIR',
    parse: text,
    defaultDescription: 'none; uses the clock instead',
    description: 'directory that stores the restart counter',
  },
  metricsAddr: {
    placeholder: 'HOST:PORT',
    parse: address,
    defaultDescription: "the node's own port only",
    description: 'an extra address that serves only /metrics, to anyone',
  },
  preset: {
    ...choice('timing preset (probes every 100 ms, 1 s or 5 s)', ['local', 'lan', 'wan']),
    defaultDescription: 'local on a LOCAL network, otherwise lan',
  },
  gossipInterval: {
    ...count('milliseconds between probes', 10, 60_000),
    defaultDescription: 'set by the preset',
  },
  fanout: { ...count('number of peers each update is forwarded to', 1, MAX_FANOUT), defaultDescription: '4' },
  detector: { ...choice('the failure detector', ['swim', 'phi']), default: 'swim' },
  meta: {
    placeholder: 'KEY=VALUE',
    parse: keyAndJson,
    multiple: true,
    defaultDescription: 'none',
    description: 'node metadata; the value is JSON or a string; can be repeated',
  },
  openReads: { description: 'allow reads without a secret or certificate' },
} satisfies Settings

type Values = SettingValues<typeof nodeSettings>

export interface NodeConfig extends Omit<Values, 'meta'> {
  readonly name: string
  readonly nodeAddr: string
  readonly preset: NonNullable<Values['preset']>
  /** The nodes to join, excluding this node's own address. */
  readonly routes: readonly string[]
  readonly metadata: Readonly<Record<string, Json>>
}

export type LoadedNodeConfig =
  | { readonly ok: true; readonly config: NodeConfig }
  | { readonly ok: false; readonly problems: readonly SettingProblem[] }

const NO_SETTINGS: RawSettings = new Map()
const toVariableName = (setting: string) => `GAMEMESH_${setting.replace(/[A-Z]/g, '_$&').toUpperCase()}`

/**
 * Returns the configuration, or a list of all its problems if it is invalid. Flags override environment variables, and
 * environment variables override the file.
 */
export function loadNodeConfig(
  fromFlags: RawSettingsResult,
  environment: Environment,
  readFile: (path: string) => string = (path) => readFileSync(path, 'utf8'),
): LoadedNodeConfig {
  const path =
    fromFlags.rawSettings.get('config')?.at(-1)?.text ?? environment[toVariableName('config')]?.trim()
  const fromFile = path ? readSettingsFile(path, readFile) : { rawSettings: NO_SETTINGS, problems: [] }
  const variables = readRawFromEnvironment(nodeSettings, environment, toVariableName)
  const { values, problems } = readSettings(
    nodeSettings,
    new Map([...fromFile.rawSettings, ...variables, ...fromFlags.rawSettings]),
  )
  const parseProblems = [...fromFile.problems, ...fromFlags.problems, ...problems]
  const all = [
    ...parseProblems,
    ...checkCrossSettingRules(values, new Set(parseProblems.map(({ setting }) => setting))),
  ]
  const { meta, ...others } = values
  const { name: self, nodeAddr, advertise, routes = [], clusterNetwork } = others
  if (all.length > 0 || self === undefined || nodeAddr === undefined) return { ok: false, problems: all }
  return {
    ok: true,
    config: {
      ...others,
      name: self,
      nodeAddr,
      routes: routes.filter((route) => route !== nodeAddr && route !== advertise),
      preset: others.preset ?? (clusterNetwork === 'LOCAL' ? 'local' : 'lan'),
      metadata: Object.fromEntries(meta),
    },
  }
}

const TLS_FILES = ['tlsKey', 'tlsCert', 'tlsCa'] as const

/**
 * Checks for missing and conflicting settings. Skips the settings in `invalid`, because their errors were already
 * reported.
 */
function checkCrossSettingRules(values: Values, invalid: ReadonlySet<string | undefined>): SettingProblem[] {
  const problems: SettingProblem[] = []
  const report = (source: string, message: string) => problems.push({ source, message })
  const has = (setting: keyof Values) => values[setting] !== undefined || invalid.has(setting)
  if (!has('name')) report('-name', 'is missing: every node needs a unique name')
  if (!has('nodeAddr'))
    report('-nodeAddr', 'is missing: set the listen address, such as -nodeAddr=localhost:7101')
  if (values.mode !== 'seed' && !invalid.has('mode') && !values.routes?.length && !invalid.has('routes'))
    report('-routes', 'is missing: list a seed to join, or start this node with -mode=seed')
  const missing = TLS_FILES.filter((setting) => !has(setting))
  if (missing.length === TLS_FILES.length) return problems
  for (const setting of missing)
    report(`-${setting}`, `is missing: mutual TLS requires all of ${TLS_FILES.join(', ')}`)
  if (has('secretFile'))
    report('-secretFile', 'cannot be combined with TLS certificates; use one or the other')
  return problems
}

/** Matches a blank line, a comment or `key = value`. A trailing comment must be preceded by whitespace. */
const LINE =
  /^\s*(?:(?<key>[A-Za-z][\w-]*)\s*=\s*(?:"(?<quoted>[^"]*)"|(?<bare>[^"\s#](?:[^#]|(?<!\s)#)*?)?)\s*)?(?:(?<!\S)#.*)?$/

function readSettingsFile(path: string, readFile: (path: string) => string): RawSettingsResult {
  const settings: Settings = nodeSettings
  const rawSettings = new Map<string, RawSetting[]>()
  const problems: SettingProblem[] = []
  for (const [index, line] of readLines(path, readFile, problems).entries()) {
    const source = `${path}:${index + 1}`
    const found = LINE.exec(line)?.groups
    const key = found?.['key']
    const setting = key === undefined ? undefined : findSetting(settings, key)
    const input = (found?.['quoted'] ?? found?.['bare'] ?? '').trim()
    const previous = rawSettings.get(setting ?? '') ?? []
    if (!found) {
      problems.push({ source, message: `${quote(line.trim())} is neither "key = value" nor a comment` })
    } else if (key !== undefined && setting === undefined) {
      const known = Object.keys(settings).join(', ')
      problems.push({ source, message: `${quote(key)} is not a known setting; valid settings are ${known}` })
    } else if (setting !== undefined && previous[0] && !settings[setting]?.multiple) {
      const first = previous[0].source.slice(path.length + 1)
      problems.push({ setting, source, message: `${setting} is already set on line ${first}` })
    } else if (setting !== undefined && input === '') {
      problems.push({ setting, source, message: `${setting} has no value` })
    } else if (setting !== undefined) rawSettings.set(setting, [...previous, { text: input, source }])
  }
  return { rawSettings, problems }
}

function readLines(path: string, readFile: (path: string) => string, problems: SettingProblem[]): string[] {
  try {
    return readFile(path)
      .replace(/^\uFEFF/, '')
      .split(/\r?\n/)
  } catch (error) {
    problems.push({ source: path, message: `cannot be read: ${errorMessage(error)}` })
    return []
  }
}
