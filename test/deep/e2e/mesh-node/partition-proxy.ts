import { once } from 'node:events'
import { type Server, type Socket, connect, createServer } from 'node:net'

interface Tunnel {
  readonly from: number
  readonly to: number
  readonly sockets: readonly Socket[]
}

/** The source and destination of the traffic on one proxy port. */
export interface Route {
  readonly from: number
  readonly to: number
}

/** Patterns that extract the sender's advertised address from a `gossip-from` header or a hello message. */
const SENDERS = [/gossip-from: localhost:(\d+)/i, /localhost:(\d+)/]

/**
 * A TCP proxy that simulates network partitions. Each node advertises a proxy port that forwards to its real port.
 * During a partition, the proxy blocks traffic between the two sides in both directions.
 */
export class PartitionProxy {
  readonly #listeners: Server[] = []
  readonly #tunnels = new Set<Tunnel>()
  #side: ReadonlySet<number> = new Set()

  /** Forwards the port `advertised` to `listening`. Pass `route` if senders do not identify themselves. */
  async open(advertised: number, listening: number, route?: Route): Promise<void> {
    const listener = createServer((incoming) => this.#admit(incoming, listening, route ?? { to: advertised }))
    this.#listeners.push(listener.listen(advertised, '127.0.0.1'))
    await once(listener, 'listening')
  }

  /** Partitions these nodes from all the others. */
  part(side: readonly number[]): void {
    this.#side = new Set(side)
    for (const { from, to, sockets } of this.#tunnels)
      if (this.#isPartitioned(from, to)) for (const socket of sockets) socket.destroy()
  }

  heal(): void {
    this.#side = new Set()
  }

  async close(): Promise<void> {
    for (const { sockets } of this.#tunnels) for (const socket of sockets) socket.destroy()
    await Promise.all(
      this.#listeners.splice(0).map((listener) => new Promise((resolve) => listener.close(resolve))),
    )
  }

  #isPartitioned(a: number, b: number): boolean {
    return this.#side.has(a) !== this.#side.has(b)
  }

  #admit(incoming: Socket, listening: number, { from: known, to }: Partial<Route> & { to: number }): void {
    incoming.on('error', () => incoming.destroy())
    incoming.once('data', (hello: Buffer) => {
      incoming.pause()
      const from = known ?? senderIn(hello.toString('latin1'))
      if (this.#isPartitioned(from, to)) {
        incoming.destroy()
        return
      }
      const outgoing = connect(listening, '127.0.0.1')
      outgoing.on('error', () => outgoing.destroy())
      const tunnel = { from, to, sockets: [incoming, outgoing] }
      this.#tunnels.add(tunnel)
      for (const socket of tunnel.sockets)
        socket.once('close', () => {
          this.#tunnels.delete(tunnel)
          for (const other of tunnel.sockets) other.destroy()
        })
      outgoing.write(hello)
      incoming.pipe(outgoing)
      outgoing.pipe(incoming)
    })
  }
}

function senderIn(text: string): number {
  const [found] = SENDERS.flatMap((address) => address.exec(text)?.[1] ?? [])
  return Number(found)
}
