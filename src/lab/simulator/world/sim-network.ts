import type { RandomStream } from '../../../base/rng.ts'
import { RegionUnreachableError } from '../../../backend/regions/errors.ts'
import type { IncomingResponse, OutgoingRequest, RegionClient } from '../../../backend/regions/ports.ts'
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
  readonly injectedFaults: Tally
  /** Whether a proxy may carry the request out twice. */
  readonly mayRepeat?: (request: OutgoingRequest) => boolean
  /** Called for each request that is carried out twice. */
  readonly onRepeated?: (request: OutgoingRequest) => void
}

export interface Server {
  readonly simProcess: SimProcess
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
  readonly deps: NetworkDeps
  /** By origin, such as `http://main:8080`. */
  readonly servers = new Map<string, Server>()
  /** Requests that live servers are working on. */
  readonly inProgress = new Set<OutgoingRequest>()
  faults: RequestFaults = {}

  constructor(deps: NetworkDeps) {
    this.deps = deps
  }

  /** For as long as the process lives. */
  listen(origin: string, simProcess: SimProcess, listener: Server['listener']): void {
    this.servers.set(origin, { simProcess, listener })
  }

  /** Refuses new requests; those in progress are answered. */
  stopListening(origin: string): void {
    this.servers.delete(origin)
  }

  /** The network as one process sees it. */
  client(from: SimProcess): RegionClient {
    return { send: (request) => this.#send(from, request), close: async () => {} }
  }

  #send(from: SimProcess, request: OutgoingRequest): Promise<IncomingResponse> {
    const { trace, scheduler, injectedFaults, onRepeated, mayRepeat = () => true } = this.deps
    return new Promise((resolve, reject) => {
      if (!from.isAlive) return
      const { signal } = request
      if (signal.aborted) return reject(signal.reason)
      const drawn = this.#drawFault()
      const fault = drawn?.kind === 'repeated' && !mayRepeat(request) ? undefined : drawn
      if (fault) injectedFaults.add(`request ${fault.kind}`)
      trace.add(from.name, `asks ${request.method} ${request.url} ${request.body ?? ''} ${fault?.kind ?? ''}`)
      new Exchange(this, from, request, resolve, reject).run(fault)
      if (fault?.kind !== 'repeated') return
      onRepeated?.(request)
      const copy = new Exchange(this, from, request, resolve, reject)
      scheduler.after(fault.afterMs, () => copy.run(undefined))
    })
  }

  #drawFault(): DrawnFault | undefined {
    const { random } = this.deps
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
  let roll = random.next()
  return kinds.find((kind) => {
    roll -= shares[kind] ?? 0
    return roll < 0
  })
}

/** What a broken proxy answers in a server's place. */
const GARBAGE: IncomingResponse = {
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
  readonly #resolve: (received: IncomingResponse) => void
  readonly #reject: (error: unknown) => void
  #isOver = false
  /** When the latest part of the answer arrives. */
  readonly #returnPath = { atMs: 0 }
  /** Tells the server that its client has gone. */
  #onDisconnect: (() => void) | undefined
  #removeListeners = () => {}

  constructor(
    network: SimNetwork,
    from: SimProcess,
    request: OutgoingRequest,
    resolve: (received: IncomingResponse) => void,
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
    const removeDeathListener = this.#from.onDeath(() => this.#end(() => {}))
    this.#removeListeners = () => {
      signal.removeEventListener('abort', onAbort)
      removeDeathListener()
    }
    if (fault?.kind === 'cut before it arrived') return this.#breakAfter(fault.afterMs)
    this.#travelToServer(() => {
      const server = this.#network.servers.get(this.#url.origin)
      if (server?.simProcess.isAlive) server.simProcess.deliver(() => this.#arrive(server, fault))
      else this.#failUnreachable('no')
    })
  }

  #arrive({ simProcess, listener }: Server, fault: DrawnFault | undefined): void {
    const { inProgress } = this.#network
    // The machine outlives its process and closes the connections.
    const removeDeathListener = simProcess.onDeath(() => {
      inProgress.delete(this.#request)
      this.#failUnreachable('unknown')
    })
    inProgress.add(this.#request)
    const pendingResponse = listener.handle({
      method: this.#request.method,
      target: `${this.#url.pathname}${this.#url.search}`,
      headers: { host: this.#url.host, ...this.#request.headers },
      body: this.#request.body,
      onChunk: (chunk) => simProcess.isAlive && this.#sendText(chunk, fault),
      onDisconnect: (onDisconnect) => {
        this.#onDisconnect = () => simProcess.deliver(onDisconnect)
        if (this.#isOver) onDisconnect()
      },
    })
    void pendingResponse.then((response) => {
      removeDeathListener()
      inProgress.delete(this.#request)
      this.#onDisconnect = undefined
      if (simProcess.isAlive) this.#sendResponse(response, fault)
    })
    if (fault?.kind === 'cut in the middle') this.#breakAfter(fault.afterMs)
  }

  #sendResponse({ status, headers, body }: SimResponse, fault: DrawnFault | undefined): void {
    if (fault?.kind === 'cut before its answer') return this.#breakAfter(fault.afterMs)
    if (fault?.kind === 'answer lost') return
    const received = fault?.kind === 'answered with garbage' ? GARBAGE : { status, headers, body }
    this.#travelToClient(() =>
      this.#end(() => {
        this.#network.deps.trace.add(this.#from.name, `gets ${received.status} ${received.body}`)
        this.#resolve(received)
      }),
    )
  }

  /** A piece of an answer that goes on. */
  #sendText(text: string, fault: DrawnFault | undefined): void {
    if (fault && SILENCED.has(fault.kind)) return
    this.#travelToClient(() =>
      this.#from.deliver(() => {
        if (this.#isOver) return
        this.#network.deps.trace.add(this.#from.name, `gets ${text}`)
        this.#request.onChunk?.(text)
      }),
    )
  }

  #failUnreachable(stateChanged: 'no' | 'unknown'): void {
    this.#travelToClient(() => this.#fail(`nothing listens at ${this.#url.origin}`, stateChanged))
  }

  #breakAfter(ms: number): void {
    this.#network.deps.scheduler.after(ms, () => this.#fail('the connection broke', 'unknown'))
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
      if (this.#onDisconnect) this.#travelToServer(this.#onDisconnect)
    })
    if (this.#from.isAlive || this.#isOver) return
    this.#isOver = true
    if (this.#onDisconnect) this.#travelToServer(this.#onDisconnect)
  }

  #travelToServer(arrive: () => void): void {
    this.#travel(this.#from.name, this.#url.hostname, arrive)
  }

  /** In order: the pieces of an answer do not overtake each other, and after a lost one nothing arrives. */
  #travelToClient(arrive: () => void): void {
    this.#travel(this.#url.hostname, this.#from.name, arrive, this.#returnPath)
  }

  #travel(from: string, to: string, arrive: () => void, before = { atMs: 0 }): void {
    const { links, scheduler, injectedFaults } = this.#network.deps
    const ms = links.travelMs(from, to)
    if (ms === undefined) injectedFaults.add('message lost or walled off')
    before.atMs = Math.max(before.atMs, scheduler.nowMs + (ms ?? Infinity))
    if (before.atMs < Infinity) scheduler.at(before.atMs, arrive)
  }
}
