import { randomUUID } from 'node:crypto'
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerOptions,
  ServerResponse,
  STATUS_CODES,
} from 'node:http'
import { createServer as createTlsServer, Server as TlsServer } from 'node:https'
import type { Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { type Logger, logUnexpected } from '../../base/logger-port.ts'
import { runGuarded } from '../../base/runtime-port.ts'
import { ConnectionLimit } from './connection-limit.ts'
import { hasBody, PROBLEM_TYPE, REQUEST_ID_HEADER } from './headers.ts'
import { prepareRequest } from './prepare-request.ts'
import { createProblemDocument, problemKind, type ProblemCode } from './problems.ts'

/** Limits on the time and memory that clients can take from the server. */
export interface ServerLimits {
  /** Time from the first byte of a request to the end of its headers. */
  readonly headersTimeoutMs: number
  /** Time to send the whole request, including its body. A slower client gets 408 and is disconnected. */
  readonly requestTimeoutMs: number
  /** How often the two timeouts above are checked. */
  readonly checkIntervalMs: number
  /** Idle time after which a keep-alive connection is closed. It must exceed the idle timeout of a load balancer in front. */
  readonly keepAliveMs: number
  /** Time without any traffic during a request after which the connection is closed, for example if the client stops reading. */
  readonly stalledMs: number
  readonly maxHeaderBytes: number
  /** Over this limit, the connection that has been idle the longest is closed. */
  readonly maxConnections: number
}

export const DEFAULT_SERVER_LIMITS: ServerLimits = {
  headersTimeoutMs: 5_000,
  requestTimeoutMs: 10_000,
  checkIntervalMs: 1_000,
  keepAliveMs: 65_000,
  stalledMs: 60_000,
  maxHeaderBytes: 16 * 1024,
  maxConnections: 10_000,
}

/** The most pending requests that a connection can have. A single read can contain a thousand, and each waits in memory. */
export const MAX_PIPELINED = 16

/** Certificates and keys in PEM format. */
export interface TlsIdentity {
  readonly cert: string
  readonly key: string
  /** The cluster's certificate authority. If it is set, the server requests a client certificate but does not require one. */
  readonly ca?: string
}

export interface ListenOptions {
  /** If undefined, the server listens on all interfaces. */
  readonly host: string | undefined
  /** If 0, the operating system picks a free port. */
  readonly port: number
  readonly log: Logger
  readonly bounds?: Partial<ServerLimits>
  readonly tls?: TlsIdentity
  readonly onConnection?: () => void
  /** Selects the requests that can open a WebSocket. The `Upgrade` header of other requests is ignored. */
  readonly shouldUpgrade?: (request: IncomingMessage) => boolean
}

export interface HttpServer {
  readonly port: number
  /** Uses this certificate for new connections. Does nothing on a server without TLS. */
  renew(tls: TlsIdentity): void
  /** Stops listening and lets requests in flight finish. After `graceMs`, the remaining ones get `shutting_down`. */
  close(graceMs: number): Promise<void>
}

/** Serves HTTP/1.1, over TLS if `options.tls` is set. Rejects if the address cannot be bound. */
export async function listen(serve: RequestListener, options: ListenOptions): Promise<HttpServer> {
  const { host, port, log, tls, shouldUpgrade = () => false } = options
  const bounds = { ...DEFAULT_SERVER_LIMITS, ...options.bounds }
  const { maxConnections } = bounds
  const connections = new Connections()
  const errors = { reportError: (error: unknown) => logUnexpected(log, error) }
  const guard = (socket: Socket, handler: () => unknown) =>
    runGuarded(errors, handler, () => socket.destroy())
  const canUpgrade = (request: IncomingMessage) => {
    let isWanted = false
    guard(request.socket, () => (isWanted = shouldUpgrade(request)))
    // The socket cannot change protocols while a body is being read or an earlier response is being written.
    return isWanted && !hasBody(request) && connections.countPending(request.socket) === 0
  }
  const server = createLimitedServer(bounds, tls, canUpgrade)
  const limit = new ConnectionLimit<Socket>(maxConnections, createEvictionLogger(maxConnections, log))
  const handle: RequestListener = (request, response) => {
    prepareRequest(request, response)
    serve(request, response)
  }
  let lastPipelined = Promise.resolve()
  const onRequest: RequestListener = (request, response) => {
    if (connections.countPending(request.socket) >= MAX_PIPELINED) return dropConnection(request.socket)
    connections.addResponse(request.socket, response)
    limit.requested(request, response)
    const start = () => {
      if (request.socket.writable) guard(request.socket, () => handle(request, response))
    }
    // Wait until Node has parsed all available input. If each request were rejected while it is parsed, none would ever be pending,
    // and one connection could block the event loop with 20,000 of them.
    if (response.socket) return void setImmediate(start)
    // The request is pipelined. It waits until the previous response is sent, so a client that never reads cannot pile up responses
    // in memory. Only one such request starts per turn of the event loop, so a flood of them barely delays other clients.
    response.once('socket', () => {
      lastPipelined = lastPipelined.then(() => nextTurn()).then(start)
    })
  }
  const handshakes = new Handshakes(maxConnections)
  if (tls) server.on('connection', (socket: Socket) => handshakes.started(socket))
  server.on(tls ? 'secureConnection' : 'connection', (socket: Socket) => {
    if (tls) handshakes.finished(socket)
    connections.add(socket)
    limit.connected(socket)
    guard(socket, () => options.onConnection?.())
  })
  server.on('request', onRequest)
  // Without these listeners, Node handles `Expect` itself: it invites every body, and sends 417 without a problem document.
  server.on('checkContinue', onRequest)
  server.on('checkExpectation', onRequest)
  server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => {
    limit.release(socket)
    guard(socket, () => handle(request, createUpgradeResponse(request, socket, head)))
  })
  server.on('connect', (_request, socket: Socket) =>
    rejectConnection(socket, 'invalid_request', 'this server is not a proxy'),
  )
  server.on('clientError', (error: NodeJS.ErrnoException, socket: Socket) => {
    const code = toProblemCode(error.code)
    if (connections.isResponding(socket)) socket.destroy()
    else if (code === 'invalid_request') rejectConnection(socket, code, 'the request is not valid HTTP/1.1')
    else rejectConnection(socket, code)
  })
  await bind(server, host, port)
  // Accepting can fail, for example when file descriptors run out. Without a listener, that would crash the process.
  server.on('error', (error) => log.error('failed to accept a connection', { error: error.message }))
  const address = server.address()
  return {
    port: typeof address === 'object' && address ? address.port : port,
    renew(identity) {
      if (server instanceof TlsServer) server.setSecureContext({ ...identity, ...TLS_VERSION })
    },
    close(graceMs) {
      handshakes.abortAll()
      return close(server, connections, graceMs)
    },
  }
}

const TLS_VERSION = { minVersion: 'TLSv1.3' } as const
const HANDSHAKE_TIMEOUT_MS = 5_000

/** Node creates no response for an upgrade request. This one closes the connection if the handshake is rejected. */
function createUpgradeResponse(request: IncomingMessage, socket: Socket, head: Buffer): ServerResponse {
  socket.setTimeout(0)
  if (head.length > 0) socket.unshift(head)
  const response = new ServerResponse(request)
  response.shouldKeepAlive = false
  response.assignSocket(socket)
  // The socket stays assigned, so that closing it also closes the response. The middleware cleans up on that event.
  response.once('finish', () => socket.destroySoon())
  return response
}

function createLimitedServer(
  bounds: ServerLimits,
  tls: TlsIdentity | undefined,
  canUpgrade: (request: IncomingMessage) => boolean,
): Server {
  const options: ServerOptions = {
    headersTimeout: bounds.headersTimeoutMs,
    requestTimeout: bounds.requestTimeoutMs,
    connectionsCheckingInterval: bounds.checkIntervalMs,
    keepAliveTimeout: bounds.keepAliveMs,
    maxHeaderSize: bounds.maxHeaderBytes,
    // `checkRequest` does this instead, so that the client gets a problem document.
    requireHostHeader: false,
    shouldUpgradeCallback: canUpgrade,
  }
  const server = tls ? createSecureServer(options, tls) : createServer(options)
  server.setTimeout(bounds.stalledMs)
  // The total size of the headers is already limited. Node's limit on their number would silently drop the excess.
  server.maxHeadersCount = 0
  return server
}

function createSecureServer(options: ServerOptions, tls: TlsIdentity): Server {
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

/** Connections that can wait to be accepted. The kernel drops any more, and their clients retry only after a second or longer. */
const BACKLOG = 4_096

function bind(server: Server, host: string | undefined, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen({ port, backlog: BACKLOG, ...(host !== undefined && { host }) }, () => {
      server.off('error', reject)
      resolve()
    })
  })
}

const EVICTION_LOG_INTERVAL_MS = 10_000

/** Logs at most one line per interval, so that a flood of connections does not also flood the log. */
function createEvictionLogger(limit: number, log: Logger): () => void {
  let closed = 0
  let loggedAtMs = -Infinity
  return () => {
    closed += 1
    if (performance.now() - loggedAtMs < EVICTION_LOG_INTERVAL_MS) return
    log.warn('too many connections; closing those that have been idle the longest', { closed, limit })
    closed = 0
    loggedAtMs = performance.now()
  }
}

function toProblemCode(code: string | undefined): ProblemCode {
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

/** Tells llhttp to stop parsing the current chunk. */
const STOP_PARSING = 2

/**
 * Even after its socket is destroyed, Node parses the rest of the current read: up to 64 KiB of requests, or 15 ms of CPU time.
 * No public API prevents that, so this replaces the parser's callback. Node resets it before it reuses the parser.
 */
function dropConnection(socket: Socket & { readonly parser?: { onIncoming: unknown } | null }): void {
  if (socket.parser) socket.parser.onIncoming = () => STOP_PARSING
  socket.destroy()
}

/** How long a client has to read the error before its connection is destroyed. */
const LINGER_MS = 500

/** Writes a problem document directly to the socket and closes it. For errors that occur outside of Express. */
function rejectConnection(socket: Socket, code: ProblemCode, detail?: string): void {
  // After a parse error, every further chunk from the client causes another one.
  if (socket.writableEnded) return
  if (!socket.writable) return void socket.destroy()
  const { status } = problemKind(code)
  const requestId = randomUUID()
  const body = JSON.stringify(createProblemDocument(code, requestId, detail))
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
  // Destroying a socket with unread input sends a reset, which can discard the response before the client reads it.
  setTimeout(() => socket.destroy(), LINGER_MS).unref()
}

/** Limits the TLS handshakes in progress, which `ConnectionLimit` does not count yet. Over the limit, the oldest is closed. */
class Handshakes {
  readonly #max: number
  /** Keyed by the client's address and port, because TLS wraps each socket in a new object. */
  readonly #sockets = new Map<string, Socket>()

  constructor(max: number) {
    this.#max = max
  }

  started(socket: Socket): void {
    const client = clientAddress(socket)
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
    this.#sockets.delete(clientAddress(socket))
  }

  abortAll(): void {
    for (const socket of this.#sockets.values()) socket.destroy()
  }
}

function clientAddress({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`
}

/** The open connections, each with its unfinished responses in the order of their requests. */
class Connections {
  /**
   * An entry lives as long as its connection. With one deletion per request, V8 would keep replacing the map's table, and the old
   * tables would retain finished requests until the next full garbage collection.
   */
  readonly #responses = new Map<Socket, ServerResponse[]>()
  #isStopping = false

  add(socket: Socket): void {
    this.#responses.set(socket, [])
    // Node removes its own error listener from an upgraded socket. Without one, a reset would crash the process.
    socket.on('error', () => {})
    socket.on('close', () => this.#responses.delete(socket))
  }

  addResponse(socket: Socket, response: ServerResponse): void {
    if (this.#isStopping) response.setHeader('connection', 'close')
    const responses = this.#responses.get(socket)
    responses?.push(response)
    response.on('close', () => responses?.shift())
  }

  countPending(socket: Socket): number {
    return this.#responses.get(socket)?.length ?? 0
  }

  /** A response is partly written, so anything else written to the socket would corrupt it. */
  isResponding(socket: Socket): boolean {
    return this.#responses.get(socket)?.some((response) => response.headersSent) === true
  }

  /** Closes unused connections now, and the others after their last pending response. */
  stop(): void {
    this.#isStopping = true
    for (const [socket, responses] of this.#responses) {
      const last = responses.at(-1)
      if (socket.bytesRead === 0) socket.destroy()
      else if (last && !last.headersSent) last.setHeader('connection', 'close')
    }
  }

  /** Closes all connections. A request that is still waiting for its response gets `shutting_down`. */
  abortAll(): void {
    for (const [socket, responses] of this.#responses) {
      if (responses.length > 0 && !this.isResponding(socket)) rejectConnection(socket, 'shutting_down')
      else socket.destroy()
    }
  }
}

async function close(server: Server, connections: Connections, graceMs: number): Promise<void> {
  const closed = new Promise<void>((resolve) => {
    server.close(() => resolve())
  })
  connections.stop()
  const timer = setTimeout(() => connections.abortAll(), graceMs)
  await closed
  clearTimeout(timer)
}
