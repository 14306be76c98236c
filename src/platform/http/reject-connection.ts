import { randomUUID } from 'node:crypto'
import { STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import { PROBLEM_TYPE, REQUEST_ID_HEADER } from './headers.ts'
import type { LogBudget } from './log-budget.ts'
import { createProblemDocument, type ProblemCode, problemKind } from './problems.ts'
import { discardInput } from './socket-input.ts'

/** Maps the error code from Node's `clientError` event to a problem code. */
const CLIENT_ERRORS: Readonly<Record<string, ProblemCode>> = {
  HPE_HEADER_OVERFLOW: 'headers_too_large',
  HPE_CHUNK_EXTENSIONS_OVERFLOW: 'payload_too_large',
  ERR_HTTP_REQUEST_TIMEOUT: 'request_timeout',
}

/** Returns the problem for an error from Node's `clientError` event. */
export function describeClientError(error: NodeJS.ErrnoException): [code: ProblemCode, detail?: string] {
  const code = CLIENT_ERRORS[error.code ?? '']
  return code ? [code] : ['invalid_request', 'the request is not valid HTTP/1.1']
}

/** The return value that makes llhttp stop parsing the current chunk. */
const STOP_PARSING = 2

/**
 * Destroys the socket and stops its HTTP parser, which would otherwise create up to 50 more requests from the current
 * slice of input.
 *
 * No public API stops the parser, so this function replaces the internal `onIncoming` callback. Node resets the
 * callback before it reuses the parser.
 */
export function dropConnection(
  socket: Socket & { readonly parser?: { onIncoming: unknown } | null },
  log: LogBudget,
): void {
  log.info('closed a connection with too many pipelined requests', { client_ip: socket.remoteAddress })
  if (socket.parser) socket.parser.onIncoming = () => STOP_PARSING
  discardInput(socket)
  socket.destroy()
}

/** How long a client has to read the error before its connection is destroyed. */
export const LINGER_MS = 500

/**
 * Writes a problem document directly to the socket, then closes the socket. Use this function for errors that occur
 * outside of Express.
 */
export function rejectConnection(socket: Socket, log: LogBudget, code: ProblemCode, detail?: string): void {
  discardInput(socket)
  // The connection was already rejected. Node reports another error if the client disconnects in mid-request.
  if (socket.writableEnded) return
  if (!socket.writable) return void socket.destroy()
  const { status } = problemKind(code)
  const requestId = randomUUID()
  const body = JSON.stringify(createProblemDocument(code, requestId, detail))
  log.info('connection rejected', { status, code, request_id: requestId, client_ip: socket.remoteAddress })
  socket.end(
    [
      `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
      `content-type: ${PROBLEM_TYPE}`,
      `content-length: ${Buffer.byteLength(body)}`,
      `${REQUEST_ID_HEADER}: ${requestId}`,
      'connection: close',
      '',
      body,
    ].join('\r\n'),
  )
  // Give the client time to read the response. Destroying a socket that has unread input sends a TCP reset, and the
  // reset can make the client discard the response.
  setTimeout(() => socket.destroy(), LINGER_MS).unref()
}
