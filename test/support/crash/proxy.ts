import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'

interface Address {
  readonly host: string
  readonly port: number
}

/** A TCP proxy. While it is cut, it buffers data in both directions, and it delivers that data after healing. */
export class Proxy {
  readonly #to: Address
  readonly #server: Server
  readonly #sockets = new Set<Socket>()
  #isCut = false

  private constructor(to: Address) {
    this.#to = to
    this.#server = createServer({ allowHalfOpen: true }, (client) => this.#join(client))
  }

  static async open(at: Address, to: Address): Promise<Proxy> {
    const proxy = new Proxy(to)
    proxy.#server.listen(at)
    await once(proxy.#server, 'listening')
    return proxy
  }

  cut(): void {
    this.#isCut = true
    for (const socket of this.#sockets) socket.pause()
  }

  heal(): void {
    this.#isCut = false
    for (const socket of this.#sockets) socket.resume()
  }

  close(): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #join(client: Socket): void {
    const server = connect({ ...this.#to, allowHalfOpen: true })
    this.#forward(client, server)
    this.#forward(server, client)
  }

  #forward(from: Socket, to: Socket): void {
    this.#sockets.add(from)
    if (this.#isCut) from.pause()
    from.on('data', (chunk) => to.write(chunk))
    from.on('end', () => to.end())
    // A `close` event follows every error.
    from.on('error', () => {})
    from.on('close', () => {
      this.#sockets.delete(from)
      to.destroy()
    })
  }
}
