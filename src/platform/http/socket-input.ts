// Node reads up to 64 KiB from a socket at once, and neither its HTTP parser nor `ws` can be stopped in the middle of
// a read. That is enough for 9,000 one-byte WebSocket messages. If a caller sends them on 700 sockets, the server
// rejects each socket after 120 messages, but still spends seconds on parsing the rest. The parsers therefore get their
// input in small slices, and a rejected connection's remaining slices are discarded.
import type { Socket } from 'node:net'

/** The most that a parser gets at once. It holds about 170 of the smallest frames or chunks. */
const SLICE_BYTES = 1_024

/** Divides a socket's input into slices, also after an upgrade. Call this once the HTTP server has the socket. */
export function sliceInput(socket: Socket): void {
  const push = socket.push.bind(socket)
  socket.push = (chunk: Buffer | null) => {
    if (chunk === null || chunk.length <= SLICE_BYTES) return push(chunk)

    let wantsMore = false
    for (let start = 0; start < chunk.length && !socket.destroyed; start += SLICE_BYTES)
      wantsMore = push(chunk.subarray(start, start + SLICE_BYTES))
    return wantsMore
  }
  // Node's HTTP parser bypasses the socket's stream until someone adds a `data` listener.
  socket.on('data', ignore).off('data', ignore)
}

function ignore(): void {}

/** The parser gets no more slices. The socket still reads, so that a client can finish its upload first. */
export function discardInput(socket: Socket): void {
  socket.removeAllListeners('data').resume()
}

/**
 * Like `discardInput`, but also stops reading. Pausing the socket is not enough, because it would buffer the remaining
 * slices, and `ws` parses a socket's buffer when the socket closes.
 */
export function stopReading(socket: Socket): void {
  discardInput(socket)
  socket.push = () => false
}
