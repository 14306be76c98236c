import { parseAddress } from '../../../mesh/transport/addresses.ts'
import type { ServerDescriptor } from './server-registry.ts'

/**
 * A server on another machine may advertise a loopback URL, which this server cannot reach. In that case, this function
 * replaces the loopback address with `host`.
 */
export function withReachableUrl(
  descriptor: ServerDescriptor,
  host: string,
  localAddress: string | undefined,
): ServerDescriptor {
  const localHost = localAddress && parseAddress(localAddress).host
  if (localHost === undefined || localHost === host || isLoopback(localHost)) return descriptor
  const url = new URL(descriptor.baseUrl)
  if (!isLoopback(url.hostname)) return descriptor
  url.hostname = host.includes(':') ? `[${host}]` : host
  return { ...descriptor, baseUrl: url.href.replace(/\/+$/, '') }
}

function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '[::1]' || host === '::1' || host.startsWith('127.')
}
