import { once } from 'node:events'
import { createServer, type ListenOptions } from 'node:net'

/** Below the range from which systems take ports for outgoing connections. */
const FIRST_PORT = 20_000
const LAST_PORT = 31_999
const ATTEMPTS = 200

/**
 * The first of `count` neighbouring ports that are free on all `hosts`. They stay reserved while this process lives: tests
 * that run beside it, also those of another run, get others.
 */
export async function freePorts(count: number, hosts: readonly string[] = ['127.0.0.1']): Promise<number> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const first = FIRST_PORT + Math.floor(Math.random() * (LAST_PORT - FIRST_PORT - count))
    const ports = Array.from({ length: count }, (_, index) => first + index)
    const releases = await Promise.all(ports.map(reserve))
    const addresses = ports.flatMap((port) => hosts.map((host) => ({ host, port })))
    // A port of another test is not probed: the probe would hold it just when that test starts its server.
    const isReserved = releases.every(Boolean)
    if (isReserved && (await Promise.all(addresses.map(canListen))).every(Boolean)) return first
    for (const release of releases) release?.()
  }
  throw new Error(`found no ${count} neighbouring ports that are free on ${hosts.join(', ')}`)
}

/** Linux keeps names that begin with a zero byte for as long as their process lives. Elsewhere a port is only looked at. */
async function reserve(port: number): Promise<(() => void) | undefined> {
  if (process.platform !== 'linux') return () => {}
  const server = createServer().unref()
  return (await listens(server, { path: `\0gamemesh-test-port-${port}` })) ? () => server.close() : undefined
}

async function canListen(address: ListenOptions): Promise<boolean> {
  const server = createServer()
  try {
    return await listens(server, address)
  } finally {
    server.close()
  }
}

async function listens(server: ReturnType<typeof createServer>, address: ListenOptions): Promise<boolean> {
  try {
    server.listen(address)
    await once(server, 'listening')
    return true
  } catch {
    return false
  }
}
