import { errorMessage, isError, OperatingError } from '../base/errors.ts'
import type { Logger } from '../base/logger-port.ts'
import { runGuarded, within } from '../base/runtime-port.ts'
import { isClientError } from '../platform/http/problems.ts'
import type { SessionListener } from './sessions/session-events.ts'
import type { StartGuard } from './sessions/session-service.ts'
import type { Session } from './sessions/session.ts'

export interface Hooks {
  readonly beforeStart?: BeforeStart
  readonly onSessionEvent?: OnSessionEvent
}

/**
 * Runs before every session start, on the server that will host the session. To reject the request, throw an error with
 * a 4xx `status` and `expose: true`, as `http-errors` does. The client receives the error's message, and no other
 * region is tried.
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
 * Runs after a session starts, moves or ends. The hook runs in the process that made the change. Delivery is at most
 * once, so a crash can lose an event. The server does not await the hook, and logs any error that the hook throws.
 */
export type OnSessionEvent = (event: SessionEvent) => unknown

export interface SessionEvent {
  /** `ended` means that the session exited, expired or was replaced by a new session. */
  readonly type: 'started' | 'moved' | 'ended'
  readonly session: Session
}

/** A hook threw an unexpected error, which must not be shown to the client. */
class HookFailedError extends OperatingError {
  readonly code = 'hook_failed'
}

/**
 * Runs the hook within the request's deadline. If the hook fails or times out, this server does not start the
 * session.
 */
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
  // Pass a copy, so that the hook cannot mutate a session that the server is still using.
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
