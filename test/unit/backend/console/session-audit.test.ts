import { randomUUID } from 'node:crypto'
import { describe, expect, it } from '@jest/globals'
import { SessionAudit } from '#src/backend/console/session-audit.ts'
import { AUDIT_SAMPLE_SIZE } from '#src/backend/console/state.ts'
import { exitSession } from '#src/backend/sessions/decide.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import type { ActiveSession, Session } from '#src/backend/sessions/session.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { manualRuntime } from '#support/manual-runtime.ts'

function createAudit() {
  const { runtime, advance } = manualRuntime()
  const state = { stored: new Map<string, Session>(), deleted: new Set<string>(), isDown: false, reads: 0 }
  const store = {
    async find(id: string) {
      state.reads += 1
      if (state.isDown) throw new StoreUnavailableError('the store is down')
      return state.stored.get(id)
    },
    wasDeleted: async ({ sessionId }: Session) => state.deleted.has(sessionId),
  }
  const audit = new SessionAudit({ store, runtime, log: silentLogger })
  const startAt = (server: string): ActiveSession => {
    const session = {
      sessionId: randomUUID(),
      userId: 'ann',
      region: 'eu',
      startedAtMs: 0,
      status: 'active',
      epoch: 0,
      version: 1,
    } as const
    state.stored.set(session.sessionId, session)
    audit.add(session, server)
    return session
  }
  const start = () => startAt('eu')
  /** Polls once a second, as an open console does. */
  const watch = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      audit.refresh()
      await advance(1_000)
    }
    return audit.report()
  }
  return { audit, state, start, startAt, watch, advance }
}

describe('the session audit', () => {
  it('[CON-44] reports a missing session until the store has it again', async () => {
    const { state, start, watch } = createAudit()
    const session = start()
    Array.from({ length: 23 }, start)
    expect(await watch(1)).toEqual({ checked: 24, lost: [] })
    state.stored.delete(session.sessionId)
    expect(await watch(5)).toEqual({ checked: 24, lost: [session.sessionId] })
    state.stored.set(session.sessionId, session)
    expect(await watch(3)).toEqual({ checked: 24, lost: [] })
  })

  it('[CON-44] does not count an exit, a relocation, a deliberate deletion or a store error as a loss', async () => {
    const { state, start, watch } = createAudit()
    const [exited, relocated, erased] = [start(), start(), start(), start()]
    state.stored.set(exited.sessionId, exitSession(exited, 1))
    state.stored.set(relocated.sessionId, { ...relocated, region: 'us', epoch: 1 })
    state.stored.delete(erased.sessionId)
    state.deleted.add(erased.sessionId)
    expect(await watch(10)).toEqual({ checked: 2, lost: [] })
    state.isDown = true
    expect(await watch(10)).toEqual({ checked: 0, lost: [] })
  })

  it('[CON-44] limits its sample size and store reads, and keeps reporting a lost session when new sessions start', async () => {
    const { state, start, watch, advance } = createAudit()
    const { sessionId } = start()
    state.stored.delete(sessionId)
    await advance(60_000)
    expect(state.reads).toBe(0)
    await watch(5)
    for (let second = 0; second < 30; second++) {
      Array.from({ length: 100 }, start)
      await watch(1)
    }
    expect(state.reads).toBeLessThanOrEqual(35 * 25)
    expect(await watch(20)).toEqual({ checked: AUDIT_SAMPLE_SIZE, lost: [sessionId] })
  })

  it('[CON-44] keeps checking the sessions of a crashed server while other servers stay busy', async () => {
    const { state, start, startAt, watch } = createAudit()
    const { sessionId } = startAt('us')
    Array.from({ length: 5 * AUDIT_SAMPLE_SIZE }, start)
    state.stored.delete(sessionId)
    expect(await watch(25)).toEqual({ checked: AUDIT_SAMPLE_SIZE, lost: [sessionId] })
  })

  it('[CON-44] forgets a session after a day, even if no console is open', async () => {
    const { audit, start, watch, advance } = createAudit()
    start()
    expect(await watch(1)).toEqual({ checked: 1, lost: [] })
    await advance(24 * 3_600_000)
    audit.dropExpired()
    expect(audit.report()).toEqual({ checked: 0, lost: [] })
  })
})
