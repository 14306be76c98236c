import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'

/** The proxy listens on this address, so that it can use the same port as the server behind it. */
export const PROXY_HOST = '127.0.0.2'

/** A TCP proxy that can stop all traffic without closing any connection, as a broken network does. */
export class BlackholeProxy {
  readonly #listeners: Server[] = []
  readonly #sockets = new Set<Socket>()
  /** The deliveries that are withheld during a cut. Undefined while traffic flows. */
  #withheld: (() => void)[] | undefined

  /** Forwards connections from `listenPort` on `listenHost` to `port` on 127.0.0.1. */
  async forward(port: number, listenPort = port, listenHost = PROXY_HOST): Promise<void> {
    const listener = createServer({ noDelay: true }, (client) => {
      const server = connect({ port, host: '127.0.0.1', noDelay: true })
      this.#pipe(client, server)
      this.#pipe(server, client)
    })
    this.#listeners.push(listener)
    await once(listener.listen(listenPort, listenHost), 'listening')
  }

  cut(): void {
    this.#withheld ??= []
  }

  /** Delivers the withheld data, as TCP retransmission would. */
  heal(): void {
    const withheld = this.#withheld ?? []
    this.#withheld = undefined
    for (const deliver of withheld) deliver()
  }

  close(): void {
    for (const listener of this.#listeners) listener.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #pipe(source: Socket, sink: Socket): void {
    const send = (deliver: () => void) => (this.#withheld ? this.#withheld.push(deliver) : deliver())
    this.#sockets.add(source)
    source.on('data', (chunk) => send(() => sink.write(chunk)))
    // Every error is followed by a `close` event.
    source.on('error', () => {})
    source.once('close', () => {
      this.#sockets.delete(source)
      send(() => sink.destroySoon())
    })
  }
}
