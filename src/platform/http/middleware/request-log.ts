import type { RequestHandler } from 'express'
import type { LogFields, Logger } from '../../../base/logger-port.ts'
import { runGuarded, type Runtime } from '../../../base/runtime-port.ts'
import { isGuest } from '../callers.ts'
import { clientNetwork } from '../client-network.ts'
import { getHeader } from '../headers.ts'
import type { RequestLocals } from '../locals.ts'
import { LogBudget } from '../log-budget.ts'
import { type RequestHead, routeName } from './request-context.ts'

export interface RequestLogDeps {
  readonly runtime: Runtime
  readonly log: Logger
  readonly events?: RequestEvents | undefined
}

export interface RequestEvents {
  /** `route` is a route template or `unmatched`. `method` is a standard HTTP method or `other`. */
  requestFinished(route: string, method: string, status: number, seconds: number): void
  /** `fields` are those of the request's log line, `is_guest`, and the `network` that an address's limits count. */
  limitReached?(limit: string, fields: LogFields): void
}

/** The status to log when the client disconnects before the response is sent. It follows the nginx convention. */
export const CLIENT_CLOSED_REQUEST = 499

const STANDARD_METHODS = new Set(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'])
const MAX_FORWARDED_FOR_LENGTH = 128

/** Writes one log line and records metrics for each request. */
export function requestLog(deps: RequestLogDeps): RequestHandler {
  const startRecording = requestRecorder(deps)
  return (req, res, next) => {
    const record = startRecording(req, res.locals)
    res.on('close', () => {
      const wasSent = res.writableFinished || res.headersSent || res.statusCode === 101
      runGuarded(deps.runtime, () => record(wasSent ? res.statusCode : CLIENT_CLOSED_REQUEST))
    })
    next()
  }
}

/** Lowers the log level to debug and disables tracing. Use it for frequent requests, such as probes and heartbeats. */
export const logQuietly: RequestHandler = (_req, res, next) => {
  res.locals.logging = 'quiet'
  next()
}

/**
 * Returns a function that starts timing a request. Call its result with the final status to log the request and record
 * its metrics.
 */
export function requestRecorder(deps: RequestLogDeps) {
  const budget = new LogBudget(deps.log, () => deps.runtime.monotonicNowMs())
  return (req: RequestHead, locals: RequestLocals) => startTiming(deps, budget, req, locals)
}

function startTiming(
  { runtime, log, events }: RequestLogDeps,
  budget: LogBudget,
  req: RequestHead,
  locals: RequestLocals,
): (status: number) => void {
  const startedAtMs = runtime.monotonicNowMs()
  // Read the address now, because it is unavailable after the socket closes.
  const { remoteAddress } = req.socket
  return (status) => {
    const { caller, span, logging, limit } = locals
    const ms = runtime.monotonicNowMs() - startedAtMs
    const method = STANDARD_METHODS.has(req.method) ? req.method : 'other'
    const path = routeName(req, locals)
    events?.requestFinished(path, method, status, ms / 1000)
    span?.end({ 'http.response.status_code': status }, status >= 500)
    const operator = caller.kind === 'operator' ? caller.name : undefined
    // Changes made by operators form the audit trail, so they are always logged.
    const isAudited = operator !== undefined && method !== 'GET' && method !== 'HEAD'
    const isQuiet = locals.wasShed || (logging === 'quiet' && status < 500 && !isAudited)
    const isRejected = status >= 400
    const fields = {
      method,
      path,
      status,
      limit,
      ms: Math.round(ms * 100) / 100,
      request_id: locals.context.requestId,
      user_id: caller.kind === 'player' ? caller.userId : locals.userId,
      session_id: locals.sessionId,
      match_id: locals.matchId,
      operator,
      game_server: caller.kind === 'game-server' ? caller.name : undefined,
      client_ip: isRejected ? remoteAddress : undefined,
      // Keep the end of the header, where proxies append addresses. A client can forge the beginning.
      forwarded_for: isRejected
        ? getHeader(req.headers, 'x-forwarded-for')?.slice(-MAX_FORWARDED_FOR_LENGTH)
        : undefined,
      trace_id: span?.traceId,
    }
    if (limit !== undefined)
      events?.limitReached?.(limit, {
        ...fields,
        network: clientNetwork(req.ip ?? remoteAddress ?? ''),
        is_guest: isGuest(caller) || undefined,
      })
    if (isQuiet) log.debug('request', fields)
    else if (!isAudited && canBeFlooded(locals, status)) budget.info('request', fields)
    else log.info('request', fields)
  }
}

/**
 * Returns true if the request was anonymous or exceeded a rate limit. A successful anonymous request on a protected
 * route is an exception, because it means that authentication is off or that the caller has a match's server token.
 */
function canBeFlooded({ caller, isProtectedRoute }: RequestLocals, status: number): boolean {
  // A player's request for a forbidden route is rejected before it counts against the rate limit.
  if (caller.kind !== 'anonymous') return status === 429 || (caller.kind === 'player' && status === 403)
  return !isProtectedRoute || status < 200 || status >= 300
}
