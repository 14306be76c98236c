import type { Session } from '../../../../backend/sessions/session.ts'
import { describe, endTime, type Findings, mustBeCurrent } from './history.ts'
import type { HistoryDeps, HistoryIndex } from './history-index.ts'

/**
 * Checks that each acknowledged session exists, is unchanged and was created once. Its ID must match its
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
      yield ['an acknowledged session is lost', describe(operation)]
      return
    }
    const { userId, region = final.region, startedAtMs = final.startedAtMs } = session
    const wasInRegion = history.regionHistory(sessionId).some((stay) => stay.region === region)
    const isSame = userId === final.userId && wasInRegion && startedAtMs === final.startedAtMs
    if (!isSame) yield ['a session has changed', `${describe(operation)}; now ${JSON.stringify(final)}`]
  }
}

function* checkCreatedOnce(history: HistoryIndex, sessionId: string): Findings {
  const observations = history.observations(sessionId)
  const created = observations.filter(({ operation }) => isCreation(operation.output))
  const [first, second] = created
  if (!first) return
  if (second)
    yield ['201 came twice for one session', `${describe(first.operation)}; ${describe(second.operation)}`]
  const before = observations.find(({ operation }) => operation.endedMs < first.operation.startedMs)
  if (before)
    yield [
      '201 came for a session that was there',
      `${describe(before.operation)}; ${describe(first.operation)}`,
    ]
  const { input } = first.operation
  if (
    input.kind === 'start' &&
    input.idempotentSessionId !== undefined &&
    input.idempotentSessionId !== sessionId
  )
    yield ['a key made a session of another id', describe(first.operation)]
}

function isCreation(output: { readonly kind: string; readonly status?: number }): boolean {
  return output.kind === 'session' && output.status === 201
}

/** A key that has created a session always gives that session. */
function* checkKeys(history: HistoryIndex, userId: string): Findings {
  for (const later of history.findStarts(userId)) {
    const { input, output } = later
    if (input.kind !== 'start' || input.idempotentSessionId === undefined) continue
    const keyedId = input.idempotentSessionId
    const createdMs = history.knownStartedMs(keyedId)
    if (createdMs >= later.startedMs) continue
    if (output.kind === 'session' && output.session.sessionId !== keyedId)
      yield ['a retry of a keyed start gave another session', describe(later)]
    if (output.kind === 'refused') yield ['a retry of a keyed start was refused', describe(later)]
  }
}

/** Codes that promise that nothing was written and nothing will be. */
const NOTHING_HAPPENED: readonly string[] = [
  'store_unavailable',
  'deadline_exceeded',
  'overloaded',
  'region_draining',
]
/** The same from main, which may have asked a region. */
const NOTHING_HAPPENED_ANYWHERE: readonly string[] = ['store_unavailable', 'no_region', 'overloaded']

/** A session of a key was created by a start that was not told otherwise. */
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
      yield ['a start was told that nothing happened, and it had', describe(start)]
  }
}

function hasCreatedNothing({ output, isMain, isRepeated }: HistoryIndex['operations'][number]): boolean {
  // A request that is delivered twice has two answers.
  if (isRepeated) return false
  if (output.kind === 'unknown')
    return (isMain ? NOTHING_HAPPENED_ANYWHERE : NOTHING_HAPPENED).includes(output.why)
  // Main may have asked two regions, of which the first created it.
  return output.kind === 'session' && output.status === 200 && !isMain
}

/** A start without a key at a single server gets 200 only for a session that another start can have created. */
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
    if (history.rules.policy !== 'resume')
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
  // A region may have carried out a start through main although its answer was lost.
  return output.session.sessionId === sessionId && (output.status === 201 || isMain)
}

/** A session ends once, after its start, and for a reason. */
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
    else if (final.status !== session.status) yield ['an end has changed its kind', describe(operation)]
    else if (final.exitedAtMs !== exitedAtMs)
      yield ['exited_at has changed', `${describe(operation)}; now ${final.exitedAtMs}`]
  }
  if (final?.status !== 'active' && final && final.exitedAtMs < final.startedAtMs)
    yield ['exited_at lies before started_at', JSON.stringify(final)]
}

function* checkEndIsFinal(history: HistoryIndex, sessionId: string): Findings {
  const endedMs = history.knownEndedMs(sessionId)
  for (const { operation, session } of history.observations(sessionId)) {
    const isLate = session.status === 'active' && operation.startedMs > endedMs
    if (isLate && mustBeCurrent(operation, history.tolerance))
      yield ['an ended session was told to be active', describe(operation)]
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

/** The rate at which `SteadyClock` catches up with a clock jump. */
const CATCH_UP_RATE = 0.1

/** Returns how far a server's `SteadyClock` may have caught up with a forward clock jump at time `atMs`. */
export function clockCatchUpMs(
  { tolerance, operations: [first] }: Pick<HistoryDeps, 'tolerance' | 'operations'>,
  atMs: number,
): number {
  return tolerance.jumpMs === 0 || !first ? 0 : CATCH_UP_RATE * (atMs - first.startedMs)
}

/** A session expires exactly one TTL after its last activity. */
export function* checkExpiry(history: HistoryIndex): Findings {
  for (const sessionId of history.sessionIds) {
    const final = history.final.get(sessionId)
    if (final?.status !== 'expired') continue
    // A deletion removes the keep-alives first, so a partially deleted session can expire early.
    const stored = history.deletions.sessions.get(sessionId)
    if (stored && stored.changedMs >= stored.deletionStartedMs) continue
    const { ttlMs } = history.rules
    if (ttlMs === 0) yield ['a session expired although expiry is disabled', JSON.stringify(final)]
    yield* checkPromisedExpiry(history, sessionId, final.exitedAtMs)
    yield* checkExpiryMoment(history, sessionId, final.startedAtMs, final.exitedAtMs)
    yield* checkNotExpiredEarly(history, sessionId, final.exitedAtMs)
  }
}

/** Each acknowledged heartbeat promised a moment until which the session lives. */
function* checkPromisedExpiry(history: HistoryIndex, sessionId: string, exitedAtMs: number): Findings {
  for (const operation of history.heartbeats(sessionId)) {
    const { output } = operation
    const promisedMs = output.kind === 'session' ? output.expiresAtMs : undefined
    if (promisedMs !== undefined && promisedMs > exitedAtMs)
      yield [
        'a session expired before the moment that a heartbeat was told',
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
  const { rules, tolerance } = history
  const lastSeenMs = exitedAtMs - rules.ttlMs
  if (lastSeenMs === startedAtMs) return
  const clockMs = tolerance.skewMs + tolerance.jumpMs
  const hasHeartbeat = history.heartbeats(sessionId).some(({ output, startedMs, isRepeated }) => {
    if (output.kind === 'session' && output.expiresAtMs === exitedAtMs) return true
    if (output.kind === 'session' && !isRepeated) return false
    const latestMs = startedMs + tolerance.requestMs
    return startedMs - clockMs <= lastSeenMs && lastSeenMs <= latestMs + clockMs
  })
  if (!hasHeartbeat && !history.mayHaveFeed(sessionId, lastSeenMs, clockMs))
    yield ['an expired session did not end with its time after a sign', `${sessionId} at ${exitedAtMs}`]
}

function* checkNotExpiredEarly(history: HistoryIndex, sessionId: string, exitedAtMs: number): Findings {
  for (const { operation, session } of history.observations(sessionId)) {
    if (session.status !== 'expired') continue
    if (
      operation.endedMs + history.tolerance.skewMs + clockCatchUpMs(history, operation.endedMs) <
      exitedAtMs
    )
      yield ['a session was reported as expired too early', describe(operation)]
  }
}

/** At most one active session of each user, unless the policy allows more. */
export function* checkOneActive(history: HistoryIndex): Findings {
  if (history.rules.policy === 'allow') return
  for (const [userId, sessions] of Map.groupBy(history.final.values(), (session) => session.userId)) {
    // A session that was deleted while it was active has no end time.
    const comparable = sessions.filter(
      ({ sessionId, status }) =>
        status !== 'active' || history.deletions.deletionStartedMs(sessionId) === Infinity,
    )
    const active = comparable.filter(({ status }) => status === 'active')
    if (active.length > 1) yield ['a user has two active sessions', `${userId}: ${JSON.stringify(active)}`]
    yield* checkNoOverlap(history, sessions)
    if (history.tolerance.jumpMs === 0) yield* checkClockOrder(history, userId, comparable)
  }
}

/** Between the first proof that a session exists and the earliest possible end, no other session was active. */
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
          'two sessions of a user were active together',
          `${one.session.sessionId} and ${other.session.sessionId}, from ${fromMs} to ${untilMs}`,
        ]
    }
  }
}

/** By the servers' clocks, of two sessions one started after the other had ended, but for skew and the time of a request. */
function* checkClockOrder(
  { tolerance: { skewMs, requestMs } }: HistoryIndex,
  userId: string,
  sessions: readonly Session[],
): Findings {
  const mayFollow = (later: Session, earlier: Session) =>
    earlier.status !== 'active' && later.startedAtMs + 2 * skewMs + requestMs >= earlier.exitedAtMs
  for (const [index, one] of sessions.entries()) {
    for (const other of sessions.slice(index + 1)) {
      if (!mayFollow(one, other) && !mayFollow(other, one))
        yield ['the times of two sessions of a user overlap', `${userId}: ${JSON.stringify([one, other])}`]
    }
  }
}
