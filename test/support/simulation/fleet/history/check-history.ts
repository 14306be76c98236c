import type { Violation } from '#src/lab/simulator/world/trace.ts'
import { checkDeletions } from './deletion-rules.ts'
import { checkFeeds } from './feed-rules.ts'
import { describe, type Findings, type Operation } from './history.ts'
import { indexHistory, type HistoryIndex, type HistoryDeps } from './history-index.ts'
import { checkRelocations } from './relocation-rules.ts'
import { checkCreation, checkEnds, checkExpiry, checkOneActive } from './session-rules.ts'

const RULES = [
  checkCreation,
  checkEnds,
  checkExpiry,
  checkOneActive,
  checkRelocations,
  checkFeeds,
  checkResponses,
  checkLists,
]

/**
 * Checks that some valid ordering of the operations explains all responses and the final state. An operation with an
 * unknown outcome may have taken effect at any time after it began, or not at all.
 */
export function checkHistory(deps: HistoryDeps): Violation[] {
  const history = indexHistory(deps)
  const findings = [...RULES.flatMap((rule) => [...rule(history)]), ...checkDeletions(deps)]
  return findings.map(([rule, detail]) => ({ rule, detail }))
}

/** The error codes that a valid request may receive. */
const EXPECTED: readonly string[] = [
  '404 session_not_found',
  '404 region_not_found',
  '409 active_session_exists',
  '409 session_ended',
]

function* checkResponses(history: HistoryIndex): Findings {
  for (const operation of history.operations) {
    const { output } = operation
    if (output.kind === 'rejected') {
      if (!EXPECTED.includes(`${output.status} ${output.code}`))
        yield ['a request was rejected with an unexpected error', describe(operation)]
      yield* checkRejection(history, operation)
    }
    yield* checkStart(history, operation)
    yield* checkSessionId(operation)
  }
}

function* checkRejection(history: HistoryIndex, operation: Operation): Findings {
  const { output, input } = operation
  if (output.kind !== 'rejected') return
  if (output.code === 'session_not_found' && 'sessionId' in input) {
    if (history.knownStartedMs(input.sessionId) < operation.startedMs)
      yield ['an acknowledged session was not found', describe(operation)]
  }
  if (output.code === 'region_not_found') {
    const region = input.kind === 'relocate' ? input.to : input.kind === 'drain' ? input.region : undefined
    if (region === undefined || !history.tolerance.lapsedRegions.has(region))
      yield ['a region with a lease was not found', describe(operation)]
  }
  if (output.code === 'session_ended' && 'sessionId' in input) {
    if (history.final.get(input.sessionId)?.status === 'active')
      yield ['a request was rejected with session_ended, but the session is active', describe(operation)]
  }
  if (output.code === 'active_session_exists') yield* checkActiveSessionRejection(history, operation)
}

function* checkActiveSessionRejection(history: HistoryIndex, operation: Operation): Findings {
  const { output, input, userId } = operation
  if (output.kind !== 'rejected' || input.kind !== 'start') return
  if (history.sessionSettings.policy !== 'reject')
    yield ['a start was rejected, but the policy is not `reject`', describe(operation)]
  const { sessionId = '', region } = output
  const final = history.final.get(sessionId)
  const wasInRegion = history.regionHistory(sessionId).some((stay) => stay.region === region)
  if (!final || final.userId !== userId || !wasInRegion)
    yield ['a rejection refers to a session that the user never had', describe(operation)]
  if (history.knownEndedMs(sessionId) < operation.startedMs)
    yield ['a rejection refers to a session that had already ended', describe(operation)]
  if (input.idempotentSessionId === sessionId)
    yield [
      'a retried start request was rejected as a conflict with the session that it had created',
      describe(operation),
    ]
}

function* checkStart(history: HistoryIndex, operation: Operation): Findings {
  const { output, input, userId } = operation
  if (output.kind !== 'session' || input.kind !== 'start') return
  const { sessionId, status } = output.session
  if (output.session.userId !== userId) yield ["a start returned another user's session", describe(operation)]
  const matchesKey = input.idempotentSessionId === sessionId
  if (output.status === 200 && !matchesKey && !operation.isMain && status !== 'active')
    yield ['a start resumed a session that had ended', describe(operation)]
  if (
    history.sessionSettings.policy === 'replace' &&
    output.status === 200 &&
    input.key !== undefined &&
    !matchesKey
  )
    yield ['a start resumed a session, but the policy is `replace`', describe(operation)]
}

function* checkSessionId(operation: Operation): Findings {
  const { input, output } = operation
  if (!('sessionId' in input) || output.kind !== 'session') return
  if (output.session.sessionId !== input.sessionId)
    yield ['a response contains the wrong session', describe(operation)]
}

/** A session list must include every previously acknowledged session, and must not contain duplicates. */
function* checkLists(history: HistoryIndex): Findings {
  for (const operation of history.operations) {
    const { output, input } = operation
    if (output.kind !== 'sessions') continue
    const ids = output.sessions.map(({ sessionId }) => sessionId)
    if (new Set(ids).size < ids.length) yield ['a list contains a duplicate session', describe(operation)]
    if (input.kind === 'active list') {
      const unexpected = output.sessions.filter(
        ({ region, status }) => region !== input.region || status !== 'active',
      )
      if (unexpected.length > 0)
        yield [
          'an active list contains an ended session or a session from another region',
          describe(operation),
        ]
    }
    if (input.kind === 'user list' && !history.tolerance.mayListsLag)
      yield* checkComplete(history, operation, new Set(ids))
  }
}

function* checkComplete(history: HistoryIndex, operation: Operation, ids: ReadonlySet<string>): Findings {
  if (operation.output.kind !== 'sessions' || !operation.output.isWhole) return
  for (const start of history.findStarts(operation.userId)) {
    if (start.output.kind !== 'session' || start.endedMs > operation.startedMs) continue
    const { sessionId } = start.output.session
    if (!ids.has(sessionId) && operation.endedMs < history.deletions.deletionStartedMs(sessionId))
      yield ['a list is missing an acknowledged session', `${sessionId}: ${describe(operation)}`]
  }
}
