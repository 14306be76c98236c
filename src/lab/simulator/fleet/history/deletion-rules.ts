import { type StoredSession, erasureEndMs, erasuresOf } from './deletions.ts'
import { parseWriter } from './feeds.ts'
import {
  describe,
  endTime,
  extractSessions,
  type Findings,
  mustBeCurrent,
  type Operation,
  type ShownSession,
} from './history.ts'
import type { HistoryDeps } from './history-index.ts'
import { forgottenJumpMs } from './session-rules.ts'

/** Only an erasure or the retention period deletes a session, and a deleted session stays deleted. */
export function* checkDeletions(history: HistoryDeps): Findings {
  for (const sessions of history.stored?.values() ?? []) {
    for (const stored of sessions) {
      if (stored.wasImported) yield ['a deleted session was imported again', describeStored(stored)]
      yield* checkCause(history, stored)
      yield* checkErased(history, stored, sessions)
    }
  }
  yield* checkFeedsClosed(history)
  yield* checkScoresErased(history)
}

function* checkCause(history: HistoryDeps, stored: StoredSession): Findings {
  const { retentionMs = 0, tolerance } = history
  const { session, insertedMs, markedMs } = stored
  if (markedMs === Infinity) return
  // An earlier deletion covers a start that was applied late, or that reused the key with an earlier clock.
  if (markedMs < insertedMs && session.startedAtMs <= markedMs + tolerance.skewMs + tolerance.jumpMs) return
  const isErased = erasuresOf(history.operations, session.userId).some(
    (erasure) => erasure.startedMs <= markedMs && insertedMs <= erasureEndMs(erasure),
  )
  const clockMs = markedMs + tolerance.skewMs + forgottenJumpMs(history, markedMs)
  const isPastRetention = retentionMs > 0 && (endTime(session) ?? Infinity) + retentionMs <= clockMs
  if (!isErased && !isPastRetention) yield ['a session was deleted without a reason', describeStored(stored)]
}

/** An acknowledged erasure deletes every session that a client had seen before the erasure began. */
function* checkErased(
  history: HistoryDeps,
  stored: StoredSession,
  sameId: readonly StoredSession[],
): Findings {
  const { operations, tolerance } = history
  const { session, insertedMs } = stored
  const erasures = erasuresOf(operations, session.userId).filter(({ output }) => output.kind === 'done')
  if (erasures.length === 0) return
  // A response identifies a session by its ID and start time. A start that is applied late repeats both.
  const mayBeAnother = ({ startedAtMs }: Pick<ShownSession, 'startedAtMs'>, { endedMs }: Operation) =>
    sameId.some(
      (other) =>
        other !== stored &&
        !other.wasImported &&
        other.insertedMs <= endedMs &&
        (startedAtMs ?? other.session.startedAtMs) === other.session.startedAtMs,
    )
  const showing = operations.filter((operation) =>
    shownSessions(operation).some(
      (shown) =>
        shown.sessionId === session.sessionId &&
        (shown.startedAtMs ?? session.startedAtMs) === session.startedAtMs &&
        insertedMs <= operation.endedMs &&
        !mayBeAnother(shown, operation),
    ),
  )
  const seenMs = Math.min(Infinity, ...showing.map(({ endedMs }) => endedMs))
  const erasedMs = Math.min(
    Infinity,
    ...erasures.filter(({ startedMs }) => seenMs < startedMs).map(({ endedMs }) => endedMs),
  )
  if (erasedMs < stored.deletedMs) yield ['an erasure left a session', describeStored(stored)]
  for (const operation of showing) {
    const mayLag = operation.input.kind === 'list of user' && !mustBeCurrent(operation, tolerance)
    if (operation.startedMs > erasedMs && !mayLag)
      yield ['an erased session was returned', `${session.sessionId}: ${describe(operation)}`]
  }
}

/** Includes the session that a rejection refers to. */
function shownSessions(operation: Operation): readonly Pick<ShownSession, 'sessionId' | 'startedAtMs'>[] {
  const { input, output } = operation
  if (output.kind !== 'refused') return extractSessions(operation)
  const hasEnded = output.code === 'session_ended' && 'sessionId' in input
  const sessionId = hasEnded ? input.sessionId : output.sessionId
  return sessionId === undefined ? [] : [{ sessionId }]
}

function* checkFeedsClosed({ live, stored }: HistoryDeps): Findings {
  for (const { client, sessionId, openedMs, closedMs } of live.feeds) {
    const sessions = stored?.get(sessionId) ?? []
    const isDeleted = sessions.some(({ deletedMs }) => openedMs < deletedMs && deletedMs < Infinity)
    const isGone = sessions.length > 0 && sessions.every(({ deletedMs }) => deletedMs < Infinity)
    if ((isDeleted || isGone) && openedMs < Infinity && closedMs === Infinity)
      yield ['the feed of a deleted session is still open', `${client}: ${sessionId}`]
  }
}

/** A score that remains after an acknowledged erasure must come from a session that started after it began. */
function* checkScoresErased({ operations, players, stored }: HistoryDeps): Findings {
  for (const [userId, states] of players) {
    const [write] = states.at(-1)?.writes ?? []
    if (!write) continue
    const { sessionId, startedAtMs } = parseWriter(write.sessionId)
    const writer = stored
      ?.get(sessionId)
      ?.findLast(({ session }) => (startedAtMs ?? session.startedAtMs) === session.startedAtMs)
    if (!writer) continue
    const erasure = erasuresOf(operations, userId).find(
      ({ output, startedMs, endedMs }) =>
        output.kind === 'done' && writer.insertedMs < startedMs && writer.deletedMs < endedMs,
    )
    if (erasure) yield ['an erased user has a score', `${JSON.stringify(write)}: ${describe(erasure)}`]
  }
}

function describeStored({ session, insertedMs, markedMs, deletedMs }: StoredSession): string {
  return `${JSON.stringify(session)}: inserted at ${insertedMs}, marked at ${markedMs}, deleted at ${deletedMs}`
}
