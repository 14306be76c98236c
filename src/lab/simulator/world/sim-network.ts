import type { RandomStream } from '../../../base/rng.ts'
import { RegionUnreachableError } from '../../../backend/regions/errors.ts'
import type { IncomingAnswer, OutgoingRequest, RegionClient } from '../../../backend/regions/ports.ts'
import type { Links } from './links.ts'
import type { Scheduler } from './scheduler.ts'
import type { SimHttpServer, SimResponse } from './sim-http.ts'
import type { SimProcess } from './sim-process.ts'
import type { Tally, Trace } from './trace.ts'

/** Faults of a single request, besides those of the links. */
export const REQUEST_FAULTS = [
  'cut before it arrived',
  'cut in the middle',
  'cut before its answer',
  'answer lost',
  'answered with garbage',
  'repeated',
] as const
export type RequestFault = (typeof REQUEST_FAULTS)[number]

export type RequestFaults = Readonly<Partial<Record<RequestFault, number>>>

interface NetworkDeps {
  readonly scheduler: Scheduler
  readonly links: Links
  readonly random: RandomStream
  readonly trace: Trace
  readonly faultsMet: Tally
  /** Whether a proxy may carry the request out twice. */
  readonly mayRepeat?: (request: OutgoingRequest) => boolean
  /** Called for each request that is carried out twice. */
  readonly onRepeated?: (request: OutgoingRequest) => void
}

export interface Server {
  readonly life: SimProcess
  readonly listener: SimHttpServer
}

interface DrawnFault {
  readonly kind: RequestFault
  readonly afterMs: number
}

const LATEST_FAULT_MS = 300

/**
 * HTTP between simulated processes. Requests and answers take virtual time, drawn for each, so that they overtake each
 * other; they get lost, cut off and repeated. The fault of a request is drawn when it is sent.
 */
export class SimNetwork {
  readonly parts: NetworkDeps
  /** By origin, such as `http://main:8080`. */
  readonly servers = new Map<string, Server>()
  /** Requests that live servers are working on. */
  readonly inProgress = new Set<OutgoingRequest>()
  faults: RequestFaults = {}

  constructor(parts: NetworkDeps) {
    this.parts = parts
  }

  /** For as long as the process lives. */
  listen(origin: string, life: SimProcess, listener: Server['listener']): void {
    this.servers.set(origin, { life, listener })
  }

  /** Refuses new requests; those in progress are answered. */
  stopListening(origin: string): void {
    this.servers.delete(origin)
  }

  /** The network as one process sees it. */
  client(from: SimProcess): RegionClient {
    return { send: (request) => this.#send(from, request), close: async () => {} }
  }

  #send(from: SimProcess, request: OutgoingRequest): Promise<IncomingAnswer> {
    const { trace, scheduler, faultsMet, onRepeated, mayRepeat = () => true } = this.parts
    return new Promise((resolve, reject) => {
      if (!from.isAlive) return
      const { signal } = request
      if (signal.aborted) return reject(signal.reason)
      const drawn = this.#drawFault()
      const fault = drawn?.kind === 'repeated' && !mayRepeat(request) ? undefined : drawn
      if (fault) faultsMet.add(`request ${fault.kind}`)
      trace.add(from.name, `asks ${request.method} ${request.url} ${request.body ?? ''} ${fault?.kind ?? ''}`)
      new Exchange(this, from, request, resolve, reject).run(fault)
      if (fault?.kind !== 'repeated') return
      onRepeated?.(request)
      const copy = new Exchange(this, from, request, resolve, reject)
      scheduler.after(fault.afterMs, () => copy.run(undefined))
    })
  }

  #drawFault(): DrawnFault | undefined {
    const { random } = this.parts
    const kind = drawFault(random, this.faults, REQUEST_FAULTS)
    const afterMs = random.next() * LATEST_FAULT_MS
    return kind && { kind, afterMs }
  }
}

/** One of these faults, or none: `shares` are the shares of all requests or statements. */
export function drawFault<Kind extends string>(
  random: RandomStream,
  shares: Readonly<Partial<Record<Kind, number>>>,
  kinds: readonly Kind[],
): Kind | undefined {
  let chance = random.next()
  return kinds.find((kind) => {
    chance -= shares[kind] ?? 0
    return chance < 0
  })
}

/** What a broken proxy answers in a server's place. */
const GARBAGE: IncomingAnswer = {
  status: 200,
  headers: { 'content-type': 'application/json' },
  body: '{"session_id":"',
}

/** With these faults nothing of an answer arrives, however it is sent. */
const SILENCED: ReadonlySet<RequestFault> = new Set([
  'cut before its answer',
  'answer lost',
  'answered with garbage',
])

/** One request on its way, and its answer on the way back. */
class Exchange {
  readonly #network: SimNetwork
  readonly #from: SimProcess
  readonly #request: OutgoingRequest
  readonly #url: URL
  readonly #resolve: (answer: IncomingAnswer) => void
  readonly #reject: (error: unknown) => void
  #isOver = false
  /** When the latest part of the answer arrives. */
  readonly #wayBack = { atMs: 0 }
  /** Tells the server that its client has gone. */
  #onGone: (() => void) | undefined
  #removeListeners = () => {}

  constructor(
    network: SimNetwork,
    from: SimProcess,
    request: OutgoingRequest,
    resolve: (answer: IncomingAnswer) => void,
    reject: (error: unknown) => void,
  ) {
    this.#network = network
    this.#from = from
    this.#request = request
    this.#url = new URL(request.url)
    this.#resolve = resolve
    this.#reject = reject
  }

  run(fault: DrawnFault | undefined): void {
    const { signal } = this.#request
    const onAbort = () => this.#end(() => this.#reject(signal.reason))
    signal.addEventListener('abort', onAbort, { once: true })
    const forgetDeath = this.#from.onDeath(() => this.#end(() => {}))
    this.#removeListeners = () => {
      signal.removeEventListener('abort', onAbort)
      forgetDeath()
    }
    if (fault?.kind === 'cut before it arrived') return this.#breakAfter(fault.afterMs)
    this.#travelThere(() => {
      const server = this.#network.servers.get(this.#url.origin)
      if (server?.life.isAlive) server.life.deliver(() => this.#arrive(server, fault))
      else this.#failUnreachable('no')
    })
  }

  #arrive({ life, listener }: Server, fault: DrawnFault | undefined): void {
    const { inProgress } = this.#network
    // The machine outlives its process and closes the connections.
    const forgetDeath = life.onDeath(() => {
      inProgress.delete(this.#request)
      this.#failUnreachable('unknown')
    })
    inProgress.add(this.#request)
    const answered = listener.handle({
      method: this.#request.method,
      target: `${this.#url.pathname}${this.#url.search}`,
      headers: { host: this.#url.host, ...this.#request.headers },
      body: this.#request.body,
      onChunk: (chunk) => life.isAlive && this.#sendText(chunk, fault),
      onClientGone: (gone) => {
        this.#onGone = () => life.deliver(gone)
        if (this.#isOver) gone()
      },
    })
    void answered.then((response) => {
      forgetDeath()
      inProgress.delete(this.#request)
      this.#onGone = undefined
      if (life.isAlive) this.#sendBack(response, fault)
    })
    if (fault?.kind === 'cut in the middle') this.#breakAfter(fault.afterMs)
  }

  #sendBack({ status, headers, body }: SimResponse, fault: DrawnFault | undefined): void {
    if (fault?.kind === 'cut before its answer') return this.#breakAfter(fault.afterMs)
    if (fault?.kind === 'answer lost') return
    const answer = fault?.kind === 'answered with garbage' ? GARBAGE : { status, headers, body }
    this.#travelBack(() =>
      this.#end(() => {
        this.#network.parts.trace.add(this.#from.name, `gets ${answer.status} ${answer.body}`)
        this.#resolve(answer)
      }),
    )
  }

  /** A piece of an answer that goes on. */
  #sendText(text: string, fault: DrawnFault | undefined): void {
    if (fault && SILENCED.has(fault.kind)) return
    this.#travelBack(() =>
      this.#from.deliver(() => {
        if (this.#isOver) return
        this.#network.parts.trace.add(this.#from.name, `gets ${text}`)
        this.#request.onText?.(text)
      }),
    )
  }

  #failUnreachable(stateChanged: 'no' | 'unknown'): void {
    this.#travelBack(() => this.#fail(`nothing listens at ${this.#url.origin}`, stateChanged))
  }

  #breakAfter(ms: number): void {
    this.#network.parts.scheduler.after(ms, () => this.#fail('the connection broke', 'unknown'))
  }

  #fail(why: string, stateChanged: 'no' | 'unknown'): void {
    this.#end(() => this.#reject(new RegionUnreachableError(why, { stateChanged })))
  }

  /** However it ends, a server that still works on the request learns that its client has gone. */
  #end(settle: () => void): void {
    this.#from.deliver(() => {
      if (this.#isOver) return
      this.#isOver = true
      this.#removeListeners()
      settle()
      if (this.#onGone) this.#travelThere(this.#onGone)
    })
    if (this.#from.isAlive || this.#isOver) return
    this.#isOver = true
    if (this.#onGone) this.#travelThere(this.#onGone)
  }

  #travelThere(arrive: () => void): void {
    this.#travel(this.#from.name, this.#url.hostname, arrive)
  }

  /** In order: the pieces of an answer do not overtake each other, and after a lost one nothing arrives. */
  #travelBack(arrive: () => void): void {
    this.#travel(this.#url.hostname, this.#from.name, arrive, this.#wayBack)
  }

  #travel(from: string, to: string, arrive: () => void, before = { atMs: 0 }): void {
    const { links, scheduler, faultsMet } = this.#network.parts
    const ms = links.travelMs(from, to)
    if (ms === undefined) faultsMet.add('message lost or walled off')
    before.atMs = Math.max(before.atMs, scheduler.nowMs + (ms ?? Infinity))
    if (before.atMs < Infinity) scheduler.at(before.atMs, arrive)
  }
}
