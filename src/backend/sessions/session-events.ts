import type { SessionEvents } from './ports.ts'
import type { Session } from './session.ts'

export type SessionListener = (type: 'started' | 'relocated' | 'ended', session: Session) => void

/** Forwards every event to `events`, and also calls `listener` when a session starts, relocates or ends. */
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
    sessionRelocated(session) {
      events.sessionRelocated(session)
      listener('relocated', session)
    },
  }
}
