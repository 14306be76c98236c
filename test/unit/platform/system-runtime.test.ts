import { afterEach, describe, expect, it } from '@jest/globals'
import type { Deadline } from '#src/base/runtime-port.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { ExpirySweep } from '#src/backend/sessions/expiry-sweep.ts'
import { expiresAtMs } from '#src/backend/sessions/decide.ts'
import { SessionService } from '#src/backend/sessions/session-service.ts'
import { isSessionId, type Session, type SessionSettings } from '#src/backend/sessions/session.ts'
import { createIdGenerator, systemRuntime } from '#src/platform/system-runtime.ts'
import { memorySessionStore } from '#support/memory-session-store.ts'
import { allRegionsAvailable, noSessionEvents } from '#support/no-events.ts'
import { requestContext } from '#support/request-context.ts'

/** These tests shift the wall clock by hours while monotonic time runs normally. */

const HOUR_MS = 3_600_000
/** Longer than this whole file takes, and much shorter than a jump. */
const SHORT_WAIT_MS = 10 * 60_000
/** The wall clock and the monotonic clock round differently, and the wall clock is adjusted continuously. */
const CLOCK_TOLERANCE_MS = 100

const realNow = Date.now
function setClock(byMs: number): void {
  Date.now = () => realNow() + byMs
}
const deadlines: Deadline[] = []
afterEach(() => {
  Date.now = realNow
  for (const deadline of deadlines.splice(0)) deadline.dispose()
})

const SETTINGS: SessionSettings = { policy: 'allow', ttlMs: SHORT_WAIT_MS }

function newServer() {
  const runtime = systemRuntime({ ignoresJumps: true })
  const store = memorySessionStore(runtime, { sessionSettings: SETTINGS })
  const games = new SessionService(store, runtime, 'eu', noSessionEvents, allRegionsAvailable)
  const context = () => {
    const made = requestContext(runtime)
    deadlines.push(made.deadline)
    return made
  }
  return {
    runtime,
    start: async (userId: string): Promise<Session> => {
      const named = { sessionId: runtime.newId(), idFrom: 'here', mayRepeat: false } as const
      return (await games.start({ userId, ...named }, context())).session
    },
    exit: (id: string) => games.exit(id, context()),
    keepAlive: (id: string) => games.keepAlive(id, context()),
    find: (id: string) => games.find(id, context()),
    list: async (userId: string) => (await games.listByUser({ userId, limit: 10 }, context())).sessions,
    sweep: async () => {
      const sweep = new ExpirySweep({
        store,
        ttlMs: SETTINGS.ttlMs,
        isAssigned: () => true,
        runtime,
        log: silentLogger,
      })
      sweep.start()
      await sweep.stop()
    },
  }
}

describe.each([HOUR_MS, -HOUR_MS])('a system clock jump of %d ms', (jumpMs) => {
  it('[SES-29] is measured, but never moves the server time backward', () => {
    const { runtime } = newServer()
    let lastMs = runtime.wallNowMs()
    for (const byMs of [0, jumpMs, jumpMs, jumpMs]) {
      setClock(byMs)
      const nowMs = runtime.wallNowMs()
      expect(nowMs).toBeGreaterThanOrEqual(lastMs)
      lastMs = nowMs
    }
    expect(Math.round(runtime.clock.systemLeadMs() / HOUR_MS)).toBe(jumpMs / HOUR_MS)
    expect(lastMs).toBeLessThanOrEqual(realNow() + CLOCK_TOLERANCE_MS)
    expect(lastMs).toBeGreaterThanOrEqual(realNow() - SHORT_WAIT_MS)
  })

  it('[SES-29] does not affect deadlines or timers', async () => {
    const { runtime } = newServer()
    const deadline = runtime.deadline(SHORT_WAIT_MS)
    const startedAtMs = runtime.monotonicNowMs()
    setClock(jumpMs)
    await runtime.sleep(1)
    expect(deadline.expired).toBe(false)
    expect(deadline.remainingMs()).toBeGreaterThan(0)
    expect(deadline.remainingMs()).toBeLessThanOrEqual(SHORT_WAIT_MS)
    expect(runtime.monotonicNowMs() - startedAtMs).toBeGreaterThanOrEqual(0)
    expect(runtime.monotonicNowMs() - startedAtMs).toBeLessThan(SHORT_WAIT_MS)
    deadline.dispose()
  })

  it('[SES-29] does not cause any request to end a session early', async () => {
    const server = newServer()
    const { sessionId } = await server.start('u')
    setClock(jumpMs)
    await server.sweep()
    expect((await server.find(sessionId)).status).toBe('active')
    const { session, expiresAtMs: endMs = 0 } = await server.keepAlive(sessionId)
    expect(session.status).toBe('active')
    expect(endMs).toBeGreaterThanOrEqual(
      expiresAtMs({ session: { ...session, status: 'active' } }, SETTINGS) ?? 0,
    )
    await server.sweep()
    expect((await server.exit(sessionId)).status).toBe('exited')
  })

  it('[SES-29] keeps sessions in start order, and keeps exit times after start times', async () => {
    const server = newServer()
    const ids: string[] = []
    const sessions: Session[] = []
    for (const byMs of [0, jumpMs, 0, -jumpMs]) {
      setClock(byMs)
      const session = await server.start('u')
      ids.push(session.sessionId)
      sessions.push(session)
    }
    expect(new Set(ids).size).toBe(ids.length)
    expect(ids.every(isSessionId)).toBe(true)
    const times = sessions.map(({ startedAtMs }) => startedAtMs)
    expect(times).toEqual([...times].sort((a, b) => a - b))
    expect((await server.list('u')).map(({ startedAtMs }) => startedAtMs)).toEqual(times.toReversed())
    for (const { sessionId, startedAtMs } of sessions) {
      const { exitedAtMs } = await server.exit(sessionId)
      expect(exitedAtMs).toBeGreaterThanOrEqual(startedAtMs)
      expect((await server.exit(sessionId)).exitedAtMs).toBe(exitedAtMs)
    }
  })
})

const VERSION_4 = /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/

describe('generated IDs', () => {
  it('are distinct version 4 UUIDs, and consecutive IDs share a prefix', () => {
    const newId = createIdGenerator()
    const ids = Array.from({ length: 20_000 }, newId)
    expect(ids.filter((id) => !VERSION_4.test(id))).toEqual([])
    expect(new Set(ids).size).toBe(ids.length)
    const prefixes = new Set(ids.map((id) => id.slice(0, 8)))
    expect(prefixes.size).toBeGreaterThan(100)
    expect(prefixes.size).toBeLessThan(200)
    expect(new Set(ids.map((id) => id.slice(9))).size).toBe(ids.length)
  })

  it('have different prefixes on different servers', () => {
    expect(createIdGenerator()().slice(0, 8)).not.toBe(createIdGenerator()().slice(0, 8))
  })
})
