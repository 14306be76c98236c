import type { Relocation, Session } from '#src/backend/sessions/session.ts'
import type { Operation, Output, ObservedSession } from './history.ts'

/** A session as the database recorded it. All times are virtual and have no clock skew. */
export interface StoredSession {
  /** The session's most recent state, even if it was deleted afterward. */
  readonly session: Session
  /** Newest first. */
  readonly relocations: readonly Relocation[]
  readonly insertedMs: number
  readonly changedMs: number
  /**
   * When the deletion of the session began, or Infinity if it never did. Reads after this time may miss the session.
   */
  readonly deletionStartedMs: number
  /** The time at which the session's `user_sessions` row was deleted, or Infinity if the row exists. */
  readonly deletedMs: number
}

/**
 * Sessions grouped by ID, oldest first. Several sessions share an ID if a client reuses an idempotency key after a
 * deletion.
 */
export type StoredSessions = ReadonlyMap<string, readonly StoredSession[]>

/** If a response has one of these error codes, the server has stopped processing the request. */
const TERMINAL_ERROR_CODES: readonly string[] = ['store_unavailable', 'outcome_unknown', 'deadline_exceeded']

/** Returns the latest time at which an erasure could still have found a session to delete. */
export function erasureEndMs({ output, endedMs, isRepeated }: Operation): number {
  const hasFinished = output.kind !== 'unknown' || TERMINAL_ERROR_CODES.includes(output.why)
  return hasFinished && !isRepeated ? endedMs : Infinity
}

export function findErasures(operations: readonly Operation[], userId: string): Operation[] {
  return operations.filter(({ input }) => input.kind === 'erase' && input.userId === userId)
}

const HIDDEN_OUTPUT: Output = { kind: 'unknown', why: 'the session was deleted' }

/**
 * Filters deletions out of the history, because most rules assume that sessions are never deleted.
 *
 * A session is "intact" until its deletion begins. After a deletion, a new session can reuse the same ID, but the rules
 * expect one session per ID. The filter therefore selects the newest session if that session is intact. Otherwise, it
 * selects the oldest session.
 */
export class DeletionFilter {
  readonly sessions = new Map<string, StoredSession>()
  readonly #stored: StoredSessions

  constructor(stored: StoredSessions) {
    this.#stored = stored
    for (const [sessionId, sessions] of stored) {
      if (sessions.every(({ deletionStartedMs }) => deletionStartedMs === Infinity)) continue
      const newest = sessions.at(-1)
      const selected = newest?.deletionStartedMs === Infinity ? newest : sessions[0]
      if (selected) this.sessions.set(sessionId, selected)
    }
  }

  deletionStartedMs(sessionId: string): number {
    return this.sessions.get(sessionId)?.deletionStartedMs ?? Infinity
  }

  /** Returns true if the first session's row was deleted before the second session's row was inserted. */
  wasDeletedBefore(firstId: string, secondId: string): boolean {
    const second = this.sessions.get(secondId) ?? this.#stored.get(secondId)?.[0]
    return (this.sessions.get(firstId)?.deletedMs ?? Infinity) < (second?.insertedMs ?? -Infinity)
  }

  /** Returns true if the selected session with this ID was intact during the whole interval. */
  isIntact(sessionId: string, fromMs: number, untilMs: number): boolean {
    const stored = this.sessions.get(sessionId)
    if (!stored) return true
    return stored.deletionStartedMs === Infinity
      ? stored.insertedMs <= fromMs
      : untilMs < stored.deletionStartedMs
  }

  /**
   * Hides any response data that a deletion may have affected. The request stays in the history, because it may have
   * caused other changes.
   */
  apply(operation: Operation): Operation {
    const { input, output, startedMs, endedMs } = operation
    if (output.kind === 'sessions') {
      const sessions = output.sessions.filter(
        (shown) => this.#isSelected(shown) && endedMs < this.deletionStartedMs(shown.sessionId),
      )
      return { ...operation, output: { ...output, sessions } }
    }
    if (output.kind === 'unknown' || output.kind === 'done') return operation
    const shown = output.kind === 'session' ? output.session : undefined
    const ids = [
      output.kind === 'session' ? output.session.sessionId : output.sessionId,
      'sessionId' in input ? input.sessionId : undefined,
      input.kind === 'start' ? input.idempotentSessionId : undefined,
    ]
    const isCheckable = (id: string) => {
      // When a start request reuses an ID, the new session does not exist yet at the beginning of the request. The
      // response can still be checked, because its start time identifies the new session.
      const isIdentified =
        shown?.sessionId === id && shown.startedAtMs !== undefined && this.#isSelected(shown)
      return this.isIntact(id, isIdentified ? Infinity : startedMs, endedMs)
    }
    return ids.every((id) => id === undefined || isCheckable(id))
      ? operation
      : { ...operation, output: HIDDEN_OUTPUT }
  }

  #isSelected({ sessionId, startedAtMs }: ObservedSession): boolean {
    const stored = this.sessions.get(sessionId)
    return !stored || stored.session.startedAtMs === startedAtMs
  }
}
