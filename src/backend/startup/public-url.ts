import { connect, isIP } from 'node:net'
import { formatAddress } from '../../mesh/transport/addresses.ts'
import { isLoopback } from '../../platform/config/parsers.ts'

const CONNECT_TIMEOUT_MS = 2_000

interface PublicUrlOptions {
  /** PUBLIC_URL, if it is set. */
  readonly configured: string | undefined
  readonly mainServerUrl: string
  /** The HOST that this server listens on. */
  readonly host: string
  /** Returns the listening port. With PORT=0, the port is not known until the server is listening. */
  readonly port: () => number
}

/** Matches wildcard addresses such as 0.0.0.0 and `::`. */
const WILDCARD_ADDRESS = /^[0.:]+$/

/**
 * Returns a function that detects the URL at which the main server can reach this server. The first match
 * wins:
 *
 * 1. PUBLIC_URL, if it is set.
 * 2. HOST, if it is a specific IP address.
 * 3. localhost, if the main server is on this machine.
 * 4. The local address of a TCP connection to the main server.
 *
 * If that connection fails, the function rejects, and the next call tries again.
 */
export function publicUrlFinder(options: PublicUrlOptions): () => Promise<string> {
  const { configured, mainServerUrl, host, port } = options
  let publicUrl = configured
  return async () => {
    publicUrl ??= isSpecificAddress(host)
      ? `http://${formatAddress({ host, port: port() })}`
      : await findPublicUrl(new URL(mainServerUrl), port())
    return publicUrl
  }
}

function isSpecificAddress(host: string): boolean {
  return isIP(host) !== 0 && !WILDCARD_ADDRESS.test(host) && !isLoopback(host)
}

async function findPublicUrl(main: URL, port: number): Promise<string> {
  if (isLoopback(main.hostname)) return `http://localhost:${port}`
  const address = await findLocalAddress(main)
  if (isLoopback(address)) return `http://localhost:${port}`
  return `http://${formatAddress({ host: address, port })}`
}

function findLocalAddress(main: URL): Promise<string> {
  const port = Number(main.port) || (main.protocol === 'https:' ? 443 : 80)
  return new Promise((resolve, reject) => {
    const socket = connect({ host: main.hostname.replace(/^\[|\]$/g, ''), port, timeout: CONNECT_TIMEOUT_MS })
    socket.once('connect', () => {
      const { localAddress } = socket
      socket.destroy()
      if (localAddress) resolve(localAddress)
      else reject(new Error(`the connection to ${main.origin} has no local address`))
    })
    socket.once('timeout', () => socket.destroy(new Error(`timed out connecting to ${main.origin}`)))
    socket.once('error', reject)
  })
}
