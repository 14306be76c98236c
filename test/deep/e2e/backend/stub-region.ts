import { once } from 'node:events'
import { type IncomingHttpHeaders, createServer } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'

/** A start as main sent it. */
export interface ForwardedStart {
  readonly headers: IncomingHttpHeaders
  readonly body: string
  readonly userId: string
  /** The session ID that main generated. It is absent if the client sent an idempotency key. */
  readonly sessionId: string | undefined
}

/** Handles a start on the raw socket, so it can send any response or none. */
export type Behavior = (start: ForwardedStart, socket: Socket) => void | Promise<void>

/** A scriptable server that main treats as a regional server. */
export class StubRegion {
  readonly region: string
  readonly requests: ForwardedStart[] = []
  behavior: Behavior
  readonly #sockets = new Set<Socket>()
  readonly #server = createServer()
  readonly #inFlight: Promise<void>[] = []

  constructor(region: string, behavior: Behavior) {
    this.region = region
    this.behavior = behavior
    this.#server.on('connection', (socket) => {
      this.#sockets.add(socket)
      socket.on('error', () => {})
      socket.once('close', () => this.#sockets.delete(socket))
    })
    this.#server.on('request', (request) => {
      const chunks: Buffer[] = []
      request.on('data', (chunk: Buffer) => chunks.push(chunk))
      request.on('end', () => {
        const start = readStart(request.headers, Buffer.concat(chunks).toString())
        this.requests.push(start)
        this.#inFlight.push(Promise.resolve(this.behavior(start, request.socket)))
      })
    })
  }

  async listen(): Promise<void> {
    this.#server.listen(0, '127.0.0.1')
    await once(this.#server, 'listening')
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** Resolves once every start so far has been handled. Rejects if the behavior threw. */
  async idle(): Promise<void> {
    await Promise.all(this.#inFlight)
  }

  /** Closes the port, so that new connections fail. */
  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    if (!this.#server.listening) return
    this.#server.close()
    await once(this.#server, 'close')
  }
}

function readStart(headers: IncomingHttpHeaders, body: string): ForwardedStart {
  const { user_id: userId } = JSON.parse(body) as { user_id: string }
  const sessionId = headers['gamemesh-session-id']
  return { headers, body, userId, sessionId: typeof sessionId === 'string' ? sessionId : undefined }
}

/** Builds a raw HTTP response that closes the connection. */
export function rawResponse(status: number | string, headers: Record<string, string>, body: string): string {
  const lines = Object.entries({
    'content-length': String(Buffer.byteLength(body)),
    connection: 'close',
    ...headers,
  }).map(([name, value]) => `${name}: ${value}\r\n`)
  return `HTTP/1.1 ${status} X\r\n${lines.join('')}\r\n${body}`
}

export const JSON_TYPE = { 'content-type': 'application/json' }
export const PROBLEM_TYPE = { 'content-type': 'application/problem+json' }

export function respondWith(
  status: number | string,
  body: string | ((start: ForwardedStart) => unknown),
  headers: Record<string, string> = JSON_TYPE,
): Behavior {
  return (start, socket) => {
    const text = typeof body === 'string' ? body : JSON.stringify(body(start))
    socket.end(rawResponse(status, headers, text))
  }
}

/**
 * Forwards the start to a real server, and lets `then` decide what main receives. If main abandons the start, the
 * forwarded request is aborted too.
 */
export function proxyTo(
  urlOf: () => string,
  then: (response: string, socket: Socket, start: ForwardedStart) => void | Promise<void>,
): Behavior {
  return async (start, socket) => {
    const response = await proxy(urlOf(), start, socket)
    if (response !== undefined) await then(response, socket, start)
  }
}

export const PROXIED_HEADERS = [
  'content-type',
  'gamemesh-forwarded',
  'gamemesh-session-id',
  'idempotency-key',
  'x-request-id',
]

/** Returns undefined if `caller` disconnects before the response arrives. */
export async function proxy(
  url: string,
  { headers, body }: ForwardedStart,
  caller?: Socket,
): Promise<string | undefined> {
  const passed = PROXIED_HEADERS.flatMap((name) => {
    const value = headers[name]
    return typeof value === 'string' ? [[name, value] as [string, string]] : []
  })
  const abandoned = new AbortController()
  const giveUp = () => abandoned.abort()
  if (caller?.destroyed) giveUp()
  caller?.once('close', giveUp)
  try {
    const init = { method: 'POST', headers: passed, body, signal: abandoned.signal }
    const response = await fetch(`${url}/game/start`, init)
    return rawResponse(response.status, JSON_TYPE, await response.text())
  } catch (error) {
    if (abandoned.signal.aborted) return undefined
    throw error
  } finally {
    caller?.off('close', giveUp)
  }
}
