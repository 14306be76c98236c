import { randomInt } from 'node:crypto'
import { isIPv6 } from 'node:net'
import { networkInterfaces } from 'node:os'
import { errorMessage, isError } from '../../base/errors.ts'
import { type RandomStream, seededStream } from '../../base/rng.ts'
import type { HybridClock } from '../crdt/hlc.ts'
import { presetConfig } from '../engine/config.ts'
import { formatAddress, networkMismatch, type NetworkType, parseAddress } from '../transport/addresses.ts'
import { type HostTimers, systemTimers } from '../transport/host.ts'
import { plainLayer, type SocketLayer } from '../transport/socket-layer.ts'
import { TcpTransport } from '../transport/tcp.ts'
import { type MutualTls, mutualTlsLayer } from '../transport/tls-mutual.ts'
import { pskLayer } from '../transport/tls-psk.ts'
import type { Transport } from '../transport/transport.ts'
import { MAX_CLUSTER_LENGTH, MAX_NAME_LENGTH } from '../wire/limits.ts'
import { isCluster, isName } from '../wire/strings.ts'
import { AddressInUseError } from './errors.ts'
import { Generations } from './generations.ts'
import { GossipNode } from './gossip-node.ts'
import { localConfig, type NodeOptions } from './node-options.ts'

/** A node's external dependencies. Applications and tests can override any of them. */
export interface NodeEnvironment {
  readonly timers: HostTimers
  readonly wallMs: () => number
  readonly random: RandomStream
  /** Replaces the default TCP transport. */
  readonly transport?: Transport
  /** The clock that timestamps writes. Set this to share a clock with the application. */
  readonly clock?: HybridClock
  /** Called with the reason when an address cannot be reached. */
  readonly onUnreachable?: (address: string, reason: string) => void
}

const MAX_SEED = 2 ** 47

/** Starts a node and resolves once it is listening. The node forms a single-member mesh until it joins another node. */
export async function createNode(
  userOptions: NodeOptions,
  overrides: Partial<NodeEnvironment> = {},
): Promise<GossipNode> {
  const options = userOptions.listen === undefined ? localConfig(userOptions) : userOptions
  const { preset = 'local', engine, cluster } = options
  const config = presetConfig(preset, { ...engine, ...(cluster !== undefined && { cluster }) })
  checkIdentifier('name', options.name, isName, MAX_NAME_LENGTH)
  checkIdentifier('cluster', config.cluster, isCluster, MAX_CLUSTER_LENGTH)
  const random = seededStream(randomInt(MAX_SEED), 'gossip')
  const environment = { timers: systemTimers, wallMs: () => Date.now(), random, ...overrides }
  const layer = await createSocketLayer(options, config.cluster)
  const transport = overrides.transport ?? tcp(options, config.cluster, layer, environment.random)
  const generations = new Generations(options.dataDir, environment.wallMs)
  const generation = await generations.next()
  const node = new GossipNode({ ...environment, options, config, transport, generations, generation, layer })
  try {
    await node.start()
  } catch (error) {
    await node.close()
    throw startError(error, options.listen)
  }
  return node
}

function tcp(options: NodeOptions, cluster: string, layer: SocketLayer, random: RandomStream): TcpTransport {
  const { listen, networkType, dialable, limits } = options
  const advertise =
    options.advertise ?? (listen === undefined ? undefined : advertisedAddress(listen, networkType))
  return new TcpTransport({
    cluster,
    random,
    layer,
    ...(listen !== undefined && { listen }),
    ...(advertise !== undefined && { advertise }),
    ...(networkType && { networkType }),
    ...(dialable !== undefined && { dialable }),
    ...(limits && { limits }),
  })
}

async function createSocketLayer(
  { secret, tls }: NodeOptions,
  cluster: string,
): Promise<SocketLayer & Partial<MutualTls>> {
  if (secret !== undefined && tls) throw new Error('set either "secret" or "tls", not both')
  if (secret !== undefined) return pskLayer({ cluster, secret })
  return tls ? mutualTlsLayer(tls) : plainLayer
}

function checkIdentifier(
  field: string,
  value: string,
  isValid: (input: string) => boolean,
  maxLength: number,
): void {
  if (isValid(value)) return
  throw new RangeError(
    `"${field}" must be 1 to ${maxLength} printable ASCII characters without spaces, got ${JSON.stringify(value.slice(0, maxLength))}`,
  )
}

function startError(error: unknown, listen: string | undefined): unknown {
  const code = isError(error) && 'code' in error ? error.code : undefined
  if (code === 'EADDRINUSE')
    return new AddressInUseError(
      `${listen} is in use by another process; stop that process or listen on a different address`,
      {
        cause: error,
      },
    )
  if (code === 'EADDRNOTAVAIL')
    return new Error(
      `${listen} is not an address of this machine; listen on the address of one of its network interfaces`,
      { cause: error },
    )
  return isError(error) ? error : new Error(errorMessage(error))
}

/** The IPv4 wildcard address. The `::` wildcard covers both IPv4 and IPv6. */
const ALL_IPV4 = '0.0.0.0'
const WILDCARDS: readonly string[] = [ALL_IPV4, '::']

/**
 * If the node listens on all interfaces, picks the address that it advertises. Returns undefined if the node listens on
 * a specific interface.
 */
export function advertisedAddress(
  listen: string,
  networkType: NetworkType | undefined,
  interfaces: () => readonly string[] = localHosts,
): string | undefined {
  const { host, port } = parseAddress(listen)
  if (!WILDCARDS.includes(host)) return undefined
  const type = networkType ?? 'DYNAMIC'
  const reachable = interfaces().filter((ip) => host !== ALL_IPV4 || !isIPv6(ip))
  const allowed = reachable.find((ip) => networkMismatch(type, ip) === undefined)
  if (allowed !== undefined) return formatAddress({ host: allowed, port })
  throw new Error(
    `no network interface has an address that matches the network type ${type}; set the address to advertise explicitly`,
  )
}

/** Lists this machine's addresses, with external addresses before loopback and IPv4 before IPv6. */
function localHosts(): string[] {
  const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? [])
  const usable = all.filter(({ scopeid }) => scopeid === undefined || scopeid === 0)
  const rank = ({ internal, family }: (typeof usable)[number]) =>
    Number(internal) * 2 + Number(family === 'IPv6')
  return usable.toSorted((a, b) => rank(a) - rank(b)).map(({ address }) => address)
}
