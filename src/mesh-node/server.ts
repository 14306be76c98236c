import { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { ConnectionLimit } from '../platform/http/connection-limit.ts'
import { hasBody } from '../platform/http/headers.ts'
import { type HttpServer, listen } from '../platform/http/listen.ts'
import { LogBudget } from '../platform/http/log-budget.ts'
import { prepareRequest } from '../platform/http/prepare-request.ts'
import type { ProblemCode } from '../platform/http/problems.ts'
import { describeClientError, rejectConnection } from '../platform/http/reject-connection.ts'
import { hasTooManyHeaders, limitBodyPieces, limitHeaderCount } from '../platform/http/request-limits.ts'
import { discardInput, sliceInput } from '../platform/http/socket-input.ts'
import type { MetricsSource } from '../platform/http/metrics-router.ts'
import {
  createMeshApp,
  createMetricsApp,
  type MeshAppDeps,
  RESPONSE_TIMEOUT_MS,
  type ServerDeps,
} from './app.ts'
import { EventStreams } from './event-streams.ts'

/**
 * The maximum number of connections, including streams. At the limit, the server closes the oldest connection that has
 * not yet sent a complete request.
 */
export const MAX_CONNECTIONS = 64
/** How long a client has to send its request after connecting. Each connection carries one request. */
const REQUEST_TIMEOUT_MS = 5_000
export const MAX_HEADER_BYTES = 8_192

/** Serves HTTP on connections that the mesh listener accepts and hands over. */
export class MeshServer {
  readonly #server: Server
  readonly #streams = new EventStreams()
  /** Maps each open connection to its current timeout. */
  readonly #sockets = new Map<Socket, NodeJS.Timeout>()
  readonly #limit = new ConnectionLimit<Socket>(MAX_CONNECTIONS)
  #isClosed = false

  constructor(deps: MeshAppDeps) {
    const app = createMeshApp(deps, this.#streams)
    const rejections = new LogBudget(deps.log, () => performance.now())
    const reject = (socket: Socket, code: ProblemCode, detail?: string) => {
      // An error must not be written into a response that has begun.
      if (socket.bytesWritten > 0) socket.destroy()
      else rejectConnection(socket, rejections, code, detail)
    }
    const onRequest: RequestListener = (request, response) => {
      // Only the first request gets a response, so the server must not run the ones that are pipelined behind it.
      if (!response.socket) return discardInput(request.socket)
      if (hasTooManyHeaders(request)) return reject(request.socket, 'headers_too_large')
      limitBodyPieces(request, response, (...problem) => reject(request.socket, ...problem))
      this.#limit.requested(request, response)
      response.setHeader('connection', 'close')
      if (hasBody(request)) request.once('end', () => this.#startResponseTimeout(request.socket, response))
      else this.#startResponseTimeout(request.socket, response)
      prepareRequest(request, response)
      app(request, response)
    }
    this.#server = createServer({ maxHeaderSize: MAX_HEADER_BYTES, requireHostHeader: false })
    limitHeaderCount(this.#server)
    // The built-in timeouts of an HTTP server work only while it listens on a port. This server never listens, because
    // the mesh listener passes connections to it.
    this.#server.timeout = 0
    this.#server.on('request', onRequest).on('checkContinue', onRequest).on('checkExpectation', onRequest)
    this.#server.on('clientError', (error, socket: Socket) => reject(socket, ...describeClientError(error)))
  }

  take(socket: Socket): void {
    socket.on('error', () => {})
    if (this.#isClosed) return void socket.destroy()
    this.#setTimeout(socket, REQUEST_TIMEOUT_MS, () => socket.destroy())
    socket.once('close', () => {
      clearTimeout(this.#sockets.get(socket))
      this.#sockets.delete(socket)
    })
    this.#limit.connected(socket)
    // The mesh listener has put back the input from which it detected the protocol. That input needs slicing too.
    const head: Buffer | null = socket.read()
    this.#server.emit('connection', socket)
    sliceInput(socket)
    if (head) socket.push(head)
  }

  /** Stops accepting connections and ends all streams. Destroys connections that are still open after `graceMs`. */
  async close(graceMs: number): Promise<void> {
    this.#isClosed = true
    this.#streams.endAll()
    const open = [...this.#sockets.keys()]
    const allClosed = Promise.all(
      open.map((socket) => new Promise((resolve) => socket.once('close', resolve))),
    )
    await Promise.race([allClosed, new Promise((resolve) => setTimeout(resolve, graceMs).unref())])
    for (const socket of this.#sockets.keys()) socket.destroy()
  }

  /** Starts the response timeout. Streams are exempt, because they have their own limits. */
  #startResponseTimeout(socket: Socket, response: ServerResponse): void {
    this.#setTimeout(socket, RESPONSE_TIMEOUT_MS, () => {
      if (!this.#streams.has(response)) socket.destroy()
    })
  }

  #setTimeout(socket: Socket, ms: number, onTimeout: () => void): void {
    clearTimeout(this.#sockets.get(socket))
    this.#sockets.set(socket, setTimeout(onTimeout, ms))
  }
}

/** The maximum number of concurrent connections to the metrics port. */
export const MAX_SCRAPES = 16

/** Starts a separate server for `GET /metrics`. Rejects if the address cannot be bound. */
export function listenForMetrics(
  address: { readonly host: string; readonly port: number },
  metrics: MetricsSource,
  deps: ServerDeps,
  timeoutMs = REQUEST_TIMEOUT_MS,
): Promise<HttpServer> {
  return listen(createMetricsApp(metrics, deps), {
    ...address,
    log: deps.log,
    limits: {
      headersTimeoutMs: timeoutMs,
      requestTimeoutMs: timeoutMs,
      // Disconnect a scraper that stops reading, to free its connection slot.
      stalledMs: timeoutMs,
      maxHeaderBytes: MAX_HEADER_BYTES,
      maxConnections: MAX_SCRAPES,
    },
  })
}
