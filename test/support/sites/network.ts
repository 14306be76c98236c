import { once } from 'node:events'
import { createServer, type Server, Socket } from 'node:net'
import { addressOf, parseAddress, type Site } from './addresses.ts'

/** The round-trip time between each pair of sites, in milliseconds. */
export type RoundTrips = Readonly<Record<'eu-us' | 'us-asia' | 'eu-asia', number>>

export const REALISTIC_ROUND_TRIPS: RoundTrips = { 'eu-us': 80, 'us-asia': 150, 'eu-asia': 220 }

export function uniformRoundTrips(ms: number): RoundTrips {
  return { 'eu-us': ms, 'us-asia': ms, 'eu-asia': ms }
}

/** The first bytes of every connection between Cassandra nodes. */
const INTERNODE_MAGIC = Buffer.from('ca552dfa', 'hex')
/** The sender's IPv4 address follows the magic number, the flags and a length byte. */
const INTERNODE_SENDER = [9, 13] as const
const CUT_POLL_MS = 100
/** A sender is paused while this many of its chunks are in flight, as it would be by a full TCP window. */
const MAX_CHUNKS_IN_FLIGHT = 10_000

/** The links between the sites: a TCP proxy that delays data without reordering it. */
export class Network {
  roundTrips = uniformRoundTrips(0)
  readonly #cutOff = new Set<Site>()
  readonly #listeners: Server[] = []
  readonly #sockets = new Set<Socket>()

  /** Makes a port of the site's host reachable at the site's proxy address. */
  async expose(site: Site, port: number): Promise<void> {
    const listener = createServer({ noDelay: true, allowHalfOpen: true }, (client) => {
      const acceptedAtMs = performance.now()
      this.#track(client)
        .once('data', (first: Buffer) => this.#relay(client, first, site, port, acceptedAtMs))
        .once('end', () => client.bytesRead === 0 && client.destroy())
    })
    this.#listeners.push(listener)
    await once(listener.listen(port, addressOf(site, 'proxy')), 'listening')
  }

  /** Silently stops all traffic to and from the site. Players who live near it can still reach the other sites. */
  cutOff(site: Site): void {
    this.#cutOff.add(site)
  }

  /** Delivers the data that was held back, as TCP retransmission would. */
  heal(): void {
    this.#cutOff.clear()
  }

  close(): void {
    for (const listener of this.#listeners) listener.close()
    for (const socket of this.#sockets) socket.destroy()
    this.heal()
  }

  roundTripMs(a: Site, b: Site): number {
    const pairs: Partial<Record<string, number>> = this.roundTrips
    return pairs[`${a}-${b}`] ?? pairs[`${b}-${a}`] ?? 0
  }

  #relay(client: Socket, first: Buffer, to: Site, port: number, acceptedAtMs: number): void {
    // Cassandra does not bind its outgoing connections to an address, but its handshake names the sender.
    const isInternode = first.subarray(0, INTERNODE_MAGIC.length).equals(INTERNODE_MAGIC)
    const from = parseAddress(
      isInternode ? first.subarray(...INTERNODE_SENDER).join('.') : client.remoteAddress,
    )
    if (!from) return void client.destroy()

    const oneWayMs = () => this.roundTripMs(from.site, to) / 2
    const isCut = () => this.#cutOff.has(to) || (from.role !== 'player' && this.#cutOff.has(from.site))
    // The first bytes arrive after the TCP handshake, which takes one round trip.
    const outbound = new Link(oneWayMs, isCut, acceptedAtMs + 3 * oneWayMs())
    const inbound = new Link(oneWayMs, isCut, 0)
    const server = this.#track(new Socket({ allowHalfOpen: true }).setNoDelay())
    outbound.send(() => server.destroyed || server.connect(port, addressOf(to)).write(first))
    outbound.pipe(client, server)
    inbound.pipe(server, client)
  }

  #track(socket: Socket): Socket {
    this.#sockets.add(socket)
    // An error is followed by `close`, which the link passes on.
    return socket.on('error', () => {}).once('close', () => this.#sockets.delete(socket))
  }
}

/**
 * One direction of a connection. While it is cut, nothing arrives: neither data in flight nor the end of the stream.
 */
class Link {
  readonly #delayMs: () => number
  readonly #isCut: () => boolean
  readonly #inFlight: { readonly dueAtMs: number; readonly deliver: () => void }[] = []
  #lastDueAtMs: number

  constructor(delayMs: () => number, isCut: () => boolean, notBeforeMs: number) {
    this.#delayMs = delayMs
    this.#isCut = isCut
    this.#lastDueAtMs = notBeforeMs
  }

  pipe(source: Socket, sink: Socket): void {
    source.on('data', (chunk) => {
      if (this.#inFlight.length >= MAX_CHUNKS_IN_FLIGHT) source.pause()
      this.send(() => {
        sink.write(chunk)
        source.resume()
      })
    })
    source.once('end', () => this.send(() => sink.end()))
    source.once('close', () => this.send(() => sink.destroySoon()))
  }

  send(deliver: () => void): void {
    this.#lastDueAtMs = Math.max(this.#lastDueAtMs, performance.now() + this.#delayMs())
    if (this.#inFlight.push({ dueAtMs: this.#lastDueAtMs, deliver }) === 1) this.#drain()
  }

  readonly #drain = (): void => {
    for (let next = this.#inFlight[0]; next; next = this.#inFlight[0]) {
      const waitMs = this.#isCut() ? CUT_POLL_MS : next.dueAtMs - performance.now()
      if (waitMs > 0) return void setTimeout(this.#drain, waitMs)
      this.#inFlight.shift()
      next.deliver()
    }
  }
}
