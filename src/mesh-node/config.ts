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
  quoted,
  text,
} from '../platform/config/parsers.ts'
import {
  type ReadTexts,
  type SettingProblem,
  type SettingText,
  type SettingTexts,
  type SettingValues,
  type Settings,
  choice,
  count,
  environmentTexts,
  file,
  readSettings,
  settingNamed,
} from '../platform/config/settings.ts'

const MAX_ROUTES = 64
const MAX_FANOUT = 64

/** How a node, or a program that talks to one, proves that it belongs to the cluster. */
export const securitySettings = {
  cluster: {
    form: 'NAME',
    parse: name,
    default: 'gamemesh',
    about: 'only nodes of the same cluster connect',
  },
  secretFile: {
    ...file('the shared secret of the cluster; connections are encrypted (TLS-PSK)'),
    shownDefault: 'none',
  },
  tlsKey: {
    ...file('the key of a certificate, instead of a secret (mutual TLS); SIGHUP reloads the files'),
    aliases: ['tlsKeyFile'],
    shownDefault: 'none',
  },
  tlsCert: { ...file('the certificate of that key'), aliases: ['tlsCertFile'] },
  tlsCa: { ...file('the authority that signed the certificates of the cluster'), aliases: ['tlsCaFile'] },
} satisfies Settings

/**
 * Every setting of a node, under its name as a flag and in a file. In the environment it is GAMEMESH_ and the name in
 * capitals: `GAMEMESH_NODE_ADDR`. `npm run docs:config` writes the table of docs/mesh.md.
 */
export const nodeSettings = {
  name: { form: 'NAME', parse: name, shownDefault: 'needed', about: 'no two live nodes have the same' },
  nodeAddr: { form: 'HOST:PORT', parse: address, shownDefault: 'needed', about: 'where to listen' },
  mode: {
    form: 'seed|node',
    parse: oneOf(['seed', 'node']),
    default: 'node',
    about: 'seed: starts as a mesh of its own; node: retries until one of the routes answers',
  },
  routes: {
    form: 'HOST:PORT,…',
    parse: peerAddresses(MAX_ROUTES),
    shownDefault: 'needed by "node"',
    about: 'nodes to join; the own address may be among them',
  },
  clusterNetwork: { ...choice('the addresses that the cluster uses', NETWORK_TYPES), default: 'LOCAL' },
  advertise: {
    form: 'HOST:PORT',
    parse: peerAddress,
    shownDefault: 'that of --node-addr',
    about: 'the address at which others reach the node',
  },
  behindNat: { about: 'others cannot dial the node and use the connections that it opens' },
  ...securitySettings,
  dataDir: {
    form: 'DIR',
    parse: text,
    shownDefault: 'none; the clock is used',
    about: 'folder for the number of the last start',
  },
  metricsAddr: {
    form: 'HOST:PORT',
    parse: address,
    shownDefault: "the node's own port only",
    about: 'an extra address that serves only /metrics',
  },
  preset: {
    ...choice('the pace, a probe every 100 ms, 1 s or 5 s', ['local', 'lan', 'wan']),
    shownDefault: 'local for LOCAL, else lan',
  },
  gossipInterval: { ...count('milliseconds between probes', 10, 60_000), shownDefault: "the preset's" },
  fanout: { ...count('to how many others a node forwards each update', 1, MAX_FANOUT), shownDefault: '4' },
  detector: { ...choice('the failure detector', ['swim', 'phi']), default: 'swim' },
  meta: {
    form: 'KEY=VALUE',
    parse: keyAndJson,
    many: true,
    shownDefault: 'none',
    about: 'metadata of the node; the value is JSON or text; may be repeated',
  },
  openReads: { about: 'every caller that reaches the port can read, without secret or certificate' },
} satisfies Settings

type Values = SettingValues<typeof nodeSettings>

export interface NodeConfig extends Omit<Values, 'meta'> {
  readonly name: string
  readonly nodeAddr: string
  readonly preset: NonNullable<Values['preset']>
  /** The nodes to join, without this node's own address. */
  readonly routes: readonly string[]
  readonly metadata: Readonly<Record<string, Json>>
}

export type LoadedNodeConfig =
  | { readonly ok: true; readonly config: NodeConfig }
  | { readonly ok: false; readonly problems: readonly SettingProblem[] }

const NO_TEXTS: SettingTexts = new Map()
const variableOf = (setting: string) => `GAMEMESH_${setting.replace(/[A-Z]/g, '_$&').toUpperCase()}`

/** Reads the configuration, or everything that is wrong with it. Flags override the environment, and that the file. */
export function loadNodeConfig(
  given: ReadTexts,
  environment: Environment,
  readText: (path: string) => string = (path) => readFileSync(path, 'utf8'),
): LoadedNodeConfig {
  const path = given.texts.get('config')?.at(-1)?.text ?? environment[variableOf('config')]?.trim()
  const fromFile = path ? readSettingsFile(nodeSettings, path, readText) : { texts: NO_TEXTS, problems: [] }
  const variables = environmentTexts(nodeSettings, environment, variableOf)
  const { values, problems } = readSettings(
    nodeSettings,
    new Map([...fromFile.texts, ...variables, ...given.texts]),
  )
  const own = [...fromFile.problems, ...given.problems, ...problems]
  const all = [...own, ...missingOrConflicting(values, new Set(own.map(({ setting }) => setting)))]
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

/** What is wrong between settings. `bad` has those whose own values are wrong. */
function missingOrConflicting(values: Values, bad: ReadonlySet<string | undefined>): SettingProblem[] {
  const problems: SettingProblem[] = []
  const report = (where: string, message: string) => problems.push({ where, message })
  const has = (setting: keyof Values) => values[setting] !== undefined || bad.has(setting)
  if (!has('name')) report('-name', 'is missing: every node needs a name of its own')
  if (!has('nodeAddr'))
    report('-nodeAddr', 'is missing: say where to listen, such as -nodeAddr=localhost:7101')
  if (values.mode !== 'seed' && !bad.has('mode') && !values.routes?.length && !bad.has('routes'))
    report('-routes', 'is missing: name a seed to join, or start this one with -mode=seed')
  const missing = TLS_FILES.filter((one) => !has(one))
  if (missing.length === TLS_FILES.length) return problems
  for (const one of missing) report(`-${one}`, `is missing: certificates need all of ${TLS_FILES.join(', ')}`)
  if (has('secretFile'))
    report('-secretFile', 'a node proves itself by a secret or by certificates, not by both')
  return problems
}

/** A blank line, a comment, or `key = value`; a comment may follow a value after a space. */
const LINE =
  /^\s*(?:(?<key>[A-Za-z][\w-]*)\s*=\s*(?:"(?<quoted>[^"]*)"|(?<bare>[^"\s#](?:[^#]|(?<!\s)#)*?)?)\s*)?(?:(?<!\S)#.*)?$/

function readSettingsFile(settings: Settings, path: string, readText: (path: string) => string): ReadTexts {
  const texts = new Map<string, SettingText[]>()
  const problems: SettingProblem[] = []
  for (const [index, line] of linesOf(path, readText, problems).entries()) {
    const where = `${path}:${index + 1}`
    const found = LINE.exec(line)?.groups
    const key = found?.['key']
    const setting = key === undefined ? undefined : settingNamed(settings, key)
    const written = (found?.['quoted'] ?? found?.['bare'] ?? '').trim()
    const before = texts.get(setting ?? '') ?? []
    if (!found) {
      problems.push({ where, message: `${quoted(line.trim())} is neither "key = value" nor a comment` })
    } else if (key !== undefined && setting === undefined) {
      const known = Object.keys(settings).join(', ')
      problems.push({ where, message: `${quoted(key)} is no setting; there are ${known}` })
    } else if (setting !== undefined && before[0] && !settings[setting]?.many) {
      const first = before[0].where.slice(path.length + 1)
      problems.push({ setting, where, message: `${setting} stands in line ${first} already` })
    } else if (setting !== undefined && written === '') {
      problems.push({ setting, where, message: `${setting} has no value` })
    } else if (setting !== undefined) texts.set(setting, [...before, { text: written, where }])
  }
  return { texts, problems }
}

function linesOf(path: string, readText: (path: string) => string, problems: SettingProblem[]): string[] {
  try {
    return readText(path)
      .replace(/^\uFEFF/, '')
      .split(/\r?\n/)
  } catch (error) {
    problems.push({ where: path, message: `cannot be read: ${errorMessage(error)}` })
    return []
  }
}
