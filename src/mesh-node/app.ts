import type { RequestListener, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { ConnectionLimit } from '../platform/http/connection-limit.ts'
import type { Logger } from '../base/logger-port.ts'
import type { Runtime } from '../base/runtime-port.ts'
import { nodeAccess, type NodeAccess } from './node-access.ts'
import { createApplication } from '../platform/http/application.ts'
import { EventStreams } from './event-streams.ts'
import { type HttpServer, listen } from '../platform/http/listen.ts'
import { createServer } from '../platform/http/node-http.ts'
import { BodyBudget, createRequestListener, hasBody } from '../platform/http/request-listener.ts'
import { meshRoutes } from './router.ts'
import type { NodeControl } from './node-control.ts'
import { metricsRoute } from '../platform/http/metrics-route.ts'
import type { MetricsSource } from '../backend/api/ports.ts'

/** Connections at once, streams included. Beyond it the one closes that has been longest without a whole request. */
export const MAX_CONNECTIONS = 64
/** From the connection to the end of the request. Each connection carries one. */
const REQUEST_TIMEOUT_MS = 5_000
/** From the request to the end of an answer that is no stream; the longest query fits in. */
const ANSWER_TIMEOUT_MS = 65_000
export const MAX_HEADER_BYTES = 8_192
/** The largest value, written as JSON with every character escaped, and some names. */
export const MAX_BODY_BYTES = 262_144
const MAX_TARGET_LENGTH = 2_048

export interface ServerDeps {
  readonly runtime: Runtime
  readonly log: Logger
}

interface MeshServerDeps extends ServerDeps {
  readonly node: NodeControl
  readonly access: NodeAccess
  /** Names, besides addresses and `localhost`, by which the node is called. */
  readonly hostNames: readonly string[]
}

/** The HTTP interface of a mesh node, on connections that the node's own listener has accepted. */
export class MeshServer {
  readonly #server: Server
  readonly #streams = new EventStreams(toJsonLine)
  /** Connections, and the time limit of what they wait for. */
  readonly #sockets = new Map<Socket, NodeJS.Timeout>()
  readonly #limit = new ConnectionLimit<Socket>(MAX_CONNECTIONS)
  #isClosed = false

  constructor({ node, access, hostNames, runtime, log }: MeshServerDeps) {
    const application = createApplication({
      routes: meshRoutes(node, this.#streams, toJsonLine),
      runtime,
      log,
      requestTimeoutMs: ANSWER_TIMEOUT_MS,
      access: nodeAccess(access),
      hosts: { names: hostNames, remedy: 'use the address of the node, or localhost' },
      maxTargetLength: MAX_TARGET_LENGTH,
      toJson: toJsonLine,
      notFoundDetail: 'the routes of a node are listed in docs/mesh.md',
      // The mesh commands tell a node from other servers by this type.
      problemType: 'about:blank',
    })
    const serve = createRequestListener(application, new BodyBudget(MAX_BODY_BYTES))
    const onRequest: RequestListener = (request, response) => {
      this.#limit.requested(request, response)
      response.setHeader('connection', 'close')
      if (hasBody(request)) request.once('end', () => this.#awaitAnswer(request.socket, response))
      else this.#awaitAnswer(request.socket, response)
      serve(request, response)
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
    this.#limitTime(socket, REQUEST_TIMEOUT_MS, () => socket.destroy())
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
  #awaitAnswer(socket: Socket, response: ServerResponse): void {
    this.#limitTime(socket, ANSWER_TIMEOUT_MS, () => {
      if (!this.#streams.has(response)) socket.destroy()
    })
  }

  #limitTime(socket: Socket, ms: number, onTimeout: () => void): void {
    clearTimeout(this.#sockets.get(socket))
    this.#sockets.set(socket, setTimeout(onTimeout, ms))
  }
}

/** Writes bytes, BigInts, sets and maps, which JSON does not have, in forms that it has. */
function toJsonLine(value: unknown): string {
  return `${JSON.stringify(value, toPlainValue)}\n`
}

function toPlainValue(_key: string, value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString()
  if (value instanceof Uint8Array) return { base64: Buffer.from(value).toString('base64') }
  if (value instanceof Set) return [...(value as ReadonlySet<unknown>)]
  if (value instanceof Map) return Object.fromEntries(value as ReadonlyMap<string, unknown>)
  return value
}

/** Connections of scrapers at once. */
export const MAX_SCRAPES = 16

/** Serves `GET /metrics` alone, for a Prometheus that may not reach the mesh's own port. Rejects if it cannot listen. */
export function listenForMetrics(
  address: { readonly host: string; readonly port: number },
  metrics: MetricsSource,
  { runtime, log }: ServerDeps,
  timeoutMs = REQUEST_TIMEOUT_MS,
): Promise<HttpServer> {
  const routes = [metricsRoute(metrics)]
  const application = createApplication({ routes, runtime, log, requestTimeoutMs: timeoutMs })
  return listen(createRequestListener(application, new BodyBudget(0)), {
    ...address,
    log,
    bounds: {
      headersTimeoutMs: timeoutMs,
      requestTimeoutMs: timeoutMs,
      // A scraper that takes nothing of the answer loses its place.
      stalledMs: timeoutMs,
      maxHeaderBytes: MAX_HEADER_BYTES,
      maxConnections: MAX_SCRAPES,
    },
  })
}
