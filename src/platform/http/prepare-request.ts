import type { IncomingMessage, ServerResponse } from 'node:http'
import { hasBody } from './headers.ts'

/** Call this before passing a request to Express. */
export function prepareRequest(request: IncomingMessage, response: ServerResponse): void {
  normalizeTarget(request)
  // `100 Continue` waits until a body parser starts reading, so that a rejected client does not upload its body.
  if (request.headers.expect !== undefined && request.httpVersion === '1.1')
    request.once('resume', () => response.headersSent || response.writeContinue())
  if (hasBody(request)) response.prependListener('finish', () => discardUnreadBody(request))
}

export const MAX_DISCARDED_BYTES = 1024 * 1024

/** Closing the connection while the client is still sending can make it miss the response, so a bounded amount is read first. */
function discardUnreadBody(request: IncomingMessage): void {
  if (request.complete || request.isPaused()) return
  let discarded = 0
  request.on('data', (chunk: Buffer) => {
    discarded += chunk.length
    if (discarded > MAX_DISCARDED_BYTES) request.socket.destroy()
  })
  // Unless a read has started, Node discards the body itself, without a limit.
  request.read()
}

const ORIGIN_FORM = /^\/[^#\s]*$/
const ABSOLUTE_FORM = /^https?:\/\/([^/?#]*)\/?(.*)$/i

/**
 * When Express cannot parse a target, it skips all middleware and responds with HTML.
 *
 * An absolute URL becomes a path, and its host replaces the Host header (RFC 9112, 3.2.2). A malformed target becomes `*`, which
 * `checkRequest` rejects.
 */
function normalizeTarget(req: IncomingMessage): void {
  const target = req.url ?? ''
  if (ORIGIN_FORM.test(target)) return
  const [, host, rest] = ABSOLUTE_FORM.exec(target) ?? []
  const path = `/${rest}`
  const isValid = host !== undefined && URL.canParse(target) && ORIGIN_FORM.test(path)
  req.url = isValid ? path : '*'
  if (isValid) req.headers.host = host
}
