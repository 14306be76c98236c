import { readFileSync } from 'node:fs'
import { LOG_LEVELS } from '../base/logger-port.ts'
import { formatAddress, parseAddress } from '../mesh/transport/addresses.ts'
import {
  type Parser,
  duration,
  isLoopback,
  list,
  name,
  peerAddress,
  peerAddresses,
  text,
} from '../platform/config/parsers.ts'
import { type SettingValues, type Settings, choice, count, file } from '../platform/config/settings.ts'

const MIN_INTERVAL_MS = 10
const MAX_INTERVAL_MS = 3_600_000
const MAX_DRIFT_MS = 86_400_000
const MAX_FANOUT = 64
const MAX_PEERS = 1_000
const TOKEN = /^[\x21-\x7e]{1,1024}$/

/** As in Go, ":8080" is port 8080 of all interfaces. */
const listenAddress: Parser<{ readonly host: string; readonly port: number }> = (value) =>
  /^:\d{1,5}$/.test(value) ? { ...parseAddress(`localhost${value}`), host: '' } : parseAddress(value)

export const gossiperSettings = {
  id: { form: 'NAME', parse: name, default: 'node1', about: 'unique name of the node' },
  addr: {
    form: 'HOST:PORT',
    parse: listenAddress,
    default: 'localhost:8081',
    about: 'where to serve HTTP; ":8080" is all interfaces',
  },
  peers: {
    form: 'LIST',
    parse: peerAddresses(MAX_PEERS),
    optional: true,
    shownDefault: 'none',
    about: 'other nodes, as host:port, with commas between',
  },
  gossipInterval: {
    form: 'TIME',
    parse: duration(MIN_INTERVAL_MS, MAX_INTERVAL_MS),
    default: '2s',
    about: 'how often to gossip, such as 500ms',
  },
  fanout: { ...count('with how many random peers each time', 1, MAX_FANOUT), default: '1' },
  delta: { about: 'send only what has changed; all nodes of a cluster must have it' },
  advertise: {
    form: 'HOST:PORT',
    parse: peerAddress,
    shownDefault: 'that of --addr',
    about: 'with --delta: the address that peers use',
  },
  conflicts: {
    ...choice('the last writer wins, or concurrent writes stay side by side; the same on all nodes', [
      'lww',
      'siblings',
    ]),
    default: 'lww',
  },
  maxDrift: {
    form: 'TIME',
    parse: duration(0, MAX_DRIFT_MS),
    default: '60s',
    about: 'how far a timestamp can be ahead of the local clock',
  },
  dataDir: {
    form: 'DIR',
    parse: text,
    shownDefault: 'in memory only',
    about: 'keep the players in this folder, one process per folder',
  },
  tlsCert: { ...file('with --tls-key: serve and speak HTTPS'), shownDefault: 'HTTP' },
  tlsKey: file('the key of that certificate'),
  tlsCa: file('accept gossip only from peers with a certificate of this authority'),
  token: { form: 'TOKEN', parse: text, about: 'ask every client for this token' },
  tokenFile: file('the same, from a file'),
  hosts: {
    form: 'LIST',
    parse: list,
    optional: true,
    shownDefault: "localhost and the node's own",
    about: 'further host names of an open node on localhost, for example behind a local proxy',
  },
  logLevel: { ...choice('least severe lines that are written', LOG_LEVELS), default: 'info' },
} satisfies Settings

type Values = SettingValues<typeof gossiperSettings>

export type GossiperConfig = Readonly<ReturnType<typeof gossiperConfig>>

/** Throws an error that names the settings that do not go together. */
export function gossiperConfig(values: Values) {
  const { id, fanout, delta, conflicts, logLevel, dataDir, advertise } = values
  const { host, port } = values.addr
  if (delta && advertise === undefined && ['', '0.0.0.0', '::'].includes(host))
    throw new Error(
      '--delta on all interfaces needs --advertise=host:port, the address by which peers reach this node',
    )
  const own = new Set([formatAddress({ host, port }), advertise])
  const tls = tlsFiles(values)
  const token = tokenOf(values)
  return {
    id,
    /** Empty: all interfaces. */
    host,
    port,
    peers: [...new Set(values.peers)].filter((peer) => !own.has(peer)),
    intervalMs: values.gossipInterval,
    fanout,
    delta,
    conflicts,
    maxDriftMs: values.maxDrift,
    /** Further names by which a node is called that only this machine can reach. */
    hostNames: values.hosts ?? [],
    logLevel,
    ...(advertise !== undefined && { advertise }),
    ...(dataDir !== undefined && { dataDir }),
    ...(tls && { tls }),
    ...(token !== undefined && { token }),
  }
}

function tlsFiles({ tlsCert: certFile, tlsKey: keyFile, tlsCa: caFile }: Values) {
  if (certFile === undefined && keyFile === undefined && caFile === undefined) return undefined
  if (certFile === undefined || keyFile === undefined)
    throw new Error('TLS needs both --tls-cert and --tls-key')
  return { certFile, keyFile, ...(caFile !== undefined && { caFile }) }
}

function tokenOf({ token, tokenFile }: Values): string | undefined {
  if (token !== undefined && tokenFile !== undefined)
    throw new Error('give --token or --token-file, not both')
  const found = tokenFile === undefined ? token : readFileSync(tokenFile, 'utf8').trim()
  if (found === undefined || TOKEN.test(found)) return found
  throw new Error('the token has 1 to 1024 visible ASCII characters')
}

/** What strangers on the network could do, and the flags that prevent it. */
export function exposureOf(config: GossiperConfig): string | undefined {
  if (isLoopback(config.host)) return undefined
  if (config.token === undefined)
    return 'everyone who can reach this node can read and change scores; use --token-file, with --tls-cert and --tls-key'
  if (config.tls === undefined)
    return 'the token travels unencrypted, and who reads it can change scores; use --tls-cert and --tls-key'
  return undefined
}
