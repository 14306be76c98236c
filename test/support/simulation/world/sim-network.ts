import type { RandomStream } from '#src/base/rng.ts'
import { RegionUnreachableError } from '#src/backend/regions/errors.ts'
import type { IncomingResponse, OutgoingRequest, RegionClient } from '#src/backend/regions/ports.ts'
import type { Links } from '#src/lab/simulator/world/links.ts'
import type { Scheduler } from '#src/lab/simulator/world/scheduler.ts'
import type { SimHttpServer, SimResponse } from './sim-http.ts'
import type { SimProcess } from './sim-process.ts'
import type { Tally, Trace } from '#src/lab/simulator/world/trace.ts'

/** Faults that affect a single request, in addition to link faults. */
export const REQUEST_FAULTS = [
  'reset before delivery',
  'reset during processing',
  'reset before the response',
  'lost its response',
  'got a corrupt response',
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
  /** Whether a proxy may deliver the request twice. */
  readonly mayRepeat?: (request: OutgoingRequest) => boolean
  /** Called for each request that is delivered twice. */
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
 * Simulates HTTP between processes. Each request and response has a random latency, so messages can be reordered.
 * Requests can also be lost, reset or duplicated. The fault for a request is chosen when the request is sent.
 */
export class SimNetwork {
  readonly deps: NetworkDeps
  /** Keyed by origin, such as `http://main:8080`. */
  readonly servers = new Map<string, Server>()
  /** The requests that live servers are currently handling. */
  readonly inProgress = new Set<OutgoingRequest>()
  /** The headers that a process adds to its requests and handshakes. */
  readonly defaultHeaders = new WeakMap<SimProcess, Readonly<Record<string, string>>>()
  faults: RequestFaults = {}

  constructor(deps: NetworkDeps) {
    this.deps = deps
  }

  /** Serves requests at `origin` until the process dies. */
  listen(origin: string, simProcess: SimProcess, listener: Server['listener']): void {
    this.servers.set(origin, { simProcess, listener })
  }

  /** Rejects new connections. Requests in flight still get a response. */
  stopListening(origin: string): void {
    this.servers.delete(origin)
  }

  /** Returns an HTTP client for the process. */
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
      trace.add(
        from.name,
        `sends ${request.method} ${request.url} ${request.body ?? ''} ${fault?.kind ?? ''}`,
      )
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

/** Picks at most one fault. `shares` gives the probability of each kind. */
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

/** The truncated response that a faulty proxy returns instead of the server's response. */
const GARBAGE: IncomingResponse = {
  status: 200,
  headers: { 'content-type': 'application/json' },
  body: '{"session_id":"',
}

/** One request and its response. */
class Exchange {
  readonly #network: SimNetwork
  readonly #from: SimProcess
  readonly #request: OutgoingRequest
  readonly #url: URL
  readonly #resolve: (received: IncomingResponse) => void
  readonly #reject: (error: unknown) => void
  #isOver = false
  /** Notifies the server that the client has disconnected. */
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
    if (fault?.kind === 'reset before delivery') return this.#breakAfter(fault.afterMs)
    this.#travelToServer(() => {
      const server = this.#network.servers.get(this.#url.origin)
      if (server?.simProcess.isAlive) server.simProcess.deliver(() => this.#arrive(server, fault))
      else this.#failUnreachable('no')
    })
  }

  #arrive({ simProcess, listener }: Server, fault: DrawnFault | undefined): void {
    const { inProgress, defaultHeaders } = this.#network
    // When a process dies, the operating system closes its connections.
    const removeDeathListener = simProcess.onDeath(() => {
      inProgress.delete(this.#request)
      this.#failUnreachable('unknown')
    })
    inProgress.add(this.#request)
    const pendingResponse = listener.handle({
      method: this.#request.method,
      target: `${this.#url.pathname}${this.#url.search}`,
      headers: { host: this.#url.host, ...defaultHeaders.get(this.#from), ...this.#request.headers },
      body: this.#request.body,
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
    if (fault?.kind === 'reset during processing') this.#breakAfter(fault.afterMs)
  }

  #sendResponse({ status, headers, body }: SimResponse, fault: DrawnFault | undefined): void {
    if (fault?.kind === 'reset before the response') return this.#breakAfter(fault.afterMs)
    if (fault?.kind === 'lost its response') return
    const received = fault?.kind === 'got a corrupt response' ? GARBAGE : { status, headers, body }
    this.#travelToClient(() =>
      this.#end(() => {
        this.#network.deps.trace.add(this.#from.name, `receives ${received.status} ${received.body}`)
        this.#resolve(received)
      }),
    )
  }

  #failUnreachable(stateChanged: 'no' | 'unknown'): void {
    this.#travelToClient(() => this.#fail(`connection to ${this.#url.origin} failed`, stateChanged))
  }

  #breakAfter(ms: number): void {
    this.#network.deps.scheduler.after(ms, () => this.#fail('connection reset', 'unknown'))
  }

  #fail(why: string, stateChanged: 'no' | 'unknown'): void {
    this.#end(() => this.#reject(new RegionUnreachableError(why, { stateChanged })))
  }

  /** Ends the exchange. If the server is still handling the request, the server sees a client disconnect. */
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

  #travelToClient(arrive: () => void): void {
    this.#travel(this.#url.hostname, this.#from.name, arrive)
  }

  #travel(from: string, to: string, arrive: () => void): void {
    const { links, scheduler, injectedFaults } = this.#network.deps
    const ms = links.travelMs(from, to)
    if (ms === undefined) injectedFaults.add('message lost or blocked')
    else scheduler.after(ms, arrive)
  }
}
