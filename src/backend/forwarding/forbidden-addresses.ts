import type { LookupAddress } from 'node:dns'
import { lookup } from 'node:dns/promises'
import { isIP, type LookupFunction } from 'node:net'
import { networkFault, ranges } from '../../mesh/transport/addresses.ts'

/**
 * Main sends requests to addresses that regional servers register. These are refused: link-local ones and those where cloud
 * providers serve credentials, and all that name no single machine. Private and loopback addresses are where regions run.
 */
const REFUSED = ranges(
  ['0.0.0.0', 8],
  ['169.254.0.0', 16],
  ['fe80::', 10],
  // Metadata services with other addresses: Alibaba Cloud, Azure, Oracle Cloud, AWS, Google Cloud.
  ['100.100.100.200', 32],
  ['168.63.129.16', 32],
  ['192.0.0.192', 32],
  ['fd00:ec2::', 32],
  ['fd20:ce::254', 128],
  // 169.254.0.0/16 behind NAT64.
  ['64:ff9b::a9fe:0', 112],
  // Multicast, reserved and broadcast.
  ['224.0.0.0', 3],
  ['ff00::', 8],
  ['::', 128],
)

/** `host` is an address, an IPv6 one with or without brackets. Names are judged by `allowedLookup`. */
export function isRejectedAddress(host: string): boolean {
  const address = host.replace(/^\[|\]$|%.*$/g, '')
  const family = isIP(address)
  return family !== 0 && REFUSED.check(address, family === 6 ? 'ipv6' : 'ipv4')
}

/** Names of private networks: those without a dot, and those under the domains that are reserved for them or for Kubernetes. */
const PRIVATE_NAME = /^[^.]+\.?$|\.(?:localhost|local|internal|svc)\.?$/i

/** Whether requests to the host may pass through the internet. */
export function isPublicHost(host: string): boolean {
  const address = host.replace(/^\[|\]$/g, '')
  return isIP(address) === 0 ? !PRIVATE_NAME.test(address) : networkFault('PUBLIC', address) === undefined
}

/** Code of the error when a name has only refused addresses. */
export const ADDRESS_REFUSED = 'ADDRESS_REFUSED'

export type Resolve = (name: string) => Promise<LookupAddress[]>

const resolveBySystem: Resolve = (name) => lookup(name, { all: true })

/** Looks names up for each connection, so that one that points elsewhere since its registration gets no request. */
export function allowedLookup(resolve = resolveBySystem): LookupFunction {
  const find = async (name: string) => {
    const allowed = (await resolve(name)).filter(({ address }) => !isRejectedAddress(address))
    if (allowed.length > 0) return allowed
    const rejection = new Error(`${name} is at an address to which no requests are sent`)
    throw Object.assign(rejection, { code: ADDRESS_REFUSED })
  }
  return (name, { all }, callback) => {
    find(name).then(
      (found) => (all ? callback(null, found) : callback(null, found[0]?.address ?? '', found[0]?.family)),
      (error: NodeJS.ErrnoException) => callback(error, []),
    )
  }
}
