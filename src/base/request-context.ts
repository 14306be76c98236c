import type { Deadline } from './runtime-port.ts'
import type { Logger } from './logger-port.ts'
import type { TraceContext } from './tracer-port.ts'

/** Per-request state. It is passed to every layer, and to the next server if the request is forwarded. */
export interface RequestContext {
  readonly requestId: string
  readonly deadline: Deadline
  /** A logger that adds the request ID to every line. */
  readonly log: Logger
  /** The client's trace context. It is forwarded unchanged unless this server traces the request. */
  readonly trace?: TraceContext
}
