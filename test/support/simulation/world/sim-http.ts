import { EventEmitter } from 'node:events'
import { IncomingMessage, type RequestListener, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { AcceptWebSocket } from '#src/backend/api/ports.ts'
import type { AcceptSocket } from '#src/platform/http/sockets.ts'

/** All clients share one address, so the limits for an address apply to all guests together. */
const CLIENT_ADDRESS = '203.0.113.7'

/** The interface that the virtual network uses to call an HTTP server. */
export interface SimHttpServer {
  handle(request: SimRequest): Promise<SimResponse>
}

export interface SimRequest {
  readonly method: string
  /** The path and query. */
  readonly target: string
  /** Header names are lowercase. */
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string | Uint8Array | undefined
  /** True if the request is a WebSocket handshake. */
  readonly isUpgrade?: boolean
  /** Registers a callback for when the client disconnects. */
  onDisconnect?(disconnect: () => void): void
}

export interface SimResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
  /** Present if the server accepted a WebSocket. */
  readonly accept?: AcceptSocket
}

/** Passes an accepted WebSocket to `serveInMemory`. */
export const acceptSimSocket: AcceptWebSocket = (_req, res, accept) => void res.emit('upgrade', accept)

/**
 * Runs an Express app without a socket. Node's streams depend on the real event loop, but the scheduler does not wait
 * for that loop. The stream methods are therefore replaced with versions that use only promises.
 */
export function serveInMemory(app: RequestListener): SimHttpServer {
  return {
    handle: (request) =>
      new Promise((resolve) => {
        const req = createRequest(request)
        const res = new ServerResponse(req)
        const state = { closed: false, headersSent: false, writableEnded: false, writableFinished: false }
        for (const name of Object.keys(state) as (keyof typeof state)[])
          Object.defineProperty(res, name, { get: () => state[name], configurable: true })

        const close = () => {
          if (state.closed) return
          state.closed = true
          res.emit('close')
        }
        const finish = (result: Pick<SimResponse, 'body' | 'accept'>) => {
          state.headersSent = state.writableEnded = true
          state.writableFinished = !state.closed
          const headers = Object.entries(res.getHeaders()).map(([name, value]) => [name, String(value)])
          resolve({ status: res.statusCode, headers: Object.fromEntries(headers), ...result })
          close()
        }
        Object.assign(res, {
          end: (body: string | Buffer = '') => finish({ body: String(body) }),
          destroy: close,
        })
        res.on('upgrade', (accept: AcceptSocket) => {
          res.statusCode = 101
          finish({ body: '', accept })
        })
        app(req, res)
        request.onDisconnect?.(close)
      }),
  }
}

function createRequest({
  method,
  target,
  headers,
  body = '',
  isUpgrade = false,
}: SimRequest): IncomingMessage {
  const socket = Object.assign(new EventEmitter(), {
    readable: true,
    writable: true,
    remoteAddress: CLIENT_ADDRESS,
  })
  const req = new IncomingMessage(socket as Socket)
  const bytes = Buffer.from(body)
  let isResumed = false
  return Object.assign(req, {
    method,
    url: target,
    headers: { ...headers, ...(bytes.length > 0 && { 'content-length': String(bytes.length) }) },
    upgrade: isUpgrade,
    // Node calls `resume` when a body parser adds its `data` listener.
    resume() {
      if (isResumed) return
      isResumed = true
      void Promise.resolve().then(() => {
        req.emit('data', bytes)
        return req.emit('end')
      })
    },
  })
}
