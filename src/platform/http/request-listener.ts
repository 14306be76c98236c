import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { setImmediate } from 'node:timers/promises'
import { contain } from '../../base/runtime-port.ts'
import type { Application } from './application.ts'
import type { RawRequest, RawResponse, RequestHeaders } from './messages.ts'
import { RequestRejectedError } from './problems.ts'
import { FORWARDED_HEADER } from './headers.ts'

/** So much of an unread body is taken before the answer: a client that is cut off while it sends may never see one. */
export const MAX_DISCARDED_BYTES = 1024 * 1024

/** How much memory the bodies of requests can take. */
export class BodyBudget {
  readonly maxBytes: number
  readonly maxTotalBytes: number
  /** Of all bodies that are being read. */
  totalBytes = 0

  constructor(maxBytes: number, maxTotalBytes = Infinity) {
    this.maxBytes = maxBytes
    this.maxTotalBytes = maxTotalBytes
  }
}

/** Hands requests of an HTTP server of Node to the application, and sends its answers. */
export function createRequestListener(application: Application, budget: BodyBudget): RequestListener {
  return (request, response) => serveRequest(application, budget, request, response, transportFault(request))
}

/** An exception that the application could not turn into a response closes the connection. */
export function serveRequest(
  application: Application,
  budget: BodyBudget,
  request: IncomingMessage,
  response: ServerResponse,
  fault?: RequestRejectedError,
): void {
  const { socket } = request
  contain(
    application,
    () => respond(application, budget, request, response, fault),
    () => socket.destroy(),
  )
}

async function respond(
  application: Application,
  budget: BodyBudget,
  request: IncomingMessage,
  response: ServerResponse,
  fault: RequestRejectedError | undefined,
): Promise<void> {
  if (response.headersSent) return void response.destroy()
  const body = new IncomingBody(request, response, budget)
  const isForwarded = request.headers[FORWARDED_HEADER] !== undefined
  const raw: RawRequest = {
    method: request.method ?? '',
    target: targetOf(request),
    headers: headersOf(request),
    readBody: () => (isForwarded ? readForwarded(body) : body.read()),
    onClientGone: (gone) => onClientGone(request, response, () => contain(application, gone)),
    connection: request.socket,
    isUpgrade: isUpgrade(request),
    // Node gives a response its socket after the earlier responses are sent.
    isPipelined: response.socket === null,
    fault,
  }
  const answer = await application.handle(raw)
  if (!body.isAllRead) await body.discardRest()
  if (answer.accept && request.socket.writable) {
    // Loaded with the first WebSocket: most processes never see one.
    const { acceptWebSocket } = await import('../../backend/live/web-sockets.ts')
    return acceptWebSocket(request, response, answer.accept)
  }
  send(request, response, answer, body.isAllRead)
}

/** Node sets this when it hands over the connection with the request. */
export function isUpgrade(request: IncomingMessage): boolean {
  return 'upgrade' in request && request.upgrade === true
}

/** Express shortens `url` while it is in a router that is mounted on a path. */
function targetOf(request: IncomingMessage): string {
  if ('originalUrl' in request && typeof request.originalUrl === 'string') return request.originalUrl
  return request.url ?? ''
}

function send(
  request: IncomingMessage,
  response: ServerResponse,
  answer: RawResponse,
  keepConnection: boolean,
): void {
  // The server itself may have answered and closed meanwhile: the request came too slowly, or broke off in garbage.
  const isClosed = response.destroyed || !request.socket.writable
  if (isClosed && !answer.stream) return
  if (!isClosed && !keepConnection) response.setHeader('connection', 'close')
  if (answer.stream) {
    if (!isClosed) response.writeHead(answer.status, answer.headers)
    return answer.stream(response)
  }
  const { status, headers, body } = answer
  // A 204 has no body and, by RFC 9110, no Content-Length.
  response.writeHead(
    status,
    status === 204 ? headers : { ...headers, 'content-length': String(Buffer.byteLength(body)) },
  )
  response.end(body)
}

/**
 * A server that stood still reads requests whose senders have long given up and asked elsewhere; carried out, such a start
 * would make a second session. The end of its connection then lies right behind the request: the first turn ends with the
 * events under way, the second comes after the next look at all connections.
 */
async function readForwarded(body: IncomingBody): Promise<Uint8Array> {
  const bytes = await body.read()
  await setImmediate()
  await setImmediate()
  return bytes
}

function onClientGone(request: IncomingMessage, response: ServerResponse, gone: () => void): void {
  // Once the client has ended the connection, Node closes it, only later than this.
  if (response.closed || request.socket.readableEnded) return gone()
  response.on('close', () => {
    if (!response.writableFinished) gone()
  })
}

/** What is wrong with a request whatever its path and method. */
export function transportFault(request: IncomingMessage): RequestRejectedError | undefined {
  const { expect, 'transfer-encoding': transferEncoding } = request.headers
  if (request.httpVersion === '1.1' && countOfHeader(request.rawHeaders, 'host') !== 1) {
    return new RequestRejectedError('invalid_request', 'the request needs exactly one Host header')
  }
  if (transferEncoding !== undefined && transferEncoding.toLowerCase() !== 'chunked') {
    return new RequestRejectedError(
      'unsupported_encoding',
      'the only Transfer-Encoding taken here is chunked',
    )
  }
  if (expect !== undefined && expect.toLowerCase() !== '100-continue') {
    return new RequestRejectedError('expectation_failed', 'the only Expect taken here is 100-continue')
  }
  return undefined
}

/** Node drops all Authorization headers but the first. A proxy in front may have checked another one, so all are kept here. */
function headersOf(request: IncomingMessage): RequestHeaders {
  const { headers, rawHeaders } = request
  if (headers.authorization === undefined || countOfHeader(rawHeaders, 'authorization') === 1) return headers
  return { ...headers, authorization: request.headersDistinct['authorization'] }
}

/** Node keeps the first of several Host headers and drops the rest without a word. */
function countOfHeader(rawHeaders: readonly string[], name: string): number {
  let count = 0
  for (let index = 0; index < rawHeaders.length; index += 2) {
    const header = rawHeaders[index] ?? ''
    if (header.length === name.length && header.toLowerCase() === name) count++
  }
  return count
}

const NO_BYTES = new Uint8Array(0)

/** The body of one request, read within bounds. The server limits how long a client may take to send it. */
class IncomingBody {
  readonly #request: IncomingMessage
  readonly #response: ServerResponse
  readonly #budget: BodyBudget
  /** The client waits to be told to send the body. */
  #clientWaits: boolean

  constructor(request: IncomingMessage, response: ServerResponse, budget: BodyBudget) {
    this.#request = request
    this.#response = response
    this.#budget = budget
    this.#clientWaits = request.headers.expect !== undefined
  }

  get isAllRead(): boolean {
    return this.#request.readableEnded || !hasBody(this.#request)
  }

  async read(): Promise<Uint8Array> {
    const budget = this.#budget
    const announced = Number(this.#request.headers['content-length'] ?? 0)
    if (announced > budget.maxBytes) throw tooLarge(budget)
    if (!hasBody(this.#request)) return NO_BYTES
    if (this.#clientWaits) this.#response.writeContinue()
    this.#clientWaits = false
    const chunks: Uint8Array[] = []
    let bytes = 0
    const size = await this.#consume(budget.maxBytes, (chunk) => {
      chunks.push(chunk)
      bytes += chunk.length
      budget.totalBytes += chunk.length
      return budget.totalBytes <= budget.maxTotalBytes
    })
    const isBusy = budget.totalBytes > budget.maxTotalBytes
    budget.totalBytes -= bytes
    if (size > budget.maxBytes) throw tooLarge(budget)
    if (this.#request.readableEnded)
      return chunks.length === 1 && chunks[0] ? chunks[0] : Buffer.concat(chunks)
    throw isBusy
      ? new RequestRejectedError('too_busy', 'too many bodies are on their way; try again')
      : new RequestRejectedError('invalid_request', 'the body ended early')
  }

  async discardRest(): Promise<void> {
    // What was announced as longer, or is not sent yet, is not waited for: the connection closes instead.
    const announced = Number(this.#request.headers['content-length'] ?? 0)
    if (this.#clientWaits || announced > MAX_DISCARDED_BYTES) return
    await this.#consume(MAX_DISCARDED_BYTES, () => true)
  }

  /** Passes chunks to `take` until it returns false, or the body ends, breaks off, or exceeds `limit`; resolves with its size. */
  #consume(limit: number, take: (chunk: Uint8Array) => boolean): Promise<number> {
    const request = this.#request
    if (request.destroyed) return Promise.resolve(0)
    return new Promise((resolve) => {
      let size = 0
      const finish = () => {
        request.off('data', onData).off('end', finish).off('close', finish)
        resolve(size)
      }
      const onData = (chunk: Uint8Array) => {
        size += chunk.length
        if (size <= limit && take(chunk)) return
        request.pause()
        finish()
      }
      request.on('data', onData).on('end', finish).on('close', finish)
      request.resume()
    })
  }
}

export function hasBody({ headers }: IncomingMessage): boolean {
  const length = headers['content-length']
  return headers['transfer-encoding'] !== undefined || (length !== undefined && length !== '0')
}

function tooLarge({ maxBytes }: BodyBudget): RequestRejectedError {
  return new RequestRejectedError('payload_too_large', `a body has at most ${maxBytes} bytes here`)
}
