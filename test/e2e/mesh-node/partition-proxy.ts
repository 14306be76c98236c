import { once } from 'node:events'
import { type Server, type Socket, connect, createServer } from 'node:net'

interface Tunnel {
  readonly from: number
  readonly to: number
  readonly sockets: readonly Socket[]
}

/** Who comes through a door, and to whom, as the wall's sides know them. */
export interface Route {
  readonly from: number
  readonly to: number
}

/** The advertised address of the peer that opens a connection: in the hello of a link, or in the header of posted frames. */
const SENDERS = [/gossip-from: localhost:(\d+)/i, /localhost:(\d+)/]

/**
 * Stands between the processes of a mesh: each advertises a port of the wall, which leads to where it listens. While the
 * mesh is parted nothing passes between the sides, in neither direction.
 */
export class PartitionProxy {
  readonly #listeners: Server[] = []
  readonly #tunnels = new Set<Tunnel>()
  #side: ReadonlySet<number> = new Set()

  /**
   * From now on the port `advertised` leads to `listening`. A peer without an address of its own needs a door that is for its
   * way only.
   */
  async open(advertised: number, listening: number, route?: Route): Promise<void> {
    const listener = createServer((incoming) => this.#admit(incoming, listening, route ?? { to: advertised }))
    this.#listeners.push(listener.listen(advertised, '127.0.0.1'))
    await once(listener, 'listening')
  }

  /** Parts these from all others. */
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
