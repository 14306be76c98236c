import { type StoredSession, erasureEndMs, findErasures } from './deletions.ts'
import {
  describe,
  endTime,
  extractSessions,
  type Findings,
  mustBeCurrent,
  type Operation,
  type ObservedSession,
} from './history.ts'
import type { HistoryDeps } from './history-index.ts'

/** Checks that only erasure or retention deletes a session, and that a deleted session stays deleted. */
export function* checkDeletions(history: HistoryDeps): Findings {
  for (const sessions of history.stored?.values() ?? []) {
    for (const stored of sessions) {
      yield* checkDeletionCause(history, stored)
      yield* checkErased(history, stored, sessions)
    }
  }
  yield* checkFeedsClosed(history)
}

function* checkDeletionCause(history: HistoryDeps, stored: StoredSession): Findings {
  const { retentionMs = 0, tolerance } = history
  const { session, insertedMs, deletionStartedMs } = stored
  if (deletionStartedMs === Infinity) return
  // A deletion marker can delete a session that is inserted after the marker was written. This happens if the insert
  // was delayed, or if a server with a slow clock reused the idempotency key.
  if (deletionStartedMs < insertedMs && session.startedAtMs <= deletionStartedMs + tolerance.skewMs) return
  const isErased = findErasures(history.operations, session.userId).some(
    (erasure) => erasure.startedMs <= deletionStartedMs && insertedMs <= erasureEndMs(erasure),
  )
  const maxServerClockMs = deletionStartedMs + tolerance.skewMs
  const isPastRetention = retentionMs > 0 && (endTime(session) ?? Infinity) + retentionMs <= maxServerClockMs
  if (!isErased && !isPastRetention)
    yield ['a session was deleted, but not by erasure or retention', describeStored(stored)]
}

/** If a client saw a session before an erasure began, and the erasure succeeded, the session must be deleted. */
function* checkErased(
  history: HistoryDeps,
  stored: StoredSession,
  sessionsWithSameId: readonly StoredSession[],
): Findings {
  const { operations, tolerance } = history
  const { session, insertedMs } = stored
  const erasures = findErasures(operations, session.userId).filter(({ output }) => output.kind === 'done')
  if (erasures.length === 0) return
  // A response identifies a session by ID and start time. A delayed insert can create a second session with the same ID
  // and start time, which makes the response ambiguous.
  const isAmbiguous = ({ startedAtMs }: Pick<ObservedSession, 'startedAtMs'>, { endedMs }: Operation) =>
    sessionsWithSameId.some(
      (other) =>
        other !== stored &&
        other.insertedMs <= endedMs &&
        (startedAtMs ?? other.session.startedAtMs) === other.session.startedAtMs,
    )
  const operationsWithSession = operations.filter((operation) =>
    mentionedSessions(operation).some(
      (shown) =>
        shown.sessionId === session.sessionId &&
        (shown.startedAtMs ?? session.startedAtMs) === session.startedAtMs &&
        insertedMs <= operation.endedMs &&
        !isAmbiguous(shown, operation),
    ),
  )
  const firstSeenMs = Math.min(Infinity, ...operationsWithSession.map(({ endedMs }) => endedMs))
  const erasedAtMs = Math.min(
    Infinity,
    ...erasures.filter(({ startedMs }) => firstSeenMs < startedMs).map(({ endedMs }) => endedMs),
  )
  if (erasedAtMs < stored.deletedMs) yield ['an erasure did not delete a session', describeStored(stored)]
  for (const operation of operationsWithSession) {
    const mayBeStale = operation.input.kind === 'user list' && !mustBeCurrent(operation, tolerance)
    if (operation.startedMs > erasedAtMs && !mayBeStale)
      yield ['an erased session was returned', `${session.sessionId}: ${describe(operation)}`]
  }
}

/** Returns the sessions that a response mentions, including the session in an error response. */
function mentionedSessions(
  operation: Operation,
): readonly Pick<ObservedSession, 'sessionId' | 'startedAtMs'>[] {
  const { input, output } = operation
  if (output.kind !== 'rejected') return extractSessions(operation)
  const hasEnded = output.code === 'session_ended' && 'sessionId' in input
  const sessionId = hasEnded ? input.sessionId : output.sessionId
  return sessionId === undefined ? [] : [{ sessionId }]
}

function* checkFeedsClosed({ live, stored }: HistoryDeps): Findings {
  for (const { client, sessionId, openedMs, closedMs } of live.feeds) {
    const sessions = stored?.get(sessionId) ?? []
    const wasDeletedWhileOpen = sessions.some(({ deletedMs }) => openedMs < deletedMs && deletedMs < Infinity)
    const areAllDeleted = sessions.length > 0 && sessions.every(({ deletedMs }) => deletedMs < Infinity)
    if ((wasDeletedWhileOpen || areAllDeleted) && openedMs < Infinity && closedMs === Infinity)
      yield ['the feed of a deleted session is still open', `${client}: ${sessionId}`]
  }
}

function describeStored({ session, insertedMs, deletionStartedMs, deletedMs }: StoredSession): string {
  return `${JSON.stringify(session)}: inserted at ${insertedMs}, deletion started at ${deletionStartedMs}, deleted at ${deletedMs}`
}
