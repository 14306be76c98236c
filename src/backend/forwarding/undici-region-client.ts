import { Agent, type Dispatcher } from 'undici'
import { errorMessage, isError, networkErrorMessage } from '../../base/errors.ts'
import { RegionUnreachableError } from '../regions/errors.ts'
import type { IncomingResponse, OutgoingRequest, RegionClient } from '../regions/ports.ts'
import { FORBIDDEN_ADDRESS, allowedLookup, type Resolve } from './forbidden-addresses.ts'

/**
 * Each request in flight needs its own connection, and a start on another continent can take a second. When all
 * connections are busy, a request waits until one is free or the deadline expires.
 */
const CONNECTIONS_PER_SERVER = 1_024
/** The maximum number of connection pools. Each server has its own pool. */
const MAX_SERVERS = 1_024
const CONNECT_TIMEOUT_MS = 2_000
/**
 * The idle timeout for pooled connections. It is shorter than the servers' keep-alive timeout, so that a connection is
 * never reused just as the server closes it.
 */
const KEEP_ALIVE_MS = 4_000
const MAX_HEADER_BYTES = 16 * 1024

/**
 * The HTTP client for server-to-server requests. It keeps a connection pool per server and does not follow redirects.
 */
export class UndiciRegionClient implements RegionClient {
  readonly #agent: Agent

  /** Tests pass `resolve` to replace the system DNS resolver. */
  constructor(resolve?: Resolve) {
    this.#agent = new Agent({
      connections: CONNECTIONS_PER_SERVER,
      maxOrigins: MAX_SERVERS,
      pipelining: 1,
      connect: { timeout: CONNECT_TIMEOUT_MS, lookup: allowedLookup(resolve) },
      keepAliveTimeout: KEEP_ALIVE_MS,
      keepAliveMaxTimeout: KEEP_ALIVE_MS,
      maxHeaderSize: MAX_HEADER_BYTES,
      // The abort signal already limits the whole request.
      headersTimeout: 0,
      bodyTimeout: 0,
    })
  }

  async send(request: OutgoingRequest): Promise<IncomingResponse> {
    try {
      return await this.#dispatchRequest(request)
    } catch (error) {
      if (request.signal.aborted) throw request.signal.reason
      throw new RegionUnreachableError(
        `${request.method} ${request.url} failed: ${networkErrorMessage(error)}`,
        {
          cause: error,
          stateChanged: wasNeverConnected(error) ? 'no' : 'unknown',
        },
      )
    }
  }

  #dispatchRequest(request: OutgoingRequest): Promise<IncomingResponse> {
    const { method, url, headers, body = null, signal } = request
    signal.throwIfAborted()
    const pathIndex = url.indexOf('/', url.indexOf('://') + '://'.length)
    const target = { origin: url.slice(0, pathIndex), path: url.slice(pathIndex) }
    return new Promise((resolve, reject) => {
      this.#agent.dispatch(
        { ...target, method, headers, body },
        new ResponseHandler(request, resolve, reject),
      )
    })
  }

  async close(): Promise<void> {
    await this.#agent.destroy()
  }
}

/**
 * Collects one response from undici and enforces the size limit. An abort rejects the promise immediately, even if the
 * request is still waiting for a connection.
 */
class ResponseHandler implements Dispatcher.DispatchHandler {
  readonly #signal: AbortSignal
  readonly #maxBytes: number
  readonly #resolve: (response: IncomingResponse) => void
  readonly #reject: (reason: unknown) => void
  readonly #chunks: Buffer[] = []
  #controller: Dispatcher.DispatchController | undefined
  #length = 0
  #status = 0
  #headers: Record<string, string> = {}

  constructor(
    { maxResponseBytes, signal }: OutgoingRequest,
    resolve: (response: IncomingResponse) => void,
    reject: (reason: unknown) => void,
  ) {
    this.#maxBytes = maxResponseBytes
    this.#resolve = resolve
    this.#reject = reject
    this.#signal = signal
    signal.addEventListener('abort', this.#abort)
  }

  /** Aborting closes the connection, so a late response cannot be mistaken for the response to the next request. */
  readonly #abort = (): void => {
    const { reason } = this.#signal
    this.#controller?.abort(asError(reason))
    this.#reject(reason)
  }

  onRequestStart(controller: Dispatcher.DispatchController): void {
    this.#controller = controller
    // The request was aborted while it was waiting for a connection.
    if (this.#signal.aborted) controller.abort(asError(this.#signal.reason))
  }

  onResponseStart(
    _controller: Dispatcher.DispatchController,
    status: number,
    headers: ResponseHeaders,
  ): void {
    this.#status = status
    this.#headers = toSingleValueHeaders(headers)
  }

  onResponseData(controller: Dispatcher.DispatchController, chunk: Buffer): void {
    this.#length += chunk.byteLength
    if (this.#length > this.#maxBytes)
      controller.abort(new Error(`the response is larger than ${this.#maxBytes} bytes`))
    else this.#chunks.push(chunk)
  }

  onResponseEnd(): void {
    this.#signal.removeEventListener('abort', this.#abort)
    const body = Buffer.concat(this.#chunks).toString('utf8')
    this.#resolve({ status: this.#status, headers: this.#headers, body })
  }

  onResponseError(_controller: Dispatcher.DispatchController, error: Error): void {
    this.#signal.removeEventListener('abort', this.#abort)
    this.#reject(error)
  }
}

type ResponseHeaders = Readonly<Record<string, string | string[] | undefined>>

function asError(reason: unknown): Error {
  return isError(reason) ? reason : new Error(errorMessage(reason))
}

/** Keeps only the first value of a repeated header. */
function toSingleValueHeaders(headers: ResponseHeaders): Record<string, string> {
  const singleValueHeaders: Record<string, string> = {}
  for (const [name, value] of Object.entries(headers)) {
    const firstValue = Array.isArray(value) ? value[0] : value
    if (firstValue !== undefined) singleValueHeaders[name] = firstValue
  }
  return singleValueHeaders
}

/** These error codes guarantee that no part of the request was sent. */
const CONNECT_ERROR_CODES: ReadonlySet<unknown> = new Set([
  'ECONNREFUSED',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENOTFOUND',
  'EAI_AGAIN',
  'UND_ERR_CONNECT_TIMEOUT',
  FORBIDDEN_ADDRESS,
])

function wasNeverConnected(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.every(wasNeverConnected)
  return isError(error) && 'code' in error && CONNECT_ERROR_CODES.has(error.code)
}
