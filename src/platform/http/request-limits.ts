// Node's limits on size do not bound the cost of a request, because each header and each piece of a body becomes an
// object. A request with 15,500 empty headers fits into the limit of 16 KiB, but takes 10 ms and 1 MB of memory.
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { hasBody, MAX_HEADERS } from './headers.ts'
import type { ProblemCode } from './problems.ts'

/**
 * A body may have this many pieces, plus one for every `BYTES_PER_BODY_PIECE`. A piece is a chunk, or the part of a
 * body that one packet delivers. Node 26.15 merges the chunks that arrive together, but Node 26.0 does not.
 */
export const FREE_BODY_PIECES = 128
export const BYTES_PER_BODY_PIECE = 256

const TOO_MANY_PIECES =
  'the body arrived in too many small pieces; send it at once, or in chunks of at least 1 KiB'

/** The pieces that each connection may still send before its next response. Pipelined requests share them. */
const pieceCredits = new WeakMap<Socket, number>()

/**
 * Node 26.15 rejects a request as soon as it exceeds this count, but Node 26.0 silently drops the extra headers. The
 * count leaves room for one more header, so that `hasTooManyHeaders` can detect such a request.
 */
export function limitHeaderCount(server: Server): void {
  server.maxHeadersCount = MAX_HEADERS + 1
}

export function hasTooManyHeaders({ rawHeaders, rawTrailers }: IncomingMessage): boolean {
  return Math.max(rawHeaders.length, rawTrailers.length) > 2 * MAX_HEADERS
}

/**
 * Calls `reject` if the body has too many pieces or trailers. The body then never ends. Call this as soon as the
 * headers have arrived, because the parser does not wait for a route to read the body.
 */
export function limitBodyPieces(
  request: IncomingMessage,
  response: ServerResponse,
  reject: (code: ProblemCode, detail?: string) => void,
): void {
  if (!hasBody(request)) return

  const { socket } = request
  const push = request.push.bind(request)
  request.push = (piece: Buffer | null) => {
    const cost = piece ? 1 - piece.length / BYTES_PER_BODY_PIECE : 0
    const credit = (pieceCredits.get(socket) ?? FREE_BODY_PIECES) - cost
    pieceCredits.set(socket, credit)
    if (credit >= 0 && !hasTooManyHeaders(request)) return push(piece)

    request.push = () => true
    if (credit < 0) reject('payload_too_large', TOO_MANY_PIECES)
    else reject('headers_too_large')
    return true
  }
  response.once('finish', () => pieceCredits.delete(socket))
}
