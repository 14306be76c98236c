import type { IncomingMessage, ServerResponse } from 'node:http'
import { type WebSocket, WebSocketServer } from 'ws'
import type { AcceptSocket } from '../messages.ts'
import { CLOSE, MAX_MESSAGE_BYTES } from './protocol.ts'

/** How long a client may take to answer a close. Closed connections no longer count, so strangers could pile them up. */
const CLOSES_WITHIN_MS = 5_000

/** Counts messages, pings and pongs. The limits of the protocols above are lower, so only a flood reaches this one. */
const MAX_FRAMES_PER_SECOND = 100
/** Fragments raise no event, so the frame limit cannot count them. */
const MAX_FRAGMENTS = 64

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
  response.detachSocket(socket)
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
    if (admitFrame()) void listener.message(Buffer.isBuffer(data) ? data.toString() : '')
  })
  webSocket.on('ping', (data) => admitFrame() && webSocket.pong(data))
  webSocket.on('pong', () => admitFrame() && listener.answered())
  webSocket.on('close', () => listener.closed())
}

/** Returns a function that counts a frame, and returns false once the client has flooded the socket. */
function floodLimit(webSocket: WebSocket): () => boolean {
  let frames = 0
  let resetAtMs = 0
  return () => {
    if (webSocket.isPaused) return false
    const nowMs = performance.now()
    if (nowMs >= resetAtMs) [frames, resetAtMs] = [0, nowMs + 1_000]
    if (++frames <= MAX_FRAMES_PER_SECOND) return true
    webSocket.close(CLOSE.tooManyMessages, `too many frames: at most ${MAX_FRAMES_PER_SECOND} per second`)
    // The library would keep parsing until the client completes the closing handshake.
    webSocket.pause()
    return false
  }
}
