import type { ErrorRequestHandler, Response } from 'express'
import { errorMessage, isError } from '../../../base/errors.ts'
import { runGuarded, type Runtime } from '../../../base/runtime-port.ts'
import { PROBLEM_TYPE } from '../headers.ts'
import type { RequestLocals } from '../locals.ts'
import { type Problem, problemCode, type ProblemDocument, toProblem } from '../problems.ts'

/**
 * Returns extra fields for the problem document, which override any existing fields. Returns undefined to leave the
 * document unchanged.
 */
export type ExtendProblem = (error: unknown) => object | undefined

/** These headers are removed from error responses, because they describe the body that the handler would have sent. */
const BODY_HEADERS = ['content-encoding', 'content-length', 'content-range', 'etag', 'last-modified']

/** The last middleware of every app. It turns errors into RFC 9457 problem documents. */
export function errorHandler(
  runtime: Pick<Runtime, 'reportError'>,
  extend?: ExtendProblem,
  send = (res: Response, document: ProblemDocument): unknown => res.json(document),
): ErrorRequestHandler {
  return (error: unknown, req, res, _next) => {
    const respond = () => {
      const isDisconnected = res.closed || !req.socket.writable
      const { headers, document } = handleError(error, res.locals, isDisconnected, extend)
      // The headers were already sent, so it is too late for an error response. Close the connection to signal that the
      // response is incomplete.
      if (res.headersSent) {
        if (!res.writableEnded) res.destroy()
        return
      }
      for (const name of BODY_HEADERS) res.removeHeader(name)
      res.status(document.status).set({ 'cache-control': 'no-store', ...headers })
      send(res.type(PROBLEM_TYPE), document)
    }
    runGuarded(runtime, respond, () => res.destroy())
  }
}

/** Returns the problem response for an error. Also logs the error if the server or a dependency caused it. */
export function handleError(
  error: unknown,
  locals: RequestLocals,
  isDisconnected: boolean,
  extend?: ExtendProblem,
): Problem {
  const { requestId, log } = locals.context
  const { headers, document } = toProblem(error, requestId, locals.writeDeadline?.hasWritten)
  const { code, status, limit } = document
  // A queue also drops the request of a client that has left, which says nothing about its limit.
  if (!isDisconnected) locals.limit = limit
  // A server that is overloaded or stopping rejects thousands of requests, which must not flood its log.
  if (problemCode(error) === 'overloaded' || code === 'shutting_down') locals.wasShed = true
  if (code === 'internal') {
    const stack = isError(error) ? error.stack : undefined
    log.error('request failed with an unexpected error', { error: errorMessage(error), stack })
  } else if (status >= 500 && !isDisconnected && !locals.wasShed) {
    const cause = isError(error) && error.cause !== undefined ? errorMessage(error.cause) : undefined
    log.warn('request failed', { code, error: errorMessage(error), cause })
  }
  return { headers, document: { ...document, ...extend?.(error) } }
}
