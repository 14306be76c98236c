import type { IncomingMessage, ServerResponse } from 'node:http'
import { type WebSocket, WebSocketServer } from 'ws'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import type { AcceptSocket } from '../../platform/http/sockets.ts'
import { CLOSE, MAX_MESSAGE_BYTES } from './protocol.ts'

/** How long a client has to complete the closing handshake. Closing sockets count toward no limit, so they must not pile up. */
const CLOSE_TIMEOUT_MS = 5_000

/** A token bucket for each socket. The message protocols have lower limits, so only a flood empties it. */
const BURST_FRAMES = 120
const FRAMES_PER_SECOND = 50
/** Clients need few pings and pongs, and strangers can send them before they authenticate. */
const CONTROL_FRAME_COST = 20
/** Fragments raise no event, so the bucket cannot count them. */
const MAX_FRAGMENTS = 8

/** A separate constant, because the type definitions of ws lack `closeTimeout`. */
const options = {
  noServer: true,
  clientTracking: false,
  // Compression does not help small messages, and it costs memory for each connection.
  perMessageDeflate: false,
  // A ping is checked against the frame limit before it gets a pong.
  autoPong: false,
  maxPayload: MAX_MESSAGE_BYTES,
  maxFragments: MAX_FRAGMENTS,
  closeTimeout: CLOSE_TIMEOUT_MS,
}
const server = new WebSocketServer(options)
// `handleUpgrade` emits this synchronously, so the error reaches the route. Without a listener, ws would respond with HTML.
server.on('wsClientError', ({ message }) => {
  throw new RequestRejectedError('invalid_request', message, { headers: { 'sec-websocket-version': '13' } })
})

const NO_BYTES = Buffer.alloc(0)

/** Completes the handshake, or throws if it is malformed. */
export function acceptWebSocket(req: IncomingMessage, res: ServerResponse, accept: AcceptSocket): void {
  server.handleUpgrade(req, req.socket, NO_BYTES, (webSocket) => {
    res.detachSocket(req.socket)
    // The HTTP request is over. Without its socket, the response would never notify the middleware.
    res.statusCode = 101
    res.emit('close')
    attach(webSocket, accept)
  })
}

function attach(webSocket: WebSocket, accept: AcceptSocket): void {
  const listener = accept({
    get unsentBytes() {
      return webSocket.bufferedAmount
    },
    send: (text) => webSocket.send(text),
    close: (code, reason) => webSocket.close(code, reason),
    terminate: () => webSocket.terminate(),
    ping: () => webSocket.ping(),
  })
  // After an error, ws closes the connection with the appropriate code.
  webSocket.on('error', () => {})
  const admitFrame = floodLimit(webSocket)
  webSocket.on('message', (data) => {
    // ws joins the fragments of a message into one buffer.
    if (admitFrame(1)) void listener.message(Buffer.isBuffer(data) ? data.toString() : '')
  })
  webSocket.on('ping', (data) => admitFrame(CONTROL_FRAME_COST) && webSocket.pong(data))
  webSocket.on('pong', () => admitFrame(CONTROL_FRAME_COST) && listener.pong())
  webSocket.on('close', () => listener.closed())
}

/** Returns a function that counts a frame, and returns false once the client has flooded the socket. */
function floodLimit(webSocket: WebSocket): (cost: number) => boolean {
  let credit = BURST_FRAMES
  let refilledAtMs = performance.now()
  return (cost) => {
    if (webSocket.isPaused) return false
    const nowMs = performance.now()
    // A closing socket gets no new credit.
    if (webSocket.readyState === webSocket.OPEN)
      credit = Math.min(BURST_FRAMES, credit + ((nowMs - refilledAtMs) * FRAMES_PER_SECOND) / 1_000)
    refilledAtMs = nowMs
    credit -= cost
    if (credit >= 0) return true
    webSocket.close(CLOSE.tooManyMessages, 'too many frames: send fewer messages and pings')
    // The library would keep parsing until the client completes the closing handshake.
    webSocket.pause()
    return false
  }
}
