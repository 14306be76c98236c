import { errorMessage, isError } from '../../base/errors.ts'
import type { LogFields, Logger } from '../../base/logger-port.ts'
import type { Deadline, Runtime } from '../../base/runtime-port.ts'
import type { Span, TraceContext } from '../../base/tracer-port.ts'
import { ANONYMOUS, type Caller } from './callers.ts'
import { type Authenticator, checkCaller, isForOperators } from './check-caller.ts'
import { ALLOWED_TO_PAGES, hostFault, READABLE_BY_PAGES, type ServedHosts } from './web-pages.ts'
import { hasForwardMark, requestId, timeToAnswerMs, traceContext } from './incoming-context.ts'
import { LATEST_BEGIN_SHARE, LONGEST_RETRY_SECONDS, StoreLimit } from './load-limits.ts'
import { headerText, type HttpResponse, type RawRequest, type RawResponse } from './messages.ts'
import { parsingCost, type PlayerRateLimiter } from '../../backend/auth/player-rate-limiter.ts'
import { problemCode, problemKind, problemResponse, RequestRejectedError } from './problems.ts'
import { checkBodyHeaders, parseExact, readJsonObject, readJsonValue } from './read-body.ts'
import type { RequestPacer } from './request-pacer.ts'
import {
  allowedMethods,
  type Match,
  parseQuery,
  parseTarget,
  type Route,
  routeFor,
  Router,
} from './router.ts'
import { REQUEST_ID_HEADER, TRACED_HEADER } from './headers.ts'
import { guardedAccept } from './socket-guard.ts'

/**
 * The request pipeline of every server: it finds the route, admits the caller, reads the body, sets the deadline, turns
 * errors into problem documents, and logs. It knows no transport: an HTTP server hands requests to it in production, the
 * virtual network in the simulator.
 */
export interface Application extends Pick<Runtime, 'reportError'> {
  /** An error of a route becomes a problem document. */
  handle(raw: RawRequest): Promise<RawResponse>
}

export interface ApplicationOptions {
  readonly routes: readonly Route[]
  readonly runtime: Runtime
  readonly log: Logger
  /** From the moment that a request has arrived whole. */
  readonly requestTimeoutMs: number
  readonly events?: RequestEvents
  readonly tracer?: RequestTracer
  /** Spreads the requests that use the store over the turns of the event loop. */
  readonly pacer?: RequestPacer | undefined
  /** Requests are logged at debug level unless they fail. */
  readonly logsQuietly?: boolean
  /** Identifies callers. Without it all routes are open. */
  readonly access?: Authenticator
  /** Without it players are not rate limited. */
  readonly rateLimiter?: PlayerRateLimiter
  /** Requests for other hosts are refused. Without it the transport has checked the host, or any is served. */
  readonly hosts?: ServedHosts
  /** OPTIONS gets the methods of the path; otherwise it is refused like any other method. */
  readonly answersOptions?: boolean
  readonly maxTargetLength?: number
  /** Sent with every answer, unless the route sets them itself. */
  readonly headers?: Readonly<Record<string, string>>
  readonly toJson?: (value: unknown) => string
  /** The detail of a 404: where the paths of the server are listed. */
  readonly notFoundDetail?: string
  /** The `type` of problem documents, if it is not to name the code. */
  readonly problemType?: string
}

export interface RequestEvents {
  /** `route` is a template such as `/game/sessions/{id}`, or `unmatched`; `method` is a common one, or `other`. */
  requestFinished(route: string, method: string, status: number, seconds: number): void
}

export interface RequestTracer {
  /**
   * Starts the span of a request, if it is chosen for tracing. `parent` is the caller's trace context; `isTracedByMain`: a
   * main server has proved itself and traces the request.
   */
  start(route: Route, parent: TraceContext | undefined, isTracedByMain: boolean): Span | undefined
}

/** Collected while a request is answered. */
interface Exchange {
  readonly requestId: string
  readonly log: Logger
  template: string
  quiet: boolean
  /** When the request had arrived whole: the time that a client takes to send it does not count. */
  startedAtMs: number
  clientGone: boolean
  /** How long the request waited for its turn, or because its client insisted. */
  heldMs: number
  isPaced: boolean
  /** Because of overload. */
  isRejected: boolean
  /** Counted by the store's limit until it is answered. */
  usesStore: boolean
  span: Span | undefined
  /** The name of the operator who sent the request. */
  operator: string | undefined
}

const UNMATCHED = 'unmatched'
/** Games that run in browsers use these. */
const GAME_PATHS = '/game/'
const COMMON_METHODS = new Set(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'])
/** Logged and counted, never sent: the client went away, so the server has not failed. */
const CLIENT_GONE_STATUS = 499
/** By the seconds to wait. Made once: a new error for each request would double the cost of a refusal. */
const OVERLOADED = Array.from(
  { length: LONGEST_RETRY_SECONDS + 1 },
  (_, seconds) =>
    new RequestRejectedError(
      'overloaded',
      'The server has as many requests as it can answer in time. Nothing was changed; try again.',
      { headers: { 'retry-after': String(seconds) } },
    ),
)
/** Room for a `user_id` of the longest kind, each of its characters nine characters long when encoded, and a cursor. */
const MAX_TARGET_LENGTH = 4096

export function createApplication(options: ApplicationOptions): Application {
  const { runtime, requestTimeoutMs, events, tracer, pacer, access, rateLimiter, hosts } = options
  const {
    notFoundDetail = 'there is nothing at this path',
    toJson = JSON.stringify,
    logsQuietly = false,
    maxTargetLength = MAX_TARGET_LENGTH,
  } = options
  const router = new Router(options.routes)
  const storeLimit = new StoreLimit(requestTimeoutMs)
  const commonHeaders = {
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
    ...options.headers,
  }

  async function handle(raw: RawRequest): Promise<RawResponse> {
    const id = requestId(raw.headers, runtime)
    const log = new RequestLogger(options.log, id)
    const exchange: Exchange = {
      requestId: id,
      log,
      template: UNMATCHED,
      quiet: logsQuietly,
      startedAtMs: runtime.monotonicNowMs(),
      clientGone: false,
      heldMs: 0,
      isPaced: false,
      isRejected: false,
      usesStore: false,
      span: undefined,
      operator: undefined,
    }
    let response: RawResponse
    try {
      response = render(await answer(raw, exchange), raw, exchange)
    } catch (error) {
      logFailure(error, exchange)
      response = render(problemResponse(error, id, options.problemType), raw, exchange)
    }
    finish(raw, exchange, response.status)
    return response
  }

  async function answer(raw: RawRequest, exchange: Exchange): Promise<HttpResponse> {
    const fault = raw.fault ?? (hosts && hostFault(raw, hosts))
    if (fault) throw fault
    const target = parseTarget(raw.target, maxTargetLength)
    const match = router.match(target.path)
    const route = match && routeFor(match, raw.method)
    if (!match) throw new RequestRejectedError('not_found', notFoundDetail)
    exchange.template = match.template
    if (!route) return answerOtherMethod(raw.method, match, options.answersOptions === true)
    if (route.quiet) exchange.quiet = true
    const isForwarded = hasForwardMark(raw.headers) && (!access || access.canForward(raw))
    const penaltyMs = route.usesStore ? admit(raw, exchange, isForwarded) : 0
    if (penaltyMs > 0) {
      await runtime.sleep(penaltyMs)
      endWait(raw, exchange)
    }
    // A forwarded start has waited for its turn at main.
    if (pacer && route.usesStore && !isForwarded) {
      if (!pacer.hasRoom(raw.isPipelined === true)) reject(raw, exchange)
      await pacer.waitForTurn()
      exchange.isPaced = true
      endWait(raw, exchange)
    }
    // Callers are identified in their turn: tokens checked together take less time.
    const caller = await callerOf(raw, route)
    if (caller.kind === 'operator') {
      exchange.operator = caller.name
      if (route.method !== 'GET') exchange.quiet = false
    }
    const query = parseQuery(target.rawQuery)
    if (route.surcharge && caller.kind === 'player')
      rateLimiter?.charge(caller.userId, route.surcharge(query))
    let body: unknown
    if (route.takes) {
      checkBodyHeaders(raw.headers)
      const bytes = await raw.readBody()
      if (caller.kind === 'player') rateLimiter?.charge(caller.userId, parsingCost(bytes.length))
      body = parseBody(bytes, raw, route.takes)
      exchange.startedAtMs = runtime.monotonicNowMs() - exchange.heldMs
    }
    if (route.usesStore) {
      exchange.usesStore = storeLimit.tryEnter(exchange.startedAtMs + exchange.heldMs)
      if (!exchange.usesStore) reject(raw, exchange)
    }
    const deadline = runtime.deadline(
      isForwarded ? timeToAnswerMs(raw.headers, requestTimeoutMs) : requestTimeoutMs - exchange.heldMs,
    )
    raw.onClientGone?.(() => giveUp(exchange, deadline))
    const trace = traceContext(raw.headers)
    if (tracer && !route.quiet) {
      const isTracedByMain = caller.kind === 'main' && headerText(raw.headers, TRACED_HEADER) !== undefined
      deadline.span = exchange.span = tracer.start(route, trace, isTracedByMain)
    }
    const { requestId: id, log } = exchange
    const context = { requestId: id, deadline, log, ...(trace && { trace }) }
    const { method, headers } = raw
    try {
      const { params } = match
      return await route.handle({ method, params, query, headers, body, context, raw, caller, isForwarded })
    } finally {
      deadline.dispose()
    }
  }

  /** Synchronous but for tokens whose key has to be fetched: most requests do not wait here. */
  function callerOf(raw: RawRequest, route: Route): Caller | Promise<Caller> {
    if (!access || route.callers === 'everyone') return ANONYMOUS
    const identified = raw.caller ?? access.identify(raw)
    if (!access.isProtected && (access.isLocal || !isForOperators(route.callers))) return identified
    const check = (caller: Caller) => {
      if (raw.isUpgrade && route.tokenMayFollow && caller.kind === 'anonymous') return caller
      checkCaller(caller, route.callers, route.method === 'GET')
      if (caller.kind === 'player') rateLimiter?.charge(caller.userId, 1)
      return caller
    }
    return identified instanceof Promise ? identified.then(check) : check(identified)
  }

  /**
   * Returns how long a client that insists has to wait, and refuses others if the store is full. The request gets its place
   * only after its body: what arrives slowly must not take the place of others.
   */
  function admit(raw: RawRequest, exchange: Exchange, isForwarded: boolean): number {
    const { connection } = raw
    const nowMs = exchange.startedAtMs
    const isFull = storeLimit.isFull(nowMs)
    if (connection) exchange.startedAtMs = pacer?.pausedSinceMs(connection) ?? nowMs
    // Main does not insist: its connections carry the requests of many players, and it asks the next region.
    const isClient = connection && !isForwarded
    const penaltyMs = isClient ? storeLimit.penaltyMs(nowMs, connection, pacer?.length) : 0
    if (isFull && penaltyMs === 0) reject(raw, exchange)
    return penaltyMs
  }

  /** Refuses a request that has waited, if the store has no room for it, or too little of its time is left. */
  function endWait(raw: RawRequest, exchange: Exchange): void {
    const nowMs = runtime.monotonicNowMs()
    exchange.heldMs = nowMs - exchange.startedAtMs
    exchange.clientGone = raw.connection?.writable === false
    // A client that has left gets no turn to come back.
    if (exchange.clientGone) throw OVERLOADED[1]
    if (exchange.heldMs > requestTimeoutMs * LATEST_BEGIN_SHARE || storeLimit.isFull(nowMs))
      reject(raw, exchange)
  }

  function reject({ connection }: RawRequest, exchange: Exchange): never {
    exchange.quiet = exchange.isRejected = true
    const seconds = storeLimit.reject(runtime.monotonicNowMs(), connection)
    if (storeLimit.isFirstRejection)
      options.log.warn(
        'more requests arrive than this server and its store can answer in time; the rest get 503',
      )
    throw OVERLOADED[seconds]
  }

  function render(answered: HttpResponse, raw: RawRequest, exchange: Exchange): RawResponse {
    const { status, body: content, stream, accept } = answered
    const headers: Record<string, string> = { ...commonHeaders }
    headers[REQUEST_ID_HEADER] = exchange.requestId
    if (raw.headers['origin'] !== undefined && exchange.template.startsWith(GAME_PATHS))
      Object.assign(headers, READABLE_BY_PAGES)
    let body: string | Uint8Array = ''
    if (content !== undefined || stream) headers['content-type'] = answered.contentType ?? 'application/json'
    if (content !== undefined)
      body = typeof content === 'string' || content instanceof Uint8Array ? content : toJson(content)
    if (answered.headers) Object.assign(headers, answered.headers)
    if (accept) return { status, headers, body, accept: guardedAccept(runtime, accept) }
    return stream ? { status, headers, body, stream } : { status, headers, body }
  }

  function finish(raw: RawRequest, exchange: Exchange, sentStatus: number): void {
    const ms = runtime.monotonicNowMs() - exchange.startedAtMs
    const status = exchange.clientGone ? CLIENT_GONE_STATUS : sentStatus
    if (exchange.usesStore) storeLimit.leave(sentStatus < 500)
    if (exchange.isPaced && raw.connection && !raw.isUpgrade) pacer?.answered(raw.connection)
    const method = COMMON_METHODS.has(raw.method) ? raw.method : 'other'
    events?.requestFinished(exchange.template, method, status, ms / 1000)
    exchange.span?.end({ 'http.response.status_code': status }, status >= 500)
    const level = exchange.quiet && (status < 500 || exchange.isRejected) ? 'debug' : 'info'
    options.log[level]('request', {
      method,
      path: exchange.template,
      status,
      ms: Math.round(ms * 100) / 100,
      request_id: exchange.requestId,
      operator: exchange.operator,
      trace_id: exchange.span?.traceId,
    })
  }

  return { handle, reportError: (error) => runtime.reportError(error) }
}

function giveUp(exchange: Exchange, deadline: Deadline): void {
  exchange.clientGone = true
  deadline.cancel('the client went away')
}

function parseBody(bytes: Uint8Array, raw: RawRequest, kind: NonNullable<Route['takes']>): unknown {
  if (kind === 'value') return readJsonValue(bytes, raw.headers)
  return readJsonObject(bytes, raw.headers, kind === 'exact object' ? parseExact : JSON.parse)
}

function answerOtherMethod(method: string, match: Match, answersOptions: boolean): HttpResponse {
  const methods = allowedMethods(match)
  const headers = { allow: (answersOptions ? [...methods, 'OPTIONS'] : methods).join(', ') }
  if (answersOptions && method === 'OPTIONS') {
    const isForGames = match.template.startsWith(GAME_PATHS)
    return { status: 204, headers: isForGames ? { ...headers, ...ALLOWED_TO_PAGES } : headers }
  }
  throw new RequestRejectedError('method_not_allowed', `this path takes ${headers.allow}`, { headers })
}

function logFailure(error: unknown, exchange: Exchange): void {
  const code = problemCode(error)
  if (code === 'internal') {
    const stack = isError(error) ? error.stack : undefined
    exchange.log.error('request failed by a fault', { error: errorMessage(error), stack })
  } else if (problemKind(code).status >= 500 && !exchange.clientGone && !exchange.isRejected) {
    const cause = isError(error) && error.cause !== undefined ? errorMessage(error.cause) : undefined
    exchange.log.warn('request failed', { code, error: errorMessage(error), cause })
  }
}

/** Adds the request id to each line when a line is written, so that a request that logs nothing pays nothing. */
class RequestLogger implements Logger {
  readonly #log: Logger
  readonly #requestId: string

  constructor(log: Logger, requestIdToAdd: string) {
    this.#log = log
    this.#requestId = requestIdToAdd
  }

  debug(message: string, fields?: LogFields): void {
    this.#log.debug(message, { ...fields, request_id: this.#requestId })
  }

  info(message: string, fields?: LogFields): void {
    this.#log.info(message, { ...fields, request_id: this.#requestId })
  }

  warn(message: string, fields?: LogFields): void {
    this.#log.warn(message, { ...fields, request_id: this.#requestId })
  }

  error(message: string, fields?: LogFields): void {
    this.#log.error(message, { ...fields, request_id: this.#requestId })
  }

  child(fields: LogFields): Logger {
    return new RequestLogger(this.#log.child(fields), this.#requestId)
  }
}
