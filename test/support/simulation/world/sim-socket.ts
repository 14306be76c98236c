import type { RandomStream } from '#src/base/rng.ts'
import type { SocketListener } from '#src/platform/http/sockets.ts'
import type { Links } from '#src/lab/simulator/world/links.ts'
import type { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import type { Server, SimNetwork } from './sim-network.ts'
import type { SimProcess } from './sim-process.ts'

/** The events that a WebSocket client receives. */
export interface SocketEvents {
  opened(): void
  message(text: string): void
  /**
   * `code` is the server's close code, or the HTTP status of a rejected handshake. It is absent if the connection
   * broke.
   */
  closed(code?: number): void
}

/** A lost message is retransmitted after this delay. Later messages wait behind it. */
const RETRANSMIT_MS = 250
/** If a sender cannot deliver anything for this long, it drops the connection without notifying its peer. */
const CONNECTION_TIMEOUT_MS = 15_000

interface LineDeps {
  readonly scheduler: Scheduler
  readonly links: Links
  readonly random: RandomStream
  readonly from: string
  readonly to: string
  readonly onBroken: () => void
}

/** One direction of a connection. Messages arrive in order. */
class Line {
  readonly #deps: LineDeps
  readonly #waiting: (() => void)[] = []
  #arrivesAtMs = 0
  #stuckSinceMs: number | undefined

  constructor(deps: LineDeps) {
    this.#deps = deps
  }

  send(arrive: () => void): void {
    this.#waiting.push(arrive)
    if (this.#waiting.length === 1) this.#sendWaiting()
  }

  #sendWaiting(): void {
    const { scheduler, links, random, from, to, onBroken } = this.#deps
    for (let arrive = this.#waiting[0]; arrive; arrive = this.#waiting[0]) {
      const ms = links.travelMs(from, to, random)
      if (ms === undefined) {
        this.#stuckSinceMs ??= scheduler.nowMs
        if (scheduler.nowMs - this.#stuckSinceMs >= CONNECTION_TIMEOUT_MS) return onBroken()
        return void scheduler.after(RETRANSMIT_MS, () => this.#sendWaiting())
      }
      this.#stuckSinceMs = undefined
      this.#waiting.shift()
      this.#arrivesAtMs = Math.max(this.#arrivesAtMs, scheduler.nowMs + ms)
      scheduler.at(this.#arrivesAtMs, arrive)
    }
  }
}

/** A WebSocket between a simulated client and a simulated server. Like a TCP connection, it can be half-open. */
export class SimSocket {
  readonly #network: SimNetwork
  readonly #client: SimProcess
  readonly #events: SocketEvents
  readonly #toServer: Line
  readonly #toClient: Line
  #isOpen = true
  /** The server's side of the connection. Undefined if that side is not open. */
  #served: { readonly simProcess: SimProcess; readonly listener: SocketListener } | undefined
  #removeDeathListener = () => {}

  constructor(network: SimNetwork, random: RandomStream, client: SimProcess, url: URL, events: SocketEvents) {
    this.#network = network
    this.#client = client
    this.#events = events
    const { scheduler, links } = network.deps
    const [from, to] = [client.name, url.hostname]
    this.#toServer = new Line({ scheduler, links, random, from, to, onBroken: () => this.#closeClientSide() })
    const onBroken = () => this.#closeServerSide()
    this.#toClient = new Line({ scheduler, links, random, from: to, to: from, onBroken })
    this.#toServer.send(() => {
      const server = network.servers.get(url.origin)
      if (!server?.simProcess.isAlive) return this.#toClient.send(() => this.#closeClientSide())
      // When a process dies, the operating system closes its connections.
      this.#removeDeathListener = server.simProcess.onDeath(() => {
        this.#served = undefined
        this.#toClient.send(() => this.#closeClientSide())
      })
      server.simProcess.deliver(() => void this.#handshake(server, url))
    })
  }

  send(text: string): void {
    this.#toServer.send(() => this.#atServer((listener) => void listener.message(text)))
  }

  close(): void {
    this.#isOpen = false
    this.#toServer.send(() => this.#closeServerSide())
  }

  async #handshake({ simProcess, listener }: Server, { host, pathname, search }: URL): Promise<void> {
    const { status, accept } = await listener.handle({
      method: 'GET',
      target: `${pathname}${search}`,
      headers: { host, ...this.#network.defaultHeaders.get(this.#client) },
      isUpgrade: true,
    })
    if (!simProcess.isAlive) return
    if (!accept) {
      this.#removeDeathListener()
      return this.#toClient.send(() => this.#closeClientSide(status))
    }
    this.#toClient.send(() => this.#atClient('opened', () => this.#events.opened()))
    this.#served = {
      simProcess,
      listener: accept({
        isOpen: true,
        unsentBytes: 0,
        send: (text) => this.#toClient.send(() => this.#atClient(text, () => this.#events.message(text))),
        ping: () =>
          this.#toClient.send(() =>
            this.#toServer.send(() => this.#atServer((socketListener) => socketListener.pong())),
          ),
        close: (code) =>
          this.#toClient.send(() => {
            this.#closeClientSide(code)
            this.#toServer.send(() => this.#closeServerSide())
          }),
        terminate: () => {
          this.#toClient.send(() => this.#closeClientSide())
          this.#closeServerSide()
        },
      }),
    }
  }

  #atClient(what: string, notify: () => void): void {
    // The client has closed its side, so its operating system responds with a reset.
    if (!this.#isOpen) return this.#closeServerSide()
    this.#network.deps.trace.add(this.#client.name, `receives ${what}`)
    notify()
  }

  #atServer(notify: (listener: SocketListener) => void): void {
    const served = this.#served
    if (served) served.simProcess.deliver(() => notify(served.listener))
    else this.#closeClientSide()
  }

  #closeClientSide(code?: number): void {
    if (!this.#isOpen) return
    this.#isOpen = false
    this.#network.deps.trace.add(this.#client.name, `socket closed ${code ?? ''}`)
    this.#events.closed(code)
  }

  #closeServerSide(): void {
    const served = this.#served
    this.#served = undefined
    this.#removeDeathListener()
    served?.simProcess.deliver(() => served.listener.closed())
  }
}
