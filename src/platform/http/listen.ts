import { randomUUID } from 'node:crypto'
import type { IncomingMessage, RequestListener, Server, ServerOptions, ServerResponse } from 'node:http'
import { createServer as createTlsServer, Server as TlsServer } from 'node:https'
import type { Socket } from 'node:net'
import { ConnectionLimit } from './connection-limit.ts'
import { type Logger, logUnexpected } from '../../base/logger-port.ts'
import { contain } from '../../base/runtime-port.ts'
import { createServer, ServerResponse as NodeResponse, STATUS_CODES } from 'node:http'
import { problemDocumentOf, problemKind, type ProblemCode } from './problems.ts'
import { prepareRequest } from './prepare-request.ts'
import { hasBody, PROBLEM_TYPE, REQUEST_ID_HEADER } from './headers.ts'

/** What one client, and all of them together, can hold of the server. */
export interface ServerBounds {
  /** For the first byte of a connection's request to the end of its headers. */
  readonly headersTimeoutMs: number
  /** For the whole request, body included. A client slower than this is cut off with 408. */
  readonly requestTimeoutMs: number
  /** How late the two above may be noticed. */
  readonly checkIntervalMs: number
  /** A kept connection without a request is closed after this; longer than load balancers keep theirs. */
  readonly keepAliveMs: number
  /** A connection on which nothing moves in the middle of an exchange, such as a client that does not read. */
  readonly stalledMs: number
  readonly maxHeaderBytes: number
  /** Beyond it the connection closes that has been longest without a whole request. */
  readonly maxConnections: number
}

export const DEFAULT_BOUNDS: ServerBounds = {
  headersTimeoutMs: 5_000,
  requestTimeoutMs: 10_000,
  checkIntervalMs: 1_000,
  keepAliveMs: 65_000,
  stalledMs: 60_000,
  maxHeaderBytes: 16 * 1024,
  maxConnections: 10_000,
}

/** Unanswered requests of one connection. One read may bring a thousand, and their responses wait in memory. */
export const MAX_PIPELINED = 64

/** Texts in PEM format. */
export interface TlsIdentity {
  readonly cert: string
  readonly key: string
  /** The authority that signs the certificates of the cluster. Clients are asked for one then, and may come without. */
  readonly ca?: string
}

export interface ListenOptions {
  /** Undefined: all interfaces. */
  readonly host: string | undefined
  /** 0: any free one. */
  readonly port: number
  readonly log: Logger
  readonly bounds?: Partial<ServerBounds>
  readonly tls?: TlsIdentity
  readonly onConnection?: () => void
  /** Requests that may turn their connection into a WebSocket. An `Upgrade` of any other request is ignored. */
  readonly takesUpgrade?: (request: IncomingMessage) => boolean
}

export interface HttpServer {
  readonly port: number
  /** New connections are served with this identity; without effect on a server without TLS. */
  renew(tls: TlsIdentity): void
  /** Lets the requests under way finish. Those that take longer than `graceMs` get `shutting_down` and are cut. */
  close(graceMs: number): Promise<void>
}

/** Serves HTTP/1.1, with TLS if there is an identity. Rejects when the address cannot be had. */
export async function listen(serve: RequestListener, options: ListenOptions): Promise<HttpServer> {
  const { host, port, log, tls, takesUpgrade = () => false } = options
  const bounds = { ...DEFAULT_BOUNDS, ...options.bounds }
  const { maxConnections } = bounds
  const exchanges = new OpenExchanges()
  const errors = { reportError: (error: unknown) => logUnexpected(log, error) }
  const guard = (socket: Socket, handler: () => unknown) => contain(errors, handler, () => socket.destroy())
  const canUpgrade = (request: IncomingMessage) => {
    let isWanted = false
    guard(request.socket, () => (isWanted = takesUpgrade(request)))
    // Node hands over the bare socket only without a body, and an earlier response still writes to it.
    return isWanted && !hasBody(request) && exchanges.unanswered(request.socket) === 0
  }
  const server = boundedServer(bounds, tls, canUpgrade)
  const limit = new ConnectionLimit<Socket>(maxConnections, closedConnections(maxConnections, log))
  const handle: RequestListener = (request, response) => {
    prepareRequest(request, response)
    serve(request, response)
  }
  const onRequest: RequestListener = (request, response) => {
    if (exchanges.unanswered(request.socket) >= MAX_PIPELINED) {
      request.socket.destroy()
      return
    }
    exchanges.opened(request.socket, response)
    limit.requested(request, response)
    const start = () => guard(request.socket, () => handle(request, response))
    // Node assigns the socket once the previous response is sent. Waiting for that keeps one pipelined request per connection in
    // progress, so a client that never reads cannot pile up responses in memory.
    if (response.socket) start()
    else response.once('socket', () => process.nextTick(start))
  }
  const handshakes = new Handshakes(maxConnections)
  if (tls) server.on('connection', (socket: Socket) => handshakes.began(socket))
  server.on(tls ? 'secureConnection' : 'connection', (socket: Socket) => {
    if (tls) handshakes.finished(socket)
    exchanges.connected(socket)
    limit.connected(socket)
    guard(socket, () => options.onConnection?.())
  })
  server.on('request', onRequest)
  // Without these two Node answers an Expect by itself: it asks for any body, and refuses without a problem document.
  server.on('checkContinue', onRequest)
  server.on('checkExpectation', onRequest)
  server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => {
    limit.release(socket)
    guard(socket, () => handle(request, responseOnUpgrade(request, socket, head)))
  })
  server.on('connect', (_request, socket: Socket) =>
    rejectConnection(socket, 'invalid_request', 'this server is no proxy'),
  )
  server.on('clientError', (error: NodeJS.ErrnoException, socket: Socket) => {
    const code = codeOfClientError(error.code)
    if (exchanges.isAnswering(socket)) socket.destroy()
    else if (code === 'invalid_request')
      rejectConnection(socket, code, 'the request is not HTTP/1.1 as this server reads it')
    else rejectConnection(socket, code)
  })
  await bound(server, host, port)
  // For example, out of file descriptors. Without a listener this event would stop the process.
  server.on('error', (error) => log.error('a connection could not be accepted', { error: error.message }))
  const address = server.address()
  return {
    port: typeof address === 'object' && address ? address.port : port,
    renew(identity) {
      if (server instanceof TlsServer) server.setSecureContext({ ...identity, ...TLS_VERSION })
    },
    close(graceMs) {
      handshakes.cut()
      return close(server, exchanges, graceMs)
    },
  }
}

const TLS_VERSION = { minVersion: 'TLSv1.3' } as const
const HANDSHAKE_TIMEOUT_MS = 5_000

/** The answer to a request that wants a WebSocket: the connection ends with it, unless it becomes one. */
function responseOnUpgrade(request: IncomingMessage, socket: Socket, head: Buffer): ServerResponse {
  socket.setTimeout(0)
  if (head.length > 0) socket.unshift(head)
  const response = new NodeResponse(request)
  response.shouldKeepAlive = false
  response.assignSocket(socket)
  response.once('finish', () => {
    response.detachSocket(socket)
    socket.destroySoon()
  })
  return response
}

function boundedServer(
  bounds: ServerBounds,
  tls: TlsIdentity | undefined,
  canUpgrade: (request: IncomingMessage) => boolean,
): Server {
  const options: ServerOptions = {
    headersTimeout: bounds.headersTimeoutMs,
    requestTimeout: bounds.requestTimeoutMs,
    connectionsCheckingInterval: bounds.checkIntervalMs,
    keepAliveTimeout: bounds.keepAliveMs,
    maxHeaderSize: bounds.maxHeaderBytes,
    // The request listener checks it, so that its absence gets a problem document.
    requireHostHeader: false,
    shouldUpgradeCallback: canUpgrade,
  }
  const server = tls ? tlsServer(options, tls) : createServer(options)
  server.setTimeout(bounds.stalledMs)
  // Their size is bounded; a bound on their number would drop the rest without a word.
  server.maxHeadersCount = 0
  return server
}

function tlsServer(options: ServerOptions, tls: TlsIdentity): Server {
  const server = createTlsServer({
    ...options,
    ...tls,
    ...TLS_VERSION,
    handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    requestCert: tls.ca !== undefined,
    rejectUnauthorized: false,
  })
  // Node leaves the socket open after a failed handshake.
  server.on('tlsClientError', (_error, socket) => socket.destroy())
  return server
}

/**
 * New connections that wait until the server takes them. The system drops further ones, and their clients try again only after
 * a second or more.
 */
const MAX_WAITING_CONNECTIONS = 4_096

function bound(server: Server, host: string | undefined, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen({ port, backlog: MAX_WAITING_CONNECTIONS, ...(host !== undefined && { host }) }, () => {
      server.off('error', reject)
      resolve()
    })
  })
}

const CLOSED_REPORT_PERIOD_MS = 10_000

/** At most one line per period: many connections must not fill the log as well. */
function closedConnections(limit: number, log: Logger): () => void {
  let closed = 0
  let reportedAtMs = -Infinity
  return () => {
    closed += 1
    if (performance.now() - reportedAtMs < CLOSED_REPORT_PERIOD_MS) return
    log.warn('too many connections; those without a request for longest are closed', { closed, limit })
    closed = 0
    reportedAtMs = performance.now()
  }
}

function codeOfClientError(code: string | undefined): ProblemCode {
  switch (code) {
    case 'HPE_HEADER_OVERFLOW':
      return 'headers_too_large'
    case 'HPE_CHUNK_EXTENSIONS_OVERFLOW':
      return 'payload_too_large'
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return 'request_timeout'
    default:
      return 'invalid_request'
  }
}

/** How long a client that broke the protocol has to read why, before its connection is cut. */
const LAST_ANSWER_MS = 500

/** Answers on a connection that has no request that could be answered, and closes it. */
function rejectConnection(socket: Socket, code: ProblemCode, detail?: string): void {
  // Each further piece of what the client sends arrives here again.
  if (socket.writableEnded) return
  if (!socket.writable) return void socket.destroy()
  const { status } = problemKind(code)
  const requestId = randomUUID()
  const body = JSON.stringify(problemDocumentOf(code, requestId, detail))
  socket.end(
    [
      `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
      `content-type: ${PROBLEM_TYPE}`,
      `content-length: ${Buffer.byteLength(body)}`,
      `${REQUEST_ID_HEADER}: ${requestId}`,
      'connection: close',
      '',
      body,
    ].join('\r\n'),
  )
  // Cut at once, unread bytes of the client's would make the system drop the answer on its way.
  setTimeout(() => socket.destroy(), LAST_ANSWER_MS).unref()
}

/** Connections in their TLS handshake, which is not yet a connection of the server. Above the limit the oldest closes. */
class Handshakes {
  readonly #max: number
  /** By address and port of the client, because TLS makes another socket of each. */
  readonly #sockets = new Map<string, Socket>()

  constructor(max: number) {
    this.#max = max
  }

  began(socket: Socket): void {
    const client = clientOf(socket)
    this.#sockets.set(client, socket)
    socket.once('close', () => {
      if (this.#sockets.get(client) === socket) this.#sockets.delete(client)
    })
    const [oldest] = this.#sockets
    if (this.#sockets.size <= this.#max || !oldest) return
    this.#sockets.delete(oldest[0])
    oldest[1].destroy()
  }

  finished(socket: Socket): void {
    this.#sockets.delete(clientOf(socket))
  }

  cut(): void {
    for (const socket of this.#sockets.values()) socket.destroy()
  }
}

function clientOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`
}

interface Exchanges {
  unanswered: number
  /** To the last request, until it is finished. */
  response: ServerResponse | undefined
}

/** The open connections, and which of them wait for an answer. */
class OpenExchanges {
  /**
   * An entry stays as long as its connection. With a deletion for each request, V8 would replace the map's table again and
   * again, and the old tables would keep all finished requests alive until the next full garbage collection.
   */
  readonly #bySocket = new Map<Socket, Exchanges>()
  #stopping = false

  connected(socket: Socket): void {
    this.#bySocket.set(socket, { unanswered: 0, response: undefined })
    // Node takes its own listener off a connection that it hands over; without any, a reset would end the process.
    socket.on('error', () => {})
    socket.on('close', () => this.#bySocket.delete(socket))
  }

  opened(socket: Socket, response: ServerResponse): void {
    if (this.#stopping) response.setHeader('connection', 'close')
    const exchanges = this.#bySocket.get(socket)
    if (!exchanges) return
    exchanges.unanswered += 1
    exchanges.response = response
    response.on('close', () => {
      exchanges.unanswered -= 1
      if (exchanges.response === response) exchanges.response = undefined
    })
  }

  unanswered(socket: Socket): number {
    return this.#bySocket.get(socket)?.unanswered ?? 0
  }

  /** An answer is on its way: nothing may be written between its bytes. */
  isAnswering(socket: Socket): boolean {
    return this.#bySocket.get(socket)?.response?.headersSent === true
  }

  /** From now on each answer is its connection's last; connections that have never asked go at once. */
  stop(): void {
    this.#stopping = true
    for (const [socket, { response }] of this.#bySocket) {
      if (socket.bytesRead === 0) socket.destroy()
      else if (response && !response.headersSent) response.setHeader('connection', 'close')
    }
  }

  /** Answers the requests under way with `shutting_down`, and cuts all connections. */
  cut(): void {
    for (const [socket, { response }] of this.#bySocket) {
      if (response && !response.headersSent) rejectConnection(socket, 'shutting_down')
      else socket.destroy()
    }
  }
}

async function close(server: Server, exchanges: OpenExchanges, graceMs: number): Promise<void> {
  const closed = new Promise<void>((resolve) => {
    server.close(() => resolve())
  })
  exchanges.stop()
  const bell = setTimeout(() => exchanges.cut(), graceMs)
  await closed
  clearTimeout(bell)
}
