import { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { ConnectionLimit } from '../platform/http/connection-limit.ts'
import { hasBody } from '../platform/http/headers.ts'
import { type HttpServer, listen } from '../platform/http/listen.ts'
import { prepareRequest } from '../platform/http/prepare-request.ts'
import type { MetricsSource } from '../platform/http/metrics-router.ts'
import {
  createMeshApp,
  createMetricsApp,
  type MeshAppDeps,
  RESPONSE_TIMEOUT_MS,
  type ServerDeps,
} from './app.ts'
import { EventStreams } from './event-streams.ts'
import { toJsonLine } from './json-lines.ts'

/** Connections at once, streams included. Beyond it the one closes that has been longest without a whole request. */
export const MAX_CONNECTIONS = 64
/** From the connection to the end of the request. Each connection carries one. */
const REQUEST_TIMEOUT_MS = 5_000
export const MAX_HEADER_BYTES = 8_192

/** The HTTP interface of a mesh node, on connections that the node's own listener has accepted. */
export class MeshServer {
  readonly #server: Server
  readonly #streams = new EventStreams(toJsonLine)
  /** Connections, and the time limit of what they wait for. */
  readonly #sockets = new Map<Socket, NodeJS.Timeout>()
  readonly #limit = new ConnectionLimit<Socket>(MAX_CONNECTIONS)
  #isClosed = false

  constructor(deps: MeshAppDeps) {
    const app = createMeshApp(deps, this.#streams)
    const onRequest: RequestListener = (request, response) => {
      this.#limit.requested(request, response)
      response.setHeader('connection', 'close')
      if (hasBody(request)) request.once('end', () => this.#startResponseTimeout(request.socket, response))
      else this.#startResponseTimeout(request.socket, response)
      prepareRequest(request, response)
      app(request, response)
    }
    this.#server = createServer({ maxHeaderSize: MAX_HEADER_BYTES, requireHostHeader: false })
    // Timers of the server itself run only while it listens.
    this.#server.timeout = 0
    this.#server.on('request', onRequest).on('checkContinue', onRequest).on('checkExpectation', onRequest)
    this.#server.on('clientError', (_error, socket) => void socket.destroy())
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
    this.#server.emit('connection', socket)
  }

  /** Takes no more connections, ends streams, and cuts connections that are still open after `graceMs`. */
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

  /** Streams have bounds of their own. */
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

/** Connections of scrapers at once. */
export const MAX_SCRAPES = 16

/** Serves `GET /metrics` alone, for a Prometheus that may not reach the mesh's own port. Rejects if it cannot listen. */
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
      // A scraper that takes nothing of the answer loses its place.
      stalledMs: timeoutMs,
      maxHeaderBytes: MAX_HEADER_BYTES,
      maxConnections: MAX_SCRAPES,
    },
  })
}
