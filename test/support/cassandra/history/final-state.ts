import { expect } from '@jest/globals'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import type { Session } from '#src/backend/sessions/session.ts'
import { inTime, TIMEOUT_MS } from '../keyspaces.ts'
import { type Entry, violations } from './history.ts'

/**
 * Reads all of a user's sessions and retries every start, to check that every recorded response still holds. Returns
 * the sessions.
 */
export async function expectConsistentHistory(
  store: SessionStore,
  userId: string,
  history: readonly Entry[],
  isSingleSession: boolean,
): Promise<ReadonlyMap<string, Session>> {
  const nowMs = lastStartTime(history)
  const sessions = await readSessions(store, history, nowMs)
  expect({ userId, violations: violations(history, { sessions, isSingleSession }) }).toEqual({
    userId,
    violations: [],
  })
  const starts = new Set(history.filter(({ call }) => call === 'start').map(({ sessionId }) => sessionId))
  for (const sessionId of starts) {
    const session = sessions.get(sessionId)
    if (!session) continue
    const command = { sessionId, userId, region: 'xx', nowMs, idFrom: 'elsewhere', mayRepeat: true } as const
    const retried = await inTime(TIMEOUT_MS, (deadline) => store.start(command, deadline))
    expect(retried).toEqual({ outcome: 'repeated', session })
  }
  return sessions
}

/** Uses the time of the last start, so that the final check does not expire any session. */
function lastStartTime(history: readonly Entry[]): number {
  return Math.max(
    ...history.map(({ result }) => (result.kind === 'session' ? result.session.startedAtMs : 0)),
  )
}

async function readSessions(
  store: SessionStore,
  history: readonly Entry[],
  nowMs: number,
): Promise<Map<string, Session>> {
  const returned = history.flatMap(({ result }) =>
    result.kind === 'session' ? result.session.sessionId : [],
  )
  const ids = new Set([...history.map(({ sessionId }) => sessionId), ...returned])
  const sessions = new Map<string, Session>()
  for (const id of ids) {
    const found = await inTime(TIMEOUT_MS, (deadline) => store.find(id, nowMs, deadline))
    if (found) sessions.set(id, found)
  }
  return sessions
}
