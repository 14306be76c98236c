import { errorMessage, isError, OperatingError } from '../base/errors.ts'
import type { Logger } from '../base/logger-port.ts'
import { runGuarded, within } from '../base/runtime-port.ts'
import { isClientError } from '../platform/http/problems.ts'
import type { SessionListener } from './sessions/session-events.ts'
import type { StartGuard } from './sessions/session-service.ts'
import type { Session } from './sessions/session.ts'

/**
 * Runs before every start, on the server that executes it. To reject the start, throw an error with a 4xx `status`. The client
 * gets its message, and no other region is tried.
 */
export type BeforeStart = (start: StartAttempt) => unknown

export interface StartAttempt {
  readonly userId: string
  /** The region of this server. */
  readonly region: string
  /** Aborts when the request times out or the client disconnects. Pass it to `fetch` or to a database call. */
  readonly signal: AbortSignal
}

/**
 * Runs after a change, in the process that made it. Delivery is best effort: an event is delivered at most once, and a crash can
 * lose it. Nothing waits for the result, and errors are logged.
 */
export type OnSessionEvent = (event: SessionEvent) => unknown

export interface SessionEvent {
  /** A session has `ended` when it exits, expires or is replaced by a new one. */
  readonly type: 'started' | 'moved' | 'ended'
  readonly session: Session
}

/** A hook threw an error that was not meant for the client. */
class HookFailedError extends OperatingError {
  readonly code = 'hook_failed'
}

/** Limits the hook to the request's deadline. If it fails or times out, the start does not happen on this server. */
export function guardStarts(beforeStart: BeforeStart, region: string): StartGuard {
  return async (userId, { deadline, log }) => {
    const run = async () => {
      try {
        await beforeStart({ userId, region, signal: deadline.signal })
      } catch (error) {
        if (isClientError(error)) throw error
        if (!deadline.expired) logFailure(log, 'beforeStart', error)
        throw new HookFailedError('the beforeStart hook failed')
      }
    }
    await within(deadline, 'the beforeStart hook', run())
  }
}

/** Returns a function that calls the hook and never throws. */
export function emitSessionEvents(onSessionEvent: OnSessionEvent | undefined, log: Logger): SessionListener {
  if (!onSessionEvent) return () => {}
  const errors = { reportError: (error: unknown) => logFailure(log, 'onSessionEvent', error) }
  // The hook gets a copy, because the server still uses the session.
  return (type, session) =>
    runGuarded(errors, async () => onSessionEvent({ type, session: structuredClone(session) }))
}

function logFailure(log: Logger, hook: string, error: unknown): void {
  log.error('a hook failed', {
    hook,
    error: errorMessage(error),
    stack: isError(error) ? error.stack : undefined,
  })
}
