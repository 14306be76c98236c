import type { ByteBudget } from '../../base/byte-budget.ts'
import type { RequestContext } from '../../base/request-context.ts'
import type { Deadline, Priority } from '../../base/runtime-port.ts'
import type { Span } from '../../base/tracer-port.ts'
import type { Caller } from './callers.ts'

declare global {
  namespace Express {
    interface Locals extends RequestLocals {}
  }
}

/** The values that middleware stores in `res.locals`. */
export interface RequestLocals {
  /** The request's ID, logger and deadline. Pass this context to every service call. */
  context: RequestContext
  /**
   * `context.deadline`, once it has started. A GET or HEAD request has none, because it writes only what was due
   * anyway, such as a ticket's timeout.
   */
  writeDeadline?: Deadline
  /** The sender of the request. It is anonymous until the `allow` middleware has run. */
  caller: Caller
  /** True if the route authenticates its caller. */
  isProtectedRoute?: boolean
  /** The IDs for the request's log line. Handlers set each ID as soon as it is known. */
  userId?: string
  sessionId?: string
  matchId?: string
  /** With `quiet`, the request is logged at debug level unless it fails. */
  logging: 'normal' | 'quiet'
  /** The route's name in logs and metrics. Defaults to the path of the Express route. */
  routeName?: string
  /** True if another server forwarded the request. The `gamemesh-*` headers are trusted only on forwarded requests. */
  isForwarded?: boolean
  /** Overrides the default request timeout, for example to subtract the time that the request spent in a queue. */
  timeoutMs?: number
  /** The priority of the request's store calls. Like `timeoutMs`, set it before the first use of `context.deadline`. */
  priority?: Priority
  /** Pays for a player's request by size. Like `timeoutMs`, set it before the first use of `context.deadline`. */
  budget?: ByteBudget | undefined
  /** The name of the limit that rejected the request. */
  limit?: string | undefined
  /** True if the request was rejected for load. It is then logged at debug level, to avoid adding to that load. */
  wasShed?: boolean
  span?: Span | undefined
}
