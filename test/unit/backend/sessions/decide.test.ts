import { describe, expect, it } from '@jest/globals'
import {
  decideExit,
  decideKeepAlive,
  decideStart,
  type StartCommand,
  type StartState,
} from '#src/backend/sessions/decide.ts'
import {
  type ActiveSession,
  type EndedSession,
  SESSION_POLICIES,
  type SessionPolicy,
  type SessionSettings,
} from '#src/backend/sessions/session.ts'

const command: StartCommand = {
  sessionId: 'new-id',
  userId: 'ann',
  region: 'eu',
  nowMs: 1_000,
  idFrom: 'here',
  mayRepeat: false,
}
const active: ActiveSession = {
  sessionId: 'old-id',
  userId: 'ann',
  region: 'us',
  startedAtMs: 500,
  status: 'active',
  epoch: 0,
  version: 1,
}
const ended: EndedSession = { ...active, status: 'exited', exitedAtMs: 900, version: 2 }

const expiryNowMs = 1_000
const createSettings = (policy: SessionPolicy, ttlMs = 0): SessionSettings => ({ policy, ttlMs })
const created: ActiveSession = {
  sessionId: 'new-id',
  userId: 'ann',
  region: 'eu',
  startedAtMs: 1_000,
  status: 'active',
  epoch: 0,
  version: 1,
}
const start = (state: Partial<StartState>, settings = createSettings('resume')) =>
  decideStart({ requested: undefined, active: undefined, ...state }, command, expiryNowMs, settings)

describe('the start decision', () => {
  it.each(SESSION_POLICIES)('creates a session if the user has none, under the %s policy', (policy) => {
    expect(start({}, createSettings(policy))).toEqual({ kind: 'create', session: created })
  })

  it('[SES-2] resumes the active session instead of creating a second one', () => {
    expect(start({ active: { session: active } })).toEqual({ kind: 'resume', session: active })
  })

  it('[SES-22] rejects the request under the reject policy, and names the active session', () => {
    expect(start({ active: { session: active } }, createSettings('reject'))).toEqual({
      kind: 'reject',
      session: active,
    })
  })

  it('[SES-23] replaces the active session under the replace policy', () => {
    expect(start({ active: { session: active } }, createSettings('replace'))).toEqual({
      kind: 'create',
      session: created,
      sessionToEnd: { ...active, status: 'exited', exitedAtMs: 1_000, version: 2 },
    })
  })

  it('[SES-2] does not change the active session under the allow policy', () => {
    expect(start({ active: { session: active } }, createSettings('allow'))).toEqual({
      kind: 'create',
      session: created,
    })
  })

  it.each(SESSION_POLICIES)(
    '[SES-4] recognizes a retry before it checks the slot, even after the session has ended (%s policy)',
    (policy) => {
      for (const session of [ended, active]) {
        expect(
          start({ requested: { session }, active: { session: active } }, createSettings(policy)),
        ).toEqual({
          kind: 'repeat',
          session,
        })
      }
    },
  )

  it.each(['resume', 'reject', 'replace'] as const)(
    '[SES-25] ends an expired session and frees its slot (%s policy)',
    (policy) => {
      expect(start({ active: { session: active, lastSeenMs: 600 } }, createSettings(policy, 400))).toEqual({
        kind: 'create',
        session: created,
        sessionToEnd: { ...active, status: 'expired', exitedAtMs: 1_000, version: 2 },
      })
    },
  )

  it('[SES-25] returns the expired session when its start request is retried', () => {
    expect(start({ requested: { session: active } }, createSettings('replace', 400))).toEqual({
      kind: 'expire',
      session: { ...active, status: 'expired', exitedAtMs: 900, version: 2 },
    })
  })

  it('[SES-29] keeps a session active if clock uncertainty means that it may not have expired', () => {
    const seen = { session: active, lastSeenMs: 600 }
    const settings = createSettings('resume', 400)
    expect(decideStart({ requested: undefined, active: seen }, command, 999, settings).kind).toBe('resume')
    expect(decideKeepAlive(seen, 5_000, 999, settings)).toMatchObject({ kind: 'alive', lastSeenMs: 5_000 })
    expect(decideExit(seen, 5_000, 999, settings)).toMatchObject({
      kind: 'end',
      session: { exitedAtMs: 5_000 },
    })
  })
})

describe('the exit decision', () => {
  const settings = createSettings('resume')

  it('ends an active session and increments its version', () => {
    expect(decideExit({ session: active }, 700, 700, settings)).toEqual({
      kind: 'end',
      session: { ...active, status: 'exited', exitedAtMs: 700, version: 2 },
    })
  })

  it('[SES-3] does not change an ended session', () => {
    expect(decideExit({ session: ended }, 5_000, 5_000, createSettings('resume', 10))).toEqual({
      kind: 'repeat',
      session: ended,
    })
  })

  it('[SES-3] never sets an exit time before the start time, regardless of the clock', () => {
    expect(decideExit({ session: active }, 100, 100, settings).session.exitedAtMs).toBe(500)
  })

  it('[SES-26] detects that the session had already expired', () => {
    expect(decideExit({ session: active }, 5_000, 5_000, createSettings('resume', 400))).toEqual({
      kind: 'expire',
      session: { ...active, status: 'expired', exitedAtMs: 900, version: 2 },
    })
  })
})

describe('the keep-alive decision', () => {
  const settings = createSettings('resume', 400)

  it('[SES-27] keeps the latest keep-alive', () => {
    const seen = { session: active, lastSeenMs: 850 }
    expect(decideKeepAlive(seen, 900, 900, settings)).toMatchObject({ kind: 'alive', lastSeenMs: 900 })
    expect(decideKeepAlive(seen, 800, 800, settings)).toMatchObject({ kind: 'alive', lastSeenMs: 850 })
  })

  it('[SES-27] does not extend a session that has expired or ended', () => {
    expect(decideKeepAlive({ session: active }, 900, 900, settings)).toMatchObject({
      kind: 'expire',
      session: { exitedAtMs: 900 },
    })
    expect(decideKeepAlive({ session: ended }, 900, 900, settings)).toEqual({ kind: 'ended', session: ended })
  })
})
