import { describe, expect, it } from '@jest/globals'
import { checkHistory } from '#support/simulation/fleet/history/check-history.ts'
import { LiveHistory } from '#support/simulation/fleet/history/feeds.ts'
import {
  type Tolerance,
  type Input,
  History,
  type ObservedSession,
  type Output,
} from '#support/simulation/fleet/history/history.ts'
import {
  DEFAULT_SESSION_SETTINGS,
  type Session,
  type SessionSettings,
} from '#src/backend/sessions/session.ts'

const EXACT: Tolerance = {
  skewMs: 0,
  mayListsLag: false,
  requestMs: 10,
  unavailableRegions: () => new Set(),
  lapsedRegions: new Set(),
  healedMs: 0,
}

type Step = readonly [startedMs: number, endedMs: number, input: Input, output: Output]

const active = (sessionId: string, startedAtMs: number): Session => ({
  sessionId,
  userId: 'user',
  region: 'eu',
  startedAtMs,
  status: 'active',
  epoch: 0,
  version: 1,
})
const exited = (session: Session, exitedAtMs: number, status: 'exited' | 'expired' = 'exited'): Session => ({
  ...session,
  status,
  exitedAtMs,
  version: 2,
})
const relocated = (session: Session, atMs: number): Session => {
  const lastRelocation = { from: session.region, to: 'us', atMs }
  return { ...session, region: 'us', epoch: 1, version: 2, lastRelocation }
}
const START: Input = { kind: 'start' }
const keyed = (key: string, idempotentSessionId: string): Input => ({
  kind: 'start',
  key,
  idempotentSessionId,
})
const exit = (sessionId: string): Input => ({ kind: 'exit', sessionId })
const heartbeat = (sessionId: string): Input => ({ kind: 'heartbeat', sessionId })
const find = (sessionId: string): Input => ({ kind: 'find', sessionId })
const relocation: Input = { kind: 'relocate', sessionId: 'a', to: 'us' }
const LIST: Input = { kind: 'user list' }
const NOTHING: Output = { kind: 'unknown', why: 'timeout' }

function shown(session: Session): ObservedSession {
  const { sessionId, userId, region, startedAtMs, status, epoch } = session
  const exitedAtMs = session.status === 'active' ? {} : { exitedAtMs: session.exitedAtMs }
  return { sessionId, userId, region, startedAtMs, status, epoch, ...exitedAtMs }
}
const output = (session: Session, status: 200 | 201 = 200): Output => ({
  kind: 'session',
  status,
  session: shown(session),
})
const alive = (session: Session, expiresAtMs: number): Output => ({
  kind: 'session',
  status: 200,
  session: shown(session),
  expiresAtMs,
})
const rejected = (status: number, code: string, sessionId?: string): Output => ({
  kind: 'rejected',
  status,
  code,
  ...(sessionId !== undefined && { sessionId, region: 'eu' }),
})

/** Returns the rules that the history violates. */
function broken(
  steps: readonly Step[],
  final: readonly Session[],
  sessionSettings: SessionSettings = DEFAULT_SESSION_SETTINGS,
  tolerance: Tolerance = EXACT,
) {
  const history = new History()
  for (const [startedMs, endedMs, input, result] of steps) {
    const origin = { client: 'c', userId: 'user', server: 'eu', isMain: false }
    const operation = history.begin({ ...origin, input, startedMs })
    operation.endedMs = endedMs
    operation.output = result
  }
  const sessions = new Map(final.map((session) => [session.sessionId, session]))
  const relocations = new Map(
    final.map(
      ({ sessionId, lastRelocation }) => [sessionId, lastRelocation ? [lastRelocation] : []] as const,
    ),
  )
  const deps = { operations: history.operations, sessionSettings, tolerance }
  const live = { live: new LiveHistory(), players: new Map() }
  const found = checkHistory({ ...deps, ...live, final: sessions, relocations })
  return [...new Set(found.map(({ rule }) => rule))]
}

const a = active('a', 1)
const b = active('b', 21)
const TTL = 50
const expiring: SessionSettings = { policy: 'resume', ttlMs: TTL }

describe('the history checker', () => {
  it('[SIM-24] allows only lists to be stale with LOCAL_QUORUM', () => {
    const lagging = { ...EXACT, mayListsLag: true }
    const check = (write: Step, final: Session, input: Input, response: Output, tolerance = lagging) =>
      broken(
        [[0, 5, START, output(a, 201)], write, [10, 12, input, response]],
        [final],
        DEFAULT_SESSION_SETTINGS,
        tolerance,
      )
    const end = exited(a, 7)
    const exitStep: Step = [6, 9, exit('a'), output(end)]
    const relocationStep: Step = [6, 9, relocation, output(relocated(a, 7))]
    for (const input of [find('a'), heartbeat('a')]) {
      expect(check(exitStep, end, input, output(a))).toEqual(['an ended session was reported as active'])
      expect(check(relocationStep, relocated(a, 7), input, output(a))).toEqual([
        'a response showed a session in a region that it had already left',
      ])
      expect(check(exitStep, end, input, rejected(404, 'session_not_found'))).toEqual([
        'an acknowledged session was not found',
      ])
    }
    for (const sessions of [[], [shown(a)]]) {
      const staleList: Output = { kind: 'sessions', sessions, isWhole: true }
      expect(check(exitStep, end, LIST, staleList)).toEqual([])
      expect(check(exitStep, end, LIST, staleList, EXACT)).toHaveLength(1)
    }
  })

  it('[SIM-13] accepts a session that is started, resumed, kept alive, read, ended twice and started again', () => {
    const end = exited(a, 15)
    const steps: Step[] = [
      [0, 5, START, output(a, 201)],
      [6, 8, START, output(a)],
      [9, 10, find('a'), output(a)],
      [10, 11, LIST, { kind: 'sessions', sessions: [shown(a)], isWhole: true }],
      [14, 18, exit('a'), output(end)],
      [19, 20, exit('a'), output(end)],
      [20, 25, START, output(b, 201)],
      [26, 27, heartbeat('a'), rejected(409, 'session_ended')],
    ]
    expect(broken(steps, [end, b])).toEqual([])
  })

  it('[SIM-13] accepts a session that an operator relocates', () => {
    const steps: Step[] = [
      [0, 5, START, output(a, 201)],
      [6, 9, relocation, output(relocated(a, 7))],
      [6, 8, find('a'), output(a)],
      [10, 12, START, output(relocated(a, 7))],
    ]
    expect(broken(steps, [relocated(a, 7)])).toEqual([])
  })

  it('[SIM-13] accepts a relocation out of a drained region, but not after the region is released', () => {
    const drain = (isDrained: boolean): Input => ({ kind: 'drain', region: 'eu', isDrained })
    const drained: Step[] = [
      [0, 5, START, output(a, 201)],
      [6, 8, drain(true), { kind: 'done' }],
    ]
    expect(broken(drained, [relocated(a, 7)])).toEqual([])
    const released: Step[] = [...drained, [9, 10, drain(false), { kind: 'done' }]]
    expect(broken(released, [relocated(a, 20_000)])).toEqual(['a session relocated without a reason'])
  })

  it('[SIM-41] accepts a relocation out of a failed region only while a fault explains it', () => {
    const failed: Tolerance = {
      ...EXACT,
      lapsedRegions: new Set(['eu']),
      unavailableRegions: (atMs) => new Set(atMs < 10 ? ['eu'] : []),
    }
    const relocateAt = (atMs: number) =>
      broken([[0, 5, START, output(a, 201)]], [relocated(a, atMs)], DEFAULT_SESSION_SETTINGS, failed)

    expect(relocateAt(7)).toEqual([])
    expect(relocateAt(11)).toEqual(['a session relocated without a reason'])
  })

  it('[SIM-13] detects a start request that returns a session in a lost region', () => {
    const steps: Step[] = [
      [0, 5, START, output(a, 201)],
      [20, 25, START, output(a)],
    ]
    const lost = (knownFromMs: number) => ({
      ...EXACT,
      lost: { region: 'eu', knownFromMs, knownAt: new Set<string>() },
    })
    expect(broken(steps, [a], DEFAULT_SESSION_SETTINGS, lost(21))).toEqual([])
    expect(broken(steps, [a], DEFAULT_SESSION_SETTINGS, lost(20))).toEqual([
      'a start returned a session in a lost region',
    ])
  })

  it('[SIM-13] accepts either result of an operation with an unknown outcome', () => {
    expect(broken([[0, 5, START, NOTHING]], [])).toEqual([])
    expect(broken([[0, 5, START, NOTHING]], [a])).toEqual([])
    const steps: Step[] = [
      [0, 5, START, output(a, 201)],
      [6, 9, exit('a'), NOTHING],
    ]
    expect(broken(steps, [a])).toEqual([])
    expect(broken(steps, [exited(a, 7)])).toEqual([])
  })

  it.each<[rule: string, steps: Step[], final: Session[], sessionSettings?: SessionSettings]>([
    ['an acknowledged session was lost', [[0, 5, START, output(a, 201)]], []],
    [
      "a session's user, region or start time is inconsistent",
      [[0, 5, START, output(a, 201)]],
      [{ ...a, region: 'us' }],
    ],
    ['a session relocated without a reason', [[0, 5, START, output(a, 201)]], [relocated(a, 7)]],
    [
      'a response showed a session in a region that it had already left',
      [
        [0, 5, START, output(a, 201)],
        [6, 9, relocation, output(relocated(a, 7))],
        [10, 12, START, output(a)],
      ],
      [relocated(a, 7)],
    ],
    [
      'two starts returned 201 for the same session',
      [
        [0, 5, START, output(a, 201)],
        [0, 6, START, output(a, 201)],
      ],
      [a],
    ],
    [
      'a start returned 201 for a session that already existed',
      [
        [0, 5, find('a'), output(a)],
        [6, 8, START, output(a, 201)],
      ],
      [a],
    ],
    ["a new session's ID does not match its idempotency key", [[0, 5, keyed('k', 'x'), output(a, 201)]], [a]],
    [
      'a retry with the same idempotency key returned a different session',
      [
        [0, 5, keyed('k', 'a'), output(a, 201)],
        [6, 9, exit('a'), output(exited(a, 7))],
        [20, 25, keyed('k', 'a'), output(b, 201)],
      ],
      [exited(a, 7), b],
    ],
    ['no start request was reported as creating the session', [[0, 5, START, output(a)]], [a]],
    [
      'a start reported that it had no effect, but it created a session',
      [[0, 5, keyed('k', 'a'), { kind: 'unknown', why: 'store_unavailable' }]],
      [a],
    ],
    [
      'an ended session is active again',
      [
        [0, 5, START, output(a, 201)],
        [6, 9, exit('a'), output(exited(a, 7))],
      ],
      [a],
    ],
    [
      'exited_at changed',
      [
        [0, 5, START, output(a, 201)],
        [6, 9, exit('a'), output(exited(a, 7))],
        [10, 11, exit('a'), output(exited(a, 10))],
      ],
      [exited(a, 7)],
    ],
    [
      'exited_at is earlier than started_at',
      [
        [0, 5, START, output(a, 201)],
        [6, 9, exit('a'), output(exited(a, 0))],
      ],
      [exited(a, 0)],
    ],
    [
      'an ended session was reported as active',
      [
        [0, 5, START, output(a, 201)],
        [6, 9, exit('a'), output(exited(a, 7))],
        [10, 12, START, output(a)],
      ],
      [exited(a, 7)],
    ],
    ['a session ended without a request', [[0, 5, START, output(a, 201)]], [exited(a, 7)]],
    [
      'a user has two active sessions',
      [
        [0, 5, START, output(a, 201)],
        [20, 25, START, output(b, 201)],
      ],
      [a, b],
    ],
    [
      'two sessions of one user were active at the same time',
      [
        [0, 5, START, output(a, 201)],
        [20, 25, START, output(b, 201)],
        [30, 35, exit('a'), output(exited(a, 31))],
      ],
      [exited(a, 31), b],
    ],
    [
      'the stored times of two sessions of one user overlap',
      [
        [0, 90, START, NOTHING],
        [20, 25, START, output(b, 201)],
        [40, 45, exit('b'), output(exited(b, 41))],
        [91, 95, START, output(a)],
      ],
      [a, exited(b, 41)],
    ],
    [
      'a session expired earlier than the `expires_at` in a heartbeat response',
      [
        [0, 5, START, output(a, 201)],
        [30, 31, heartbeat('a'), alive(a, 80)],
        [60, 61, find('a'), output(exited(a, 51, 'expired'))],
      ],
      [exited(a, 51, 'expired')],
      expiring,
    ],
    [
      'a session did not expire exactly one TTL after its last activity',
      [[0, 5, START, output(a, 201)]],
      [exited(a, 60, 'expired')],
      expiring,
    ],
    [
      'a session was reported as expired too early',
      [
        [0, 5, START, output(a, 201)],
        [40, 41, find('a'), output(exited(a, 51, 'expired'))],
      ],
      [exited(a, 51, 'expired')],
      expiring,
    ],
    [
      'a session expired although expiry is disabled',
      [[0, 5, START, output(a, 201)]],
      [exited(a, 51, 'expired')],
    ],
    ['a request was rejected with an unexpected error', [[0, 5, START, rejected(500, 'internal')]], []],
    [
      'an acknowledged session was not found',
      [
        [0, 5, START, output(a, 201)],
        [6, 7, exit('a'), rejected(404, 'session_not_found')],
      ],
      [a],
    ],
    [
      'a request was rejected with session_ended, but the session is active',
      [
        [0, 5, START, output(a, 201)],
        [6, 7, heartbeat('a'), rejected(409, 'session_ended')],
      ],
      [a],
    ],
    [
      'a rejection refers to a session that had already ended',
      [
        [0, 5, START, output(a, 201)],
        [6, 9, exit('a'), output(exited(a, 7))],
        [10, 12, START, rejected(409, 'active_session_exists', 'a')],
      ],
      [exited(a, 7)],
      { policy: 'reject', ttlMs: 0 },
    ],
    [
      'a retried start request was rejected as a conflict with the session that it had created',
      [[0, 5, keyed('k', 'a'), rejected(409, 'active_session_exists', 'a')]],
      [a],
      { policy: 'reject', ttlMs: 0 },
    ],
    [
      'a start was rejected, but the policy is not `reject`',
      [[0, 5, START, rejected(409, 'active_session_exists', 'a')]],
      [a],
    ],
    ['a response contains the wrong session', [[0, 5, find('x'), output(a)]], [a]],
    [
      'a list is missing an acknowledged session',
      [
        [0, 5, START, output(a, 201)],
        [6, 7, LIST, { kind: 'sessions', sessions: [], isWhole: true }],
      ],
      [a],
    ],
    [
      'a list contains a duplicate session',
      [[6, 7, LIST, { kind: 'sessions', sessions: [shown(a), shown(a)], isWhole: true }]],
      [a],
    ],
  ])('[SIM-13] detects: %s', (rule, steps, final, sessionSettings = DEFAULT_SESSION_SETTINGS) => {
    expect(broken(steps, final, sessionSettings)).toContain(rule)
  })
})
