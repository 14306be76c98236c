import type { RandomStream } from '../../../base/rng.ts'
import type { SocketListener } from '../../../platform/http/sockets.ts'
import type { Links } from './links.ts'
import type { Scheduler } from './scheduler.ts'
import type { Server, SimNetwork } from './sim-network.ts'
import type { SimProcess } from './sim-process.ts'

/** What the client's end of a WebSocket tells. */
export interface SocketEvents {
  opened(): void
  message(text: string): void
  /** With the code of the server, or the status of a refused handshake. Without either the connection broke. */
  closed(code?: number): void
}

/** A lost message is sent again after this time, and so are those behind it. */
const AGAIN_MS = 250
/** An end that gets nothing through for so long gives the connection up. The other end is not told. */
const GIVES_UP_MS = 15_000

interface LineDeps {
  readonly scheduler: Scheduler
  readonly links: Links
  readonly random: RandomStream
  readonly from: string
  readonly to: string
  readonly onBroken: () => void
}

/** One direction of a connection: messages arrive in order. */
class Line {
  readonly #parts: LineDeps
  readonly #waiting: (() => void)[] = []
  #arrivesAtMs = 0
  #stuckSinceMs: number | undefined

  constructor(parts: LineDeps) {
    this.#parts = parts
  }

  send(arrive: () => void): void {
    this.#waiting.push(arrive)
    if (this.#waiting.length === 1) this.#sendWaiting()
  }

  #sendWaiting(): void {
    const { scheduler, links, random, from, to, onBroken } = this.#parts
    for (let arrive = this.#waiting[0]; arrive; arrive = this.#waiting[0]) {
      const ms = links.travelMs(from, to, random)
      if (ms === undefined) {
        this.#stuckSinceMs ??= scheduler.nowMs
        if (scheduler.nowMs - this.#stuckSinceMs >= GIVES_UP_MS) return onBroken()
        return void scheduler.after(AGAIN_MS, () => this.#sendWaiting())
      }
      this.#stuckSinceMs = undefined
      this.#waiting.shift()
      this.#arrivesAtMs = Math.max(this.#arrivesAtMs, scheduler.nowMs + ms)
      scheduler.at(this.#arrivesAtMs, arrive)
    }
  }
}

/** A WebSocket between a simulated client and a simulated server. Each end may be closed while the other does not know it yet. */
export class SimSocket {
  readonly #network: SimNetwork
  readonly #client: SimProcess
  readonly #events: SocketEvents
  readonly #there: Line
  readonly #back: Line
  #isOpen = true
  /** The server's end, while it is open. */
  #served: { readonly life: SimProcess; readonly listener: SocketListener } | undefined
  #forgetDeath = () => {}

  constructor(network: SimNetwork, random: RandomStream, client: SimProcess, url: URL, events: SocketEvents) {
    this.#network = network
    this.#client = client
    this.#events = events
    const { scheduler, links } = network.parts
    const [from, to] = [client.name, url.hostname]
    this.#there = new Line({ scheduler, links, random, from, to, onBroken: () => this.#closeHere() })
    const onBroken = () => this.#closeThere()
    this.#back = new Line({ scheduler, links, random, from: to, to: from, onBroken })
    this.#there.send(() => {
      const server = network.servers.get(url.origin)
      if (!server?.life.isAlive) return this.#back.send(() => this.#closeHere())
      // The machine outlives its process and closes the connections.
      this.#forgetDeath = server.life.onDeath(() => {
        this.#served = undefined
        this.#back.send(() => this.#closeHere())
      })
      server.life.deliver(() => void this.#shakeHands(server, url))
    })
  }

  send(text: string): void {
    this.#there.send(() => this.#atServer((listener) => void listener.message(text)))
  }

  close(): void {
    this.#isOpen = false
    this.#there.send(() => this.#closeThere())
  }

  async #shakeHands({ life, listener }: Server, { host, pathname, search }: URL): Promise<void> {
    const { status, accept } = await listener.handle({
      method: 'GET',
      target: `${pathname}${search}`,
      headers: { host },
      isUpgrade: true,
    })
    if (!life.isAlive) return
    if (!accept) {
      this.#forgetDeath()
      return this.#back.send(() => this.#closeHere(status))
    }
    this.#back.send(() => this.#atClient('opened', () => this.#events.opened()))
    this.#served = {
      life,
      listener: accept({
        unsentBytes: 0,
        send: (text) => this.#back.send(() => this.#atClient(text, () => this.#events.message(text))),
        ping: () =>
          this.#back.send(() => this.#there.send(() => this.#atServer((answering) => answering.answered()))),
        close: (code) =>
          this.#back.send(() => {
            this.#closeHere(code)
            this.#there.send(() => this.#closeThere())
          }),
        terminate: () => {
          this.#back.send(() => this.#closeHere())
          this.#closeThere()
        },
      }),
    }
  }

  #atClient(what: string, tell: () => void): void {
    // The machine of the client does not know the connection any more, and says so.
    if (!this.#isOpen) return this.#closeThere()
    this.#network.parts.trace.add(this.#client.name, `hears ${what}`)
    tell()
  }

  #atServer(tell: (listener: SocketListener) => void): void {
    const served = this.#served
    if (served) served.life.deliver(() => tell(served.listener))
    else this.#closeHere()
  }

  #closeHere(code?: number): void {
    if (!this.#isOpen) return
    this.#isOpen = false
    this.#network.parts.trace.add(this.#client.name, `hears the end ${code ?? ''}`)
    this.#events.closed(code)
  }

  #closeThere(): void {
    const served = this.#served
    this.#served = undefined
    this.#forgetDeath()
    served?.life.deliver(() => served.listener.closed())
  }
}
