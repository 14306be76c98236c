import type { Move, Session } from '../../../../backend/sessions/session.ts'
import type { Operation, Output, ShownSession } from './history.ts'

/** A session as the database recorded it, in virtual time without clock skew. */
export interface StoredSession {
  /** The last state. */
  readonly session: Session
  /** Newest first. */
  readonly moves: readonly Move[]
  readonly wasImported: boolean
  readonly insertedMs: number
  readonly changedMs: number
  /** When the first statement of a deletion took effect, or Infinity. The session may vanish from then on. */
  readonly markedMs: number
  /** When its row in `user_sessions` was deleted, or Infinity. */
  readonly deletedMs: number
}

/** The sessions that had each ID, oldest first. An ID has several if its key was reused after a deletion. */
export type StoredSessions = ReadonlyMap<string, readonly StoredSession[]>

/** Failures that a server reports after it has stopped working on the request. */
const REPORTED_FAILURES: readonly string[] = ['store_unavailable', 'outcome_unknown', 'deadline_exceeded']

/** The latest time at which an erasure may have selected a session for deletion. */
export function erasureEndMs({ output, endedMs, isRepeated }: Operation): number {
  const hasResponse = output.kind !== 'unknown' || REPORTED_FAILURES.includes(output.why)
  return hasResponse && !isRepeated ? endedMs : Infinity
}

export function erasuresOf(operations: readonly Operation[], userId: string): Operation[] {
  return operations.filter(({ input }) => input.kind === 'erase' && input.userId === userId)
}

const HIDDEN: Output = { kind: 'unknown', why: 'the session was deleted' }

/**
 * Limits the rules for ordinary sessions to what they can judge. For each ID that a deletion has touched, they
 * check one session: the newest if it is intact, or else the oldest until its deletion began.
 */
export class DeletionFilter {
  readonly sessions = new Map<string, StoredSession>()

  constructor(stored: StoredSessions) {
    for (const [sessionId, sessions] of stored) {
      if (sessions.every(({ markedMs }) => markedMs === Infinity)) continue
      const newest = sessions.at(-1)
      const checked = newest?.markedMs === Infinity ? newest : sessions[0]
      if (checked) this.sessions.set(sessionId, checked)
    }
  }

  markedMs(sessionId: string): number {
    return this.sessions.get(sessionId)?.markedMs ?? Infinity
  }

  /** Returns whether the ID referred to the checked session, and that session was intact, for the whole interval. */
  isIntact(sessionId: string, fromMs: number, untilMs: number): boolean {
    const stored = this.sessions.get(sessionId)
    if (!stored) return true
    return stored.markedMs === Infinity ? stored.insertedMs <= fromMs : untilMs < stored.markedMs
  }

  /** Hides the responses that a deletion may have affected. The requests still count as causes. */
  apply(operation: Operation): Operation {
    const { input, output, startedMs, endedMs } = operation
    if (output.kind === 'sessions') {
      const sessions = output.sessions.filter(
        (shown) => this.#isChecked(shown) && endedMs < this.markedMs(shown.sessionId),
      )
      return { ...operation, output: { ...output, sessions } }
    }
    if (output.kind === 'unknown' || output.kind === 'done') return operation
    const shown = output.kind === 'session' ? output.session : undefined
    const ids = [
      output.kind === 'session' ? output.session.sessionId : output.sessionId,
      'sessionId' in input ? input.sessionId : undefined,
      input.kind === 'start' ? input.sessionIdOfKey : undefined,
    ]
    const isJudged = (id: string) => {
      // The start that reuses an ID begins before the insert, but its response identifies the new session.
      const isIdentified =
        shown?.sessionId === id && shown.startedAtMs !== undefined && this.#isChecked(shown)
      return this.isIntact(id, isIdentified ? Infinity : startedMs, endedMs)
    }
    return ids.every((id) => id === undefined || isJudged(id)) ? operation : { ...operation, output: HIDDEN }
  }

  #isChecked({ sessionId, startedAtMs }: ShownSession): boolean {
    const stored = this.sessions.get(sessionId)
    return !stored || stored.session.startedAtMs === startedAtMs
  }
}
