import type { IncomingHttpHeaders } from 'node:http'
import type { RequestHandler } from 'express'
import type { Logger } from '../../../base/logger-port.ts'
import type { RequestContext } from '../../../base/request-context.ts'
import { runGuarded, type Deadline, type Runtime } from '../../../base/runtime-port.ts'
import type { Span, TraceContext } from '../../../base/tracer-port.ts'
import { ANONYMOUS } from '../callers.ts'
import {
  getHeader,
  REQUEST_ID_HEADER,
  TRACED_HEADER,
  TRACEPARENT_HEADER,
  TRACESTATE_HEADER,
} from '../headers.ts'
import type { RequestLocals } from '../locals.ts'

export interface RequestContextDeps {
  readonly runtime: Runtime
  readonly log: Logger
  readonly requestTimeoutMs: number
  readonly tracer?: RequestTracer | undefined
}

export interface RequestTracer {
  /**
   * Starts a span, or returns undefined if the request is not sampled. A request is always sampled if the main server
   * is tracing it.
   */
  start(
    route: { readonly method: string; readonly path: string },
    parent: TraceContext | undefined,
    isTracedByMain: boolean,
  ): Span | undefined
}

/** The request fields used for logging and tracing. Both Express requests and moves on a socket have these fields. */
export interface RequestHead {
  readonly method: string
  readonly headers: IncomingHttpHeaders
  readonly socket: { readonly remoteAddress?: string | undefined }
  /** The client's address, if a trusted proxy has reported one. */
  readonly ip?: string | undefined
  readonly route?: { readonly path: unknown }
}

/** Initializes `res.locals`. If the client disconnects, the deadline is canceled, which stops pending work. */
export function requestContext(deps: RequestContextDeps): RequestHandler {
  return (req, res, next) => {
    const { socket } = req
    // Check the socket to detect a disconnect. The response's `close` event also reports it, but later.
    const release = openContext(deps, req, res.locals, () => socket.readableEnded)
    res.setHeader(REQUEST_ID_HEADER, res.locals.context.requestId)
    res.on('close', () => runGuarded(deps.runtime, () => release(!res.writableFinished)))
    next()
  }
}

/**
 * Initializes `locals` and returns a function to call when the request finishes.
 *
 * The deadline and the trace span start lazily, when a handler first reads `context.deadline`. The body has arrived by
 * then, so a slow upload does not count toward the timeout. The route and the caller are also known by then.
 */
export function openContext(
  { runtime, log, requestTimeoutMs, tracer }: RequestContextDeps,
  req: RequestHead,
  locals: Partial<RequestLocals>,
  isDisconnected: () => boolean,
): (isAborted: boolean) => void {
  const requestId = parseRequestId(req.headers) ?? runtime.newId()
  const trace = parseTraceContext(req.headers)
  let deadline: Deadline | undefined
  let wasAborted = false

  function startDeadline(): Deadline {
    if (tracer && locals.logging === 'normal') {
      const isTracedByMain = locals.caller?.kind === 'main' && req.headers[TRACED_HEADER] !== undefined
      const route = { method: req.method, path: routeName(req, locals) }
      locals.span = tracer.start(route, trace, isTracedByMain)
    }
    const { timeoutMs = requestTimeoutMs, priority, span, budget } = locals
    const newDeadline = runtime.deadline(timeoutMs, { priority, span, budget })
    if (wasAborted || isDisconnected()) newDeadline.cancel(DISCONNECTED)
    if (req.method !== 'GET' && req.method !== 'HEAD') locals.writeDeadline = newDeadline
    return newDeadline
  }

  locals.caller = ANONYMOUS
  locals.logging = 'normal'
  locals.context = new LazyContext(requestId, log, trace, () => (deadline ??= startDeadline()))
  return (isAborted) => {
    wasAborted = isAborted
    if (isAborted) deadline?.cancel(DISCONNECTED)
    else deadline?.dispose()
  }
}

/**
 * A request context that creates its deadline on first access.
 *
 * All instances share one getter function, because V8 allocates getters in the old generation of the heap. A separate
 * getter for each request would keep the finished request in memory until the next full garbage collection.
 */
class LazyContext implements RequestContext {
  static readonly #DEADLINE = {
    enumerable: true,
    get(this: LazyContext) {
      return this.#getDeadline()
    },
  }

  declare readonly deadline: Deadline
  readonly requestId: string
  readonly log: Logger
  declare readonly trace?: TraceContext
  readonly #getDeadline: () => Deadline

  constructor(requestId: string, log: Logger, trace: TraceContext | undefined, getDeadline: () => Deadline) {
    this.requestId = requestId
    this.log = log.child({ request_id: requestId })
    if (trace) this.trace = trace
    this.#getDeadline = getDeadline
    // Define `deadline` as an own property, because `{ ...context }` does not copy getters from the prototype.
    Object.defineProperty(this, 'deadline', LazyContext.#DEADLINE)
  }
}

const DISCONNECTED = 'the client disconnected'

/**
 * Returns the route template, such as `/game/sessions/{session_id}`. Using actual paths as metric labels would cause
 * unbounded cardinality.
 */
export function routeName(req: RequestHead, locals: Partial<RequestLocals>): string {
  if (locals.routeName !== undefined) return locals.routeName
  if (!req.route) return 'unmatched'
  return String(req.route.path)
    .replace(/:(\w+)/g, '{$1}')
    .replace(/\*(\w+)/, '{$1*}')
}

// A malformed request ID or trace header is ignored. It must not fail a request that is otherwise valid.

const REQUEST_ID = /^[A-Za-z0-9._-]{1,128}$/
/** Version ff, an all-zero trace ID and an all-zero parent ID are invalid (W3C Trace Context, 3.2.2). */
const TRACEPARENT = /^(?!ff)[0-9a-f]{2}-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}$/
const TRACESTATE = /^[\x20-\x7e]{1,512}$/

function parseRequestId(headers: IncomingHttpHeaders): string | undefined {
  const id = getHeader(headers, REQUEST_ID_HEADER)
  return id !== undefined && REQUEST_ID.test(id) ? id : undefined
}

function parseTraceContext(headers: IncomingHttpHeaders): TraceContext | undefined {
  const traceparent = getHeader(headers, TRACEPARENT_HEADER)
  if (traceparent === undefined || !TRACEPARENT.test(traceparent)) return undefined
  const tracestate = getHeader(headers, TRACESTATE_HEADER)
  return tracestate !== undefined && TRACESTATE.test(tracestate)
    ? { traceparent, tracestate }
    : { traceparent }
}
