import type { SessionEvents } from './ports.ts'
import type { Session } from './session.ts'

export type SessionListener = (type: 'started' | 'moved' | 'ended', session: Session) => void

/** Passes all events on to `events`, and calls `listener` for those that changed a session. */
export function notifyOfChanges(events: SessionEvents, listener: SessionListener): SessionEvents {
  return {
    sessionStarted(outcome, session) {
      events.sessionStarted(outcome, session)
      if (outcome === 'created') listener('started', session)
    },
    sessionExited(outcome, session) {
      events.sessionExited(outcome, session)
      if (outcome === 'ended') listener('ended', session)
    },
    sessionReplaced(session) {
      events.sessionReplaced(session)
      listener('ended', session)
    },
    sessionMoved(session) {
      events.sessionMoved(session)
      listener('moved', session)
    },
  }
}
