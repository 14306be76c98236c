import type { IncomingMessage, ServerResponse } from 'node:http'
import { type WebSocket, WebSocketServer } from 'ws'
import type { AcceptSocket } from '../../platform/http/sockets.ts'
import { CLOSE, MAX_MESSAGE_BYTES } from './protocol.ts'

/** How long a client may take to answer a close. Closed connections no longer count, so strangers could pile them up. */
const CLOSES_WITHIN_MS = 5_000

/** A token bucket for each socket. The protocols above allow less, so only a flood empties it. */
const BURST_FRAMES = 120
const FRAMES_PER_SECOND = 50
/** Clients need few pings and pongs, and strangers can send them before they authenticate. */
const CONTROL_FRAME_COST = 20
/** Fragments raise no event, so the bucket cannot count them. */
const MAX_FRAGMENTS = 8

/** Not written into the call, because the types do not know `closeTimeout`. */
const options = {
  noServer: true,
  clientTracking: false,
  // Small messages gain nothing, and each connection would take memory for it.
  perMessageDeflate: false,
  // Pings count toward the frame limit first.
  autoPong: false,
  maxPayload: MAX_MESSAGE_BYTES,
  maxFragments: MAX_FRAGMENTS,
  closeTimeout: CLOSES_WITHIN_MS,
}
const server = new WebSocketServer(options)

const NO_BYTES = Buffer.alloc(0)

/** Turns the connection of a request into a WebSocket. The library refuses a handshake that is not one. */
export function acceptWebSocket(
  request: IncomingMessage,
  response: ServerResponse,
  accept: AcceptSocket,
): void {
  const { socket } = request
  // A client that has disconnected still needs its response closed, which Node does.
  if (!socket.writable) return
  response.detachSocket(socket)
  // The request is over. Without its socket, the response would never tell the middleware.
  response.statusCode = 101
  response.emit('close')
  server.handleUpgrade(request, socket, NO_BYTES, (webSocket) => attach(webSocket, accept))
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
  // The library closes the connection itself after an error, with the code that says why.
  webSocket.on('error', () => {})
  const admitFrame = floodLimit(webSocket)
  webSocket.on('message', (data) => {
    // The library joins the pieces of a message into one buffer.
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
