import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

const ROUND_TRIP_MS = 150
const BYTES_PER_MS = 100_000_000 / 8 / 1_000
/** A router usually buffers one round trip of data. */
const BUFFER_MS = ROUND_TRIP_MS

/** A TCP proxy with a round trip of 150 ms, whose connections share 100 Mbit/s in each direction. */
export class SlowLink implements Disposable {
  readonly #listener = createServer({ noDelay: true })
  /** The client side of each connection. */
  readonly clients = new Set<Socket>()
  acceptsConnections = true

  /** Takes the target's `host:port`, and returns that of the proxy. */
  async listen(target: string): Promise<string> {
    const { hostname: host, port } = new URL(`tcp://${target}`)
    const [outbound, inbound] = [new Bottleneck(), new Bottleneck()]

    this.#listener.on('connection', (client) => {
      if (!this.acceptsConnections) return void client.destroy()

      const server = connect({ host, port: Number(port), noDelay: true })
      this.clients.add(client.once('close', () => this.clients.delete(client)))
      outbound.pipe(client, server)
      inbound.pipe(server, client)
    })
    // The Cassandra driver connects to the address that the node reports, so only the port may differ.
    await once(this.#listener.listen(0, host), 'listening')
    return `${host}:${(this.#listener.address() as AddressInfo).port}`
  }

  [Symbol.dispose](): void {
    this.#listener.close()
    for (const client of this.clients) client.destroy()
  }
}

/**
 * One direction of the link. All connections share one queue, so a flood delays even an idle connection. While that
 * queue is full, further data waits at its sender, as it does under TCP's congestion control.
 */
class Bottleneck {
  #emptyAtMs = 0
  #lastDelivery: Promise<unknown> = Promise.resolve()

  pipe(source: Socket, sink: Socket): void {
    // Every error is followed by a `close` event.
    source.on('error', () => {}).once('close', () => sink.destroy())
    source.on('data', (chunk: Buffer) => {
      const nowMs = performance.now()
      this.#emptyAtMs = Math.max(this.#emptyAtMs, nowMs) + chunk.length / BYTES_PER_MS
      const queuedMs = this.#emptyAtMs - nowMs

      const arrival = sleep(queuedMs + ROUND_TRIP_MS / 2)
      this.#lastDelivery = Promise.all([this.#lastDelivery, arrival]).then(() => sink.write(chunk))
      if (queuedMs <= BUFFER_MS) return

      source.pause()
      setTimeout(() => source.resume(), queuedMs - BUFFER_MS)
    })
  }
}
