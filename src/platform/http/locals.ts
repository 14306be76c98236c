import type { RequestContext } from '../../base/request-context.ts'
import type { Span } from '../../base/tracer-port.ts'
import type { Caller } from './callers.ts'

declare global {
  namespace Express {
    interface Locals extends RequestLocals {}
  }
}

/** What the middleware stores in `res.locals`. */
export interface RequestLocals {
  /** The request's ID, logger and deadline. Every call to a service takes it. */
  context: RequestContext
  /** Who sent the request. Anonymous until `allow` has run. */
  caller: Caller
  /** Written to the request's log line. Handlers set them as soon as they know them. */
  userId?: string
  sessionId?: string
  /** `quiet` logs at debug level unless the request fails. `off` neither logs nor measures it. */
  logging: 'normal' | 'quiet' | 'off'
  /** The route's name in logs and metrics, if it is not the path of an Express route. */
  routeName?: string
  /** Another server forwarded the request, so its `gamemesh-*` headers are trusted. */
  isForwarded?: boolean
  /** Replaces the server's request timeout when less time is left. */
  timeoutMs?: number
  /** The request was rejected because of overload. Logging each of these would add to the load. */
  wasShed?: boolean
  span?: Span | undefined
}
