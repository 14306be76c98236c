import { once } from 'node:events'
import { connect, isIP } from 'node:net'
import { formatAddress } from '../../mesh/transport/addresses.ts'
import { isLoopback } from '../../platform/config/parsers.ts'

const CONNECT_TIMEOUT_MS = 2_000

interface PublicUrlOptions {
  readonly mainServerUrl: string
  /** The HOST that this server listens on. */
  readonly host: string
  readonly port: number
}

/** Matches wildcard addresses such as 0.0.0.0 and `::`. */
const WILDCARD_ADDRESS = /^[0.:]+$/

/**
 * Detects the URL at which the main server can reach a server that has no PUBLIC_URL. The first match wins:
 *
 * 1. HOST, if it is a specific IP address.
 * 2. localhost, if the main server is on this machine.
 * 3. The local address of a TCP connection to the main server. If that connection fails, this function rejects.
 */
export async function detectPublicUrl({ mainServerUrl, host, port }: PublicUrlOptions): Promise<string> {
  if (isSpecificAddress(host)) return `http://${formatAddress({ host, port })}`
  const main = new URL(mainServerUrl)
  if (isLoopback(main.hostname)) return `http://localhost:${port}`
  const address = await findLocalAddress(main)
  if (isLoopback(address)) return `http://localhost:${port}`
  return `http://${formatAddress({ host: address, port })}`
}

function isSpecificAddress(host: string): boolean {
  return isIP(host) !== 0 && !WILDCARD_ADDRESS.test(host) && !isLoopback(host)
}

async function findLocalAddress(main: URL): Promise<string> {
  const port = Number(main.port) || (main.protocol === 'https:' ? 443 : 80)
  const socket = connect({ host: main.hostname.replace(/^\[|\]$/g, ''), port, timeout: CONNECT_TIMEOUT_MS })
  socket.once('timeout', () => socket.destroy(new Error(`timed out connecting to ${main.origin}`)))
  await once(socket, 'connect')
  const { localAddress } = socket
  socket.destroy()
  if (localAddress) return localAddress
  throw new Error(`the connection to ${main.origin} has no local address`)
}
