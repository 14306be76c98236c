import type { IncomingMessage } from 'node:http'
import { parse, type ParsedUrlQuery } from 'node:querystring'
import type { RequestHandler } from 'express'
import { isAllowedHost, type AllowedHosts } from '../origins.ts'
import { RequestRejectedError } from '../problems.ts'

/** Sets headers on every response. A route can override them. */
export function defaultHeaders(extra: Readonly<Record<string, string>> = {}): RequestHandler {
  const headers = new Map(
    Object.entries({ 'cache-control': 'no-store', 'x-content-type-options': 'nosniff', ...extra }),
  )
  return (_req, res, next) => {
    res.setHeaders(headers)
    next()
  }
}

/** Express would parse 1,000 parameters and silently drop the rest, and validating that many takes milliseconds. */
export const MAX_QUERY_PARAMETERS = 100

/**
 * Rejects requests that are invalid on every route, even though Node's parser accepts them.
 *
 * A link to a page can have a malformed query, such as `?utm_campaign=50%_off`, which browsers send unchanged. The
 * query is therefore not checked for the paths that `mayBePage` accepts. If a route that reads its query can have such
 * a path, the app must also use `parseQuery`.
 */
export function checkRequest(
  maxUrlLength: number,
  mayBePage = (path: string): boolean => path === '/',
): RequestHandler {
  return (req, _res, next) => {
    const { url, headers } = req
    // Reject duplicate Host and Authorization headers. Node uses the first value, but a proxy may have validated a
    // different value. An attacker could use this mismatch to bypass the proxy's checks.
    if (req.httpVersion === '1.1' && countHeader(req, 'host') !== 1)
      throw new RequestRejectedError('invalid_request', 'the request needs exactly one Host header')
    if (headers.authorization !== undefined && countHeader(req, 'authorization') > 1)
      throw new RequestRejectedError('invalid_request', 'the request has more than one Authorization header')
    if ((headers['transfer-encoding']?.toLowerCase() ?? 'chunked') !== 'chunked')
      throw new RequestRejectedError(
        'unsupported_encoding',
        'the only supported Transfer-Encoding is chunked',
      )
    if ((headers.expect?.toLowerCase() ?? '100-continue') !== '100-continue')
      throw new RequestRejectedError('expectation_failed', 'the only supported Expect value is 100-continue')
    if (url.length > maxUrlLength)
      throw new RequestRejectedError(
        'uri_too_long',
        `the URL must be at most ${maxUrlLength} characters long`,
      )
    if (hasTooManyParameters(url))
      throw new RequestRejectedError(
        'uri_too_long',
        `the URL must have at most ${MAX_QUERY_PARAMETERS} query parameters`,
      )
    if (!url.startsWith('/'))
      throw new RequestRejectedError('invalid_request', 'the request target must be a path or an HTTP URL')
    checkEncoding(mayBePage(req.path) ? req.path : url)
    next()
  }
}

/** Express's default query parser, except that it rejects a malformed query instead of guessing what it means. */
export function parseQuery(query: string | null): ParsedUrlQuery {
  checkEncoding(query ?? '')
  return parse(query ?? '')
}

/**
 * Rejects requests with an unknown Host header, to prevent DNS rebinding. In that attack, a malicious domain resolves
 * to a private server, so the attacker's page can reach the server from a visitor's browser.
 */
export function checkHost(allowed: AllowedHosts): RequestHandler {
  return ({ headers: { host } }, _res, next) => {
    // A request without a Host header is allowed, because it cannot have come from a browser.
    if (host !== undefined && !isAllowedHost(host, allowed))
      throw new RequestRejectedError(
        'host_not_served',
        `this server does not serve ${host}: ${allowed.remedy}`,
      )
    next()
  }
}

function countHeader({ rawHeaders }: IncomingMessage, name: string): number {
  return rawHeaders.filter((entry, index) => index % 2 === 0 && entry.toLowerCase() === name).length
}

function hasTooManyParameters(url: string): boolean {
  const start = url.indexOf('?')
  return start >= 0 && url.slice(start).split('&', MAX_QUERY_PARAMETERS + 1).length > MAX_QUERY_PARAMETERS
}

function checkEncoding(text: string): void {
  try {
    decodeURIComponent(text)
  } catch {
    throw new RequestRejectedError('invalid_request', 'the URL is not valid percent-encoded UTF-8')
  }
}
