import { Agent } from 'undici'
import { isError, networkErrorMessage } from '../../base/errors.ts'
import { RegionUnreachableError } from '../regions/errors.ts'
import type { IncomingResponse, OutgoingRequest, RegionClient } from '../regions/ports.ts'
import { FORBIDDEN_ADDRESS, allowedLookup, type Resolve } from './forbidden-addresses.ts'

/**
 * Each request in flight needs its own connection, and a start on another continent can take a second. When all
 * connections are busy, a request waits until one is free or the deadline expires.
 */
export const CONNECTIONS_PER_SERVER = 1_024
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
    request.signal.throwIfAborted()
    // undici ignores an abort while it is connecting.
    const aborted = Promise.withResolvers<never>()
    request.signal.addEventListener('abort', aborted.reject)
    try {
      return await Promise.race([this.#request(request), aborted.promise])
    } catch (error) {
      if (request.signal.aborted) throw request.signal.reason
      throw new RegionUnreachableError(
        `${request.method} ${request.url} failed: ${networkErrorMessage(error)}`,
        {
          cause: error,
          stateChanged: wasNeverConnected(error) ? 'no' : 'unknown',
        },
      )
    } finally {
      request.signal.removeEventListener('abort', aborted.reject)
    }
  }

  async #request(request: OutgoingRequest): Promise<IncomingResponse> {
    const { method, url, headers, body = null, signal, maxResponseBytes } = request
    const { origin, pathname, search } = new URL(url)
    const response = await this.#agent.request({
      origin,
      path: pathname + search,
      method,
      headers,
      body,
      signal,
    })

    const chunks: Buffer[] = []
    let bytes = 0
    for await (const chunk of response.body) {
      bytes += chunk.length
      if (bytes > maxResponseBytes) throw new Error(`the response is larger than ${maxResponseBytes} bytes`)
      chunks.push(chunk)
    }
    const text = Buffer.concat(chunks).toString('utf8')
    return { status: response.statusCode, headers: response.headers, body: text }
  }

  async close(): Promise<void> {
    await this.#agent.destroy()
  }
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
