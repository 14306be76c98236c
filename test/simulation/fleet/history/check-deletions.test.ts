import { describe, expect, it } from '@jest/globals'
import { DEFAULT_SESSION_SETTINGS, type Session } from '#src/backend/sessions/session.ts'
import { checkHistory } from '#support/simulation/fleet/history/check-history.ts'
import type { StoredSession } from '#support/simulation/fleet/history/deletions.ts'
import { LiveHistory } from '#support/simulation/fleet/history/feeds.ts'
import { History, type Input, type Output } from '#support/simulation/fleet/history/history.ts'

type Step = readonly [startedMs: number, endedMs: number, input: Input, output: Output]

const RETENTION_MS = 100
const TOLERANCE = {
  skewMs: 0,
  mayListsLag: false,
  requestMs: 10,
  unavailableRegions: () => new Set<string>(),
  lapsedRegions: new Set<string>(),
  healedMs: 0,
}

const active: Session = {
  sessionId: 'a',
  userId: 'user',
  region: 'eu',
  startedAtMs: 1,
  status: 'active',
  epoch: 0,
  version: 1,
}
const exited: Session = { ...active, status: 'exited', exitedAtMs: 7, version: 2 }
const reused: Session = { ...active, startedAtMs: 41 }
const later: Session = { ...active, sessionId: 'b', startedAtMs: 12 }
const laterExited: Session = { ...later, status: 'exited', exitedAtMs: 18, version: 2 }

const KEYED_START: Input = { kind: 'start', key: 'key', idempotentSessionId: 'a' }
const FIND: Input = { kind: 'find', sessionId: 'a' }
const ERASE: Input = { kind: 'erase', userId: 'user' }
const NOT_FOUND: Output = { kind: 'rejected', status: 404, code: 'session_not_found' }
const shown = (session: Session, status: 200 | 201 = 200): Output => ({ kind: 'session', status, session })

const start: Step = [0, 5, KEYED_START, shown(active, 201)]
const exit: Step = [6, 9, { kind: 'exit', sessionId: 'a' }, shown(exited)]
const erase: Step = [20, 30, ERASE, { kind: 'done' }]
const failedErase: Step = [20, 30, ERASE, { kind: 'unknown', why: 'outcome_unknown' }]
const restart: Step = [40, 45, KEYED_START, shown(reused, 201)]

function stored(session: Session, deletedMs = Infinity, more: Partial<StoredSession> = {}): StoredSession {
  const insertedMs = session.startedAtMs + 1
  const times = { insertedMs, changedMs: insertedMs, deletionStartedMs: deletedMs, deletedMs }
  return { session, relocations: [], ...times, ...more }
}

function brokenRules(steps: readonly Step[], sessions: readonly StoredSession[]): string[] {
  const history = new History()
  for (const [startedMs, endedMs, input, output] of steps) {
    const origin = { client: 'client', userId: 'user', server: 'eu', isMain: false }
    Object.assign(history.begin({ ...origin, input, startedMs }), { endedMs, output })
  }
  const remaining = sessions.filter(({ deletedMs }) => deletedMs === Infinity)
  const violations = checkHistory({
    operations: history.operations,
    sessionSettings: DEFAULT_SESSION_SETTINGS,
    tolerance: TOLERANCE,
    final: new Map(remaining.map(({ session }) => [session.sessionId, session])),
    relocations: new Map(),
    live: new LiveHistory(),
    players: new Map(),
    stored: Map.groupBy(sessions, ({ session }) => session.sessionId),
    retentionMs: RETENTION_MS,
  })
  return [...new Set(violations.map(({ rule }) => rule))]
}

describe('the history checker with deletions', () => {
  it.each<[string, Step[], StoredSession[]]>([
    ['an erasure', [start, erase, [31, 35, FIND, NOT_FOUND]], [stored(active, 25)]],
    ['a failed erasure that deleted the session', [start, failedErase], [stored(active, 25)]],
    ['a failed erasure that deleted nothing', [start, failedErase], [stored(active)]],
    ['a start that overlaps an erasure', [[0, 22, KEYED_START, shown(active, 201)], erase], [stored(active)]],
    ['a reused key', [start, erase, restart], [stored(active, 25), stored(reused)]],
    [
      'a delayed start that is applied after a later session was erased',
      [
        [0, 5, KEYED_START, { kind: 'unknown', why: 'outcome_unknown' }],
        [12, 13, { kind: 'start' }, shown(later, 201)],
        [14, 19, { kind: 'exit', sessionId: 'b' }, shown(laterExited)],
        erase,
      ],
      [stored(laterExited, 25), stored(active, Infinity, { insertedMs: 40 })],
    ],
    ['a deletion after the retention period', [start, exit], [stored(exited, 7 + RETENTION_MS)]],
  ])('[SIM-12] accepts %s', (_name, steps, sessions) => {
    expect(brokenRules(steps, sessions)).toEqual([])
  })

  it.each<[string, Step[], StoredSession[]]>([
    ['an erasure did not delete a session', [start, erase], [stored(active)]],
    ['an erased session was returned', [start, erase, [31, 35, FIND, shown(active)]], [stored(active, 25)]],
    ['a session was deleted, but not by erasure or retention', [start], [stored(active, 10 * RETENTION_MS)]],
    [
      'a session was deleted, but not by erasure or retention',
      [start, exit],
      [stored(exited, 6 + RETENTION_MS)],
    ],
    ['a session was deleted, but not by erasure or retention', [erase, restart], [stored(reused, 50)]],
    ['an acknowledged session was not found', [start, [6, 9, FIND, NOT_FOUND], erase], [stored(active, 25)]],
    [
      'an acknowledged session was not found',
      [start, erase, restart, [46, 49, FIND, NOT_FOUND]],
      [stored(active, 25), stored(reused)],
    ],
  ])('[SIM-12] detects that %s (case %#)', (rule, steps, sessions) => {
    expect(brokenRules(steps, sessions)).toEqual([rule])
  })
})
