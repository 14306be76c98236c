import type { Session } from '#src/backend/sessions/session.ts'
import { describe, endTime, type Findings, mustBeCurrent } from './history.ts'
import type { HistoryIndex } from './history-index.ts'

/**
 * Checks that each acknowledged session exists, is unchanged and was created only once. The session ID must match the
 * idempotency key.
 */
export function* checkCreation(history: HistoryIndex): Findings {
  for (const sessionId of history.sessionIds) {
    yield* checkKept(history, sessionId)
    yield* checkCreatedOnce(history, sessionId)
  }
  for (const userId of history.users) {
    yield* checkKeys(history, userId)
    yield* checkCreator(history, userId)
    yield* checkRejectedStarts(history, userId)
  }
}

function* checkKept(history: HistoryIndex, sessionId: string): Findings {
  const final = history.final.get(sessionId)
  for (const { operation, session } of history.observations(sessionId)) {
    if (!final) {
      yield ['an acknowledged session was lost', describe(operation)]
      return
    }
    const { userId, region = final.region, startedAtMs = final.startedAtMs } = session
    const wasInRegion = history.regionHistory(sessionId).some((stay) => stay.region === region)
    const isSame = userId === final.userId && wasInRegion && startedAtMs === final.startedAtMs
    if (!isSame)
      yield [
        "a session's user, region or start time is inconsistent",
        `${describe(operation)}; now ${JSON.stringify(final)}`,
      ]
  }
}

function* checkCreatedOnce(history: HistoryIndex, sessionId: string): Findings {
  const observations = history.observations(sessionId)
  const created = observations.filter(({ operation }) => isCreation(operation.output))
  const [first, second] = created
  if (!first) return
  if (second)
    yield [
      'two starts returned 201 for the same session',
      `${describe(first.operation)}; ${describe(second.operation)}`,
    ]
  const before = observations.find(({ operation }) => operation.endedMs < first.operation.startedMs)
  if (before)
    yield [
      'a start returned 201 for a session that already existed',
      `${describe(before.operation)}; ${describe(first.operation)}`,
    ]
  const { input } = first.operation
  if (
    input.kind === 'start' &&
    input.idempotentSessionId !== undefined &&
    input.idempotentSessionId !== sessionId
  )
    yield ["a new session's ID does not match its idempotency key", describe(first.operation)]
}

function isCreation(output: { readonly kind: string; readonly status?: number }): boolean {
  return output.kind === 'session' && output.status === 201
}

/**
 * Once a session has been created with an idempotency key, every start request with that key must return the same
 * session.
 */
function* checkKeys(history: HistoryIndex, userId: string): Findings {
  for (const later of history.findStarts(userId)) {
    const { input, output } = later
    if (input.kind !== 'start' || input.idempotentSessionId === undefined) continue
    const keyedId = input.idempotentSessionId
    const createdMs = history.knownStartedMs(keyedId)
    if (createdMs >= later.startedMs) continue
    if (output.kind === 'session' && output.session.sessionId !== keyedId)
      yield ['a retry with the same idempotency key returned a different session', describe(later)]
    if (output.kind === 'rejected')
      yield ['a retry with the same idempotency key was rejected', describe(later)]
  }
}

/** If a response has one of these error codes, the request had no effect. */
const NO_EFFECT_CODES: readonly string[] = [
  'store_unavailable',
  'deadline_exceeded',
  'overloaded',
  'region_draining',
]
/** A main server may have forwarded the request, so only these error codes guarantee that its request had no effect. */
const NO_EFFECT_CODES_OF_MAIN: readonly string[] = ['store_unavailable', 'no_region', 'overloaded']

/** A session must not exist if all start requests with its idempotency key were rejected without any effect. */
function* checkRejectedStarts(history: HistoryIndex, userId: string): Findings {
  const starts = history.findStarts(userId)
  for (const start of starts) {
    const { input } = start
    if (input.kind !== 'start' || input.idempotentSessionId === undefined || !hasCreatedNothing(start))
      continue
    const keyedId = input.idempotentSessionId
    const ofKey = starts.filter(
      (other) => other.input.kind === 'start' && other.input.idempotentSessionId === keyedId,
    )
    if (history.final.has(keyedId) && ofKey.every(hasCreatedNothing))
      yield ['a start reported that it had no effect, but it created a session', describe(start)]
  }
}

function hasCreatedNothing({ output, isMain, isRepeated }: HistoryIndex['operations'][number]): boolean {
  // The client sees only one of the two responses to a duplicated request.
  if (isRepeated) return false
  if (output.kind === 'unknown')
    return (isMain ? NO_EFFECT_CODES_OF_MAIN : NO_EFFECT_CODES).includes(output.why)
  // A main server may have tried two regions, and the first one may have created the session.
  return output.kind === 'session' && output.status === 200 && !isMain
}

/**
 * Checks start requests that have no idempotency key. A regional server may respond with 200 (existing session) only if
 * another request could have created the session.
 */
function* checkCreator(history: HistoryIndex, userId: string): Findings {
  const starts = history.findStarts(userId)
  for (const start of starts) {
    const { input, output } = start
    if (input.kind !== 'start' || input.key !== undefined || start.isMain || start.isRepeated) continue
    if (output.kind !== 'session' || output.status !== 200) continue
    const { sessionId } = output.session
    const creator = starts.find(
      (other) =>
        other !== start &&
        other.startedMs < start.endedMs &&
        // If a new session is erased while its start request is in flight, the request can return a different
        // session.
        (mayHaveCreated(other, sessionId) || other.endedMs >= history.deletions.deletionStartedMs(sessionId)),
    )
    if (history.sessionSettings.policy !== 'resume')
      yield ['a start without an idempotency key returned 200', describe(start)]
    else if (!creator) yield ['no start request was reported as creating the session', describe(start)]
  }
}

function mayHaveCreated(
  { input, output, isMain, isRepeated }: HistoryIndex['operations'][number],
  sessionId: string,
): boolean {
  if (input.kind !== 'start') return false
  if (input.idempotentSessionId !== undefined) return input.idempotentSessionId === sessionId
  if (output.kind !== 'session' || isRepeated) return true
  // A forwarded start request can create a session and still return 200. This happens if the region's response to the
  // main server was lost.
  return output.session.sessionId === sessionId && (output.status === 201 || isMain)
}

/** A session can end only once. It must end after it starts, and for a valid reason. */
export function* checkEnds(history: HistoryIndex): Findings {
  for (const sessionId of history.sessionIds) {
    yield* checkEndUnchanged(history, sessionId)
    yield* checkEndIsFinal(history, sessionId)
    yield* checkEndHasCause(history, sessionId)
  }
}

function* checkEndUnchanged(history: HistoryIndex, sessionId: string): Findings {
  const final = history.final.get(sessionId)
  for (const { operation, session } of history.observations(sessionId)) {
    if (!final || session.status === 'active') continue
    const { exitedAtMs = endTime(final) } = session
    if (final.status === 'active') yield ['an ended session is active again', describe(operation)]
    else if (final.status !== session.status)
      yield ['an ended session changed its status', describe(operation)]
    else if (final.exitedAtMs !== exitedAtMs)
      yield ['exited_at changed', `${describe(operation)}; now ${final.exitedAtMs}`]
  }
  if (final?.status !== 'active' && final && final.exitedAtMs < final.startedAtMs)
    yield ['exited_at is earlier than started_at', JSON.stringify(final)]
}

function* checkEndIsFinal(history: HistoryIndex, sessionId: string): Findings {
  const endedMs = history.knownEndedMs(sessionId)
  for (const { operation, session } of history.observations(sessionId)) {
    const isLate = session.status === 'active' && operation.startedMs > endedMs
    if (isLate && mustBeCurrent(operation, history.tolerance))
      yield ['an ended session was reported as active', describe(operation)]
  }
}

function* checkEndHasCause(history: HistoryIndex, sessionId: string): Findings {
  const final = history.final.get(sessionId)
  if (!final) return
  const fromMs = history.earliestEndMs(sessionId, final.userId)
  if (final.status === 'exited' && fromMs === Infinity)
    yield ['a session ended without a request', JSON.stringify(final)]
  for (const { operation, session } of history.observations(sessionId)) {
    if (session.status === 'exited' && operation.endedMs < fromMs)
      yield ['a session was reported as ended before any request ended it', describe(operation)]
  }
}

/** A session expires exactly one TTL after its last activity. */
export function* checkExpiry(history: HistoryIndex): Findings {
  for (const sessionId of history.sessionIds) {
    const final = history.final.get(sessionId)
    if (final?.status !== 'expired') continue
    // Deleting a session removes its keep-alive rows first, so a partially deleted session can expire early.
    const stored = history.deletions.sessions.get(sessionId)
    if (stored && stored.changedMs >= stored.deletionStartedMs) continue
    const { ttlMs } = history.sessionSettings
    if (ttlMs === 0) yield ['a session expired although expiry is disabled', JSON.stringify(final)]
    yield* checkPromisedExpiry(history, sessionId, final.exitedAtMs)
    yield* checkExpiryMoment(history, sessionId, final.startedAtMs, final.exitedAtMs)
    yield* checkNotExpiredEarly(history, sessionId, final.exitedAtMs)
  }
}

/** A session must not expire before the `expires_at` of any acknowledged heartbeat. */
function* checkPromisedExpiry(history: HistoryIndex, sessionId: string, exitedAtMs: number): Findings {
  for (const operation of history.heartbeats(sessionId)) {
    const { output } = operation
    const promisedMs = output.kind === 'session' ? output.expiresAtMs : undefined
    if (promisedMs !== undefined && promisedMs > exitedAtMs)
      yield [
        'a session expired earlier than the `expires_at` in a heartbeat response',
        `${describe(operation)}; expired at ${exitedAtMs}`,
      ]
  }
}

function* checkExpiryMoment(
  history: HistoryIndex,
  sessionId: string,
  startedAtMs: number,
  exitedAtMs: number,
): Findings {
  const { sessionSettings, tolerance } = history
  const lastSeenMs = exitedAtMs - sessionSettings.ttlMs
  if (lastSeenMs === startedAtMs) return
  const hasHeartbeat = history.heartbeats(sessionId).some(({ output, startedMs, isRepeated }) => {
    if (output.kind === 'session' && output.expiresAtMs === exitedAtMs) return true
    if (output.kind === 'session' && !isRepeated) return false
    const latestMs = startedMs + tolerance.requestMs
    return startedMs - tolerance.skewMs <= lastSeenMs && lastSeenMs <= latestMs + tolerance.skewMs
  })
  if (!hasHeartbeat && !history.mayHaveFeed(sessionId, lastSeenMs, tolerance.skewMs))
    yield [
      'a session did not expire exactly one TTL after its last activity',
      `${sessionId} at ${exitedAtMs}`,
    ]
}

function* checkNotExpiredEarly(history: HistoryIndex, sessionId: string, exitedAtMs: number): Findings {
  for (const { operation, session } of history.observations(sessionId)) {
    if (session.status !== 'expired') continue
    if (operation.endedMs + history.tolerance.skewMs < exitedAtMs)
      yield ['a session was reported as expired too early', describe(operation)]
  }
}

/** A user must have at most one active session, unless the policy is `allow`. */
export function* checkOneActive(history: HistoryIndex): Findings {
  if (history.sessionSettings.policy === 'allow') return
  for (const [userId, sessions] of Map.groupBy(history.final.values(), (session) => session.userId)) {
    // If a session was deleted while still active, it has no end time.
    const comparable = sessions.filter(
      ({ sessionId, status }) =>
        status !== 'active' || history.deletions.deletionStartedMs(sessionId) === Infinity,
    )
    const active = comparable.filter(({ status }) => status === 'active')
    if (active.length > 1) yield ['a user has two active sessions', `${userId}: ${JSON.stringify(active)}`]
    yield* checkNoOverlap(history, sessions)
    yield* checkClockOrder(history, userId, comparable)
  }
}

/**
 * A session is definitely active from when a client first saw it until the earliest time that it could have ended.
 * These periods must not overlap for sessions of the same user.
 */
function* checkNoOverlap(history: HistoryIndex, sessions: readonly Session[]): Findings {
  const certain = sessions.map((session) => ({
    session,
    fromMs: history.knownStartedMs(session.sessionId),
    untilMs: history.earliestEndMs(session.sessionId, session.userId),
  }))
  for (const [index, one] of certain.entries()) {
    for (const other of certain.slice(index + 1)) {
      const fromMs = Math.max(one.fromMs, other.fromMs)
      const untilMs = Math.min(one.untilMs, other.untilMs)
      if (fromMs < untilMs)
        yield [
          'two sessions of one user were active at the same time',
          `${one.session.sessionId} and ${other.session.sessionId}, from ${fromMs} to ${untilMs}`,
        ]
    }
  }
}

/**
 * The stored start and end times of a user's sessions must not overlap, allowing for clock skew and request duration.
 */
function* checkClockOrder(
  { tolerance: { skewMs, requestMs }, deletions }: HistoryIndex,
  userId: string,
  sessions: readonly Session[],
): Findings {
  // A deletion leaves no trace of a session, so a delayed start with an older time can be applied after it.
  const mayFollow = (later: Session, earlier: Session) =>
    deletions.wasDeletedBefore(earlier.sessionId, later.sessionId) ||
    (earlier.status !== 'active' && later.startedAtMs + 2 * skewMs + requestMs >= earlier.exitedAtMs)
  for (const [index, one] of sessions.entries()) {
    for (const other of sessions.slice(index + 1)) {
      if (!mayFollow(one, other) && !mayFollow(other, one))
        yield [
          'the stored times of two sessions of one user overlap',
          `${userId}: ${JSON.stringify([one, other])}`,
        ]
    }
  }
}
