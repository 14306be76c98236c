import { connect, isIP } from 'node:net'
import { formatAddress } from '../mesh/transport/addresses.ts'
import { isLoopback } from '../platform/config/parsers.ts'

const CONNECT_TIMEOUT_MS = 2_000

interface PublicUrlOptions {
  /** PUBLIC_URL, if it is set. */
  readonly configured: string | undefined
  readonly mainServerUrl: string
  /** HOST: where this server listens. */
  readonly host: string
  /** The port of this server. Read late, because port 0 becomes a real one when the server listens. */
  readonly port: () => number
}

/** As HOST it stands for all addresses of the machine. */
const EVERY_ADDRESS = /^[0.:]+$/

/**
 * Finds the address under which main reaches this server: the only one on which it listens, if HOST names one. Otherwise
 * localhost on main's own machine, and elsewhere the local address of a connection to main. Rejects while main is unreachable;
 * a later call tries again.
 */
export function publicUrlFinder(options: PublicUrlOptions): () => Promise<string> {
  const { configured, mainServerUrl, host, port } = options
  let found = configured
  return async () => {
    found ??= isOneAddress(host)
      ? `http://${formatAddress({ host, port: port() })}`
      : await findPublicUrl(new URL(mainServerUrl), port())
    return found
  }
}

function isOneAddress(host: string): boolean {
  return isIP(host) !== 0 && !EVERY_ADDRESS.test(host) && !isLoopback(host)
}

async function findPublicUrl(main: URL, port: number): Promise<string> {
  if (isLoopback(main.hostname)) return `http://localhost:${port}`
  const address = await addressTowards(main)
  if (isLoopback(address)) return `http://localhost:${port}`
  return `http://${formatAddress({ host: address, port })}`
}

function addressTowards(main: URL): Promise<string> {
  const port = Number(main.port) || (main.protocol === 'https:' ? 443 : 80)
  return new Promise((resolve, reject) => {
    const socket = connect({ host: main.hostname.replace(/^\[|\]$/g, ''), port, timeout: CONNECT_TIMEOUT_MS })
    socket.once('connect', () => {
      const { localAddress } = socket
      socket.destroy()
      if (localAddress) resolve(localAddress)
      else reject(new Error(`no local address on the connection to ${main.origin}`))
    })
    socket.once('timeout', () => socket.destroy(new Error(`${main.origin} does not answer`)))
    socket.once('error', reject)
  })
}
