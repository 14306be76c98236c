import cluster from 'node:cluster'
import { once } from 'node:events'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { Server as TlsServer } from 'node:tls'

/**
 * Node accepts one connection per listener and event loop turn, so a busy server with one listener locks
 * out new clients.
 */
const LISTENERS = 128
/**
 * The size of the kernel's accept queues, in total. When a queue is full, new clients wait at least a second to retry.
 */
const BACKLOG = 16_384

/**
 * Binds `server`, and adds more listeners on the same port if the system allows it. They pass their connections to
 * `server`. Returns all of them, and rejects if the address is in use.
 */
export async function openListeners(
  server: Server,
  host: string | undefined,
  port: number,
): Promise<Server[]> {
  const listenAlone = () => once(server.listen({ host, port, backlog: BACKLOG }), 'listening')
  // With `reusePort`, a second server would silently share the port, so bind without it first.
  await listenAlone()
  // Only Linux spreads connections over the listeners of one port, and a cluster's worker does not own its port.
  if (process.platform !== 'linux' || cluster.isWorker) return [server]

  const socketOptions = { allowHalfOpen: !(server instanceof TlsServer), noDelay: true }
  const others = Array.from({ length: LISTENERS - 1 }, () =>
    createServer(socketOptions, (socket) => server.emit('connection', socket)),
  )
  try {
    await sharePort(server, others)
    return [server, ...others]
  } catch {
    for (const listener of [server, ...others]) listener.close()
    await listenAlone()
    return [server]
  }
}

/** The port is free for a moment. An abstract socket serves as a lock, so that two servers cannot both take it then. */
async function sharePort(server: Server, others: readonly Server[]): Promise<void> {
  const { address: host, port } = server.address() as AddressInfo
  const lock = createServer()
  try {
    await once(lock.listen(`\0gamemesh-port-${port}`), 'listening')
    await once(server.close(), 'close')
    for (const listener of [server, ...others])
      await once(listener.listen({ host, port, backlog: BACKLOG / LISTENERS, reusePort: true }), 'listening')
  } finally {
    lock.close()
  }
}
