import { describe, expect, it } from '@jest/globals'
import { checkHistory } from './checker.ts'
import type { Call, ExitOutcome, Violation, Found, ReportedSession, StartOutcome } from './history.ts'

/** Handwritten histories. Each is either valid or contains exactly one violation. */

const USER = 'user'
const EXITED_AT = '2026-01-01T00:00:09.000Z'

function session(id: string, overrides: Partial<ReportedSession> = {}): ReportedSession {
  const startedAt = '2026-01-01T00:00:00.000Z'
  return { sessionId: id, userId: USER, region: 'eu', startedAt, status: 'active', ...overrides }
}

const ended = (id: string, overrides: Partial<ReportedSession> = {}) =>
  session(id, { status: 'exited', exitedAt: EXITED_AT, ...overrides })
const created = (reportedSession: ReportedSession): StartOutcome => ({
  kind: 'answered',
  created: true,
  session: reportedSession,
})
const repeated = (reportedSession: ReportedSession): StartOutcome => ({
  kind: 'answered',
  created: false,
  session: reportedSession,
})
const exited = (overrides: { userId?: string; exitedAt?: string } = {}): ExitOutcome => ({
  kind: 'answered',
  userId: USER,
  exitedAt: EXITED_AT,
  ...overrides,
})
const UNANSWERED = { kind: 'unanswered', reason: 'TypeError' } as const

/** Calls are sequential unless they have explicit start and end times. */
class HistoryBuilder {
  readonly calls: Call[] = []

  start(outcome: StartOutcome, key?: string, from = this.#next, to = from + 1): this {
    const callInfo = { userId: USER, server: 'main', startedMs: from, endedMs: to }
    this.calls.push({ kind: 'start', ...callInfo, outcome, ...(key !== undefined && { key }) })
    return this
  }

  exit(sessionId: string, outcome: ExitOutcome = exited(), from = this.#next, to = from + 1): this {
    const callInfo = { userId: USER, server: 'main', startedMs: from, endedMs: to }
    this.calls.push({ kind: 'exit', ...callInfo, sessionId, outcome })
    return this
  }

  /** Returns the checker's findings when the final state contains exactly these sessions. */
  endsWith(...listed: ReportedSession[]): readonly Violation[] {
    return this.check({ listed: new Map([[USER, listed]]), lookedUp: new Map() })
  }

  check(found: Found): readonly Violation[] {
    return checkHistory(this.calls, found)
  }

  get #next(): number {
    return Math.max(0, ...this.calls.map(({ endedMs }) => endedMs)) + 1
  }
}

const kinds = (violations: readonly Violation[]) => [...new Set(violations.map(({ kind }) => kind))]

describe('the crash history checker', () => {
  it('[SIM-13] accepts valid histories', () => {
    const calm = new HistoryBuilder()
      .start(created(session('a')), 'k')
      .exit('a')
      .start(created(session('b')))
    calm.start(repeated(ended('a')), 'k').start(repeated(session('b')))
    expect(calm.endsWith(ended('a'), session('b'))).toEqual([])

    const without = new HistoryBuilder()
      .start(UNANSWERED, 'k')
      .start(repeated(session('a')), 'k')
      .exit('a', UNANSWERED)
    for (const end of [ended('a'), session('a')]) expect(without.endsWith(end)).toEqual([])

    // The call without a response may have taken effect first, second or not at all.
    const open = new HistoryBuilder().start(UNANSWERED)
    for (const end of [[], [session('a')]]) expect(open.endsWith(...end)).toEqual([])

    const overlapping = new HistoryBuilder().start(created(session('a')), 'k', 1, 9).exit('a', exited(), 3, 8)
    overlapping.start(created(session('b')), 'l', 2, 7)
    expect(overlapping.endsWith(ended('a'), session('b'))).toEqual([])
  })

  it('[SIM-13] detects an acknowledged session that is missing from the list or from a lookup by ID', () => {
    const builder = new HistoryBuilder().start(created(session('a')))
    expect(kinds(builder.endsWith())).toEqual(['lost'])
    const listed = new Map([[USER, [session('a')]]])
    expect(kinds(builder.check({ listed, lookedUp: new Map([['a', undefined]]) }))).toEqual(['lost'])
  })

  it.each([
    ['region', { region: 'us' }],
    ['started_at', { startedAt: '2026-01-01T00:00:00.001Z' }],
    ['user', { userId: 'another' }],
  ])('[SIM-13] detects a changed %s', (_, change) => {
    expect(kinds(new HistoryBuilder().start(created(session('a'))).endsWith(session('a', change)))).toEqual([
      'changed',
    ])
    const later = new HistoryBuilder().start(created(session('a'))).start(repeated(session('a', change)))
    expect(kinds(later.endsWith(session('a')))).toContain('changed')
  })

  it('[SIM-13] allows a session to change region only through a relocation', () => {
    const builder = new HistoryBuilder()
      .start(created(session('a')))
      .start(repeated(session('a', { region: 'us' })))
    expect(builder.endsWith(session('a', { region: 'us', hasRelocated: true }))).toEqual([])
    expect(kinds(builder.endsWith(session('a', { region: 'us' })))).toEqual(['changed'])
  })

  it('[SIM-13] detects an exit that was undone, changed its time, or disappeared with its session', () => {
    const builder = new HistoryBuilder().start(created(session('a'))).exit('a')
    expect(kinds(builder.endsWith(session('a')))).toEqual(['lost'])
    expect(kinds(builder.endsWith(ended('a', { exitedAt: '2026-01-01T00:00:10.000Z' })))).toEqual(['changed'])
    expect(kinds(builder.endsWith())).toEqual(['lost'])
    expect(kinds(builder.exit('a', exited({ exitedAt: 'later' })).endsWith(ended('a')))).toEqual(['changed'])
    const unknown = new HistoryBuilder().start(created(session('a'))).exit('a', { kind: 'unknown' })
    expect(kinds(unknown.endsWith(session('a')))).toEqual(['lost'])
  })

  it('[SIM-13] detects a session that ended without a request', () => {
    const builder = new HistoryBuilder().start(created(session('a')))
    for (const status of ['exited', 'expired'])
      expect(kinds(builder.endsWith(ended('a', { status })))).toEqual(['changed'])
    expect(
      kinds(
        builder
          .start(repeated(ended('a')))
          .exit('a')
          .endsWith(ended('a')),
      ),
    ).toEqual(['changed'])
  })

  it('[SIM-13] detects two active sessions, a session listed twice, and more sessions than start requests', () => {
    const two = new HistoryBuilder()
      .start(created(session('a')))
      .start(UNANSWERED)
      .exit('a', UNANSWERED)
    expect(kinds(two.endsWith(session('a'), session('b')))).toEqual(['doubled'])
    const one = new HistoryBuilder().start(created(session('a')))
    expect(kinds(one.endsWith(session('a'), session('a')))).toEqual(['doubled'])
    const more = new HistoryBuilder().start(created(session('a'))).exit('a')
    expect(kinds(more.endsWith(ended('a'), session('b')))).toEqual(['doubled'])
  })

  it('[SIM-13] detects two concurrently created sessions, even if one later disappears', () => {
    const builder = new HistoryBuilder()
      .start(created(session('a')), 'k', 1, 5)
      .start(created(session('b')), 'l', 2, 6)
    expect(kinds(builder.exit('a').endsWith(ended('a'), session('b')))).toEqual(['doubled'])
  })

  it('[SIM-13] detects two start requests that both claim to have created the same session', () => {
    const builder = new HistoryBuilder()
      .start(created(session('a')), 'k', 1, 5)
      .start(created(session('a')), 'k', 2, 6)
    expect(kinds(builder.endsWith(session('a')))).toEqual(['doubled'])
  })

  it('[SIM-13] detects a new session that replaces a session that is still active', () => {
    const builder = new HistoryBuilder()
      .start(UNANSWERED)
      .start(repeated(session('a')))
      .start(repeated(session('b')))
    expect(kinds(builder.exit('a').endsWith(ended('a'), session('b')))).toEqual(['doubled'])
  })

  it('[SIM-13] detects an idempotency key that returns a second session', () => {
    const builder = new HistoryBuilder()
      .start(created(session('a')), 'k')
      .exit('a')
      .start(created(session('b')), 'k')
    expect(kinds(builder.endsWith(ended('a'), session('b')))).toEqual(['changed'])
  })

  it('[SIM-13] detects a session that is revived or is created already ended', () => {
    const revived = new HistoryBuilder()
      .start(created(session('a')), 'k')
      .exit('a')
      .start(repeated(session('a')), 'k')
    expect(kinds(revived.endsWith(ended('a')))).toEqual(['changed'])
    const dead = new HistoryBuilder().start(created(ended('a')), 'k', 1, 5).exit('a', exited(), 2, 6)
    expect(kinds(dead.endsWith(ended('a')))).toEqual(['wrong'])
  })

  it('[SIM-13] detects invalid responses and sessions that belong to other users', () => {
    const invalid = new HistoryBuilder().start({ kind: 'wrong', what: '500 {}' })
    expect(kinds(invalid.endsWith())).toEqual(['wrong'])
    const foreign = new HistoryBuilder().start(created(session('a', { userId: 'another' })))
    expect(kinds(foreign.endsWith(session('a', { userId: 'another' })))).toEqual(['wrong'])
    const exit = new HistoryBuilder().start(created(session('a'))).exit('a', exited({ userId: 'another' }))
    expect(kinds(exit.endsWith(ended('a')))).toEqual(['wrong'])
  })
})
