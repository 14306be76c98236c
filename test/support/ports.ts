import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { createServer, type ListenOptions } from 'node:net'

/** Below the ephemeral port range that operating systems use for outgoing connections. */
const FIRST_PORT = 20_000
const LAST_PORT = 31_999
const ATTEMPTS = 200

/**
 * Returns the first of `count` consecutive ports that are free on all `hosts`. The ports stay reserved until this
 * process exits, so concurrent tests and test runs get different ports.
 */
export async function freePorts(count: number, hosts: readonly string[] = ['127.0.0.1']): Promise<number> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const first = FIRST_PORT + Math.floor(Math.random() * (LAST_PORT - FIRST_PORT - count))
    const ports = Array.from({ length: count }, (_, index) => first + index)
    const releases = await Promise.all(ports.map(reserve))
    const addresses = ports.flatMap((port) => hosts.map((host) => ({ host, port })))
    // Do not probe a port that another test has reserved. The probe could occupy the port just as that test starts its
    // server.
    const isReserved = releases.every(Boolean)
    if (isReserved && (await Promise.all(addresses.map(canListen))).every(Boolean)) return first
    for (const release of releases) release?.()
  }
  throw new Error(`found no ${count} neighbouring ports that are free on ${hosts.join(', ')}`)
}

/** Reserves a TCP port by binding the UDP port with the same number, which is released when the process exits. */
async function reserve(port: number): Promise<(() => void) | undefined> {
  const socket = createSocket('udp4').unref()
  try {
    const listening = once(socket, 'listening')
    socket.bind(port, '127.0.0.1')
    await listening
    return () => socket.close()
  } catch {
    socket.close()
    return undefined
  }
}

export async function canListen(address: ListenOptions): Promise<boolean> {
  const server = createServer()
  try {
    await once(server.listen(address), 'listening')
    return true
  } catch {
    return false
  } finally {
    server.close()
  }
}
