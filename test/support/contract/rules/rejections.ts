import { describe, expect, it } from '@jest/globals'
import type { Deadline } from '#src/base/runtime-port.ts'
import { OperatingError } from '#src/base/errors.ts'
import type { StartCommand } from '#src/backend/sessions/decide.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import type { Servers } from '../contract-servers.ts'

/**
 * How long after its deadline a call may settle. A pause in this process delays both timers equally, so it does not
 * count.
 */
const GRACE_MS = 2000

/** Lists every store method. The start would create a session, and the exit would end one. */
function allStoreCalls(start: StartCommand, active: StartCommand) {
  return {
    start: (store: SessionStore, deadline: Deadline) => store.start(start, deadline),
    exit: (store: SessionStore, deadline: Deadline) => store.exit(active.sessionId, active.nowMs, deadline),
    keepAlive: (store: SessionStore, deadline: Deadline) =>
      store.keepAlive(active.sessionId, active.nowMs, deadline),
    find: (store: SessionStore, deadline: Deadline) => store.find(active.sessionId, active.nowMs, deadline),
    listByUser: (store: SessionStore, deadline: Deadline) =>
      store.listByUser({ userId: active.userId, nowMs: active.nowMs, limit: 10 }, deadline),
    listActive: (store: SessionStore, deadline: Deadline) =>
      store.listActive({ region: active.region, nowMs: active.nowMs, limit: 10 }, deadline),
    countActive: (store: SessionStore, deadline: Deadline) => store.countActive(active.region, deadline),
    activeRegions: (store: SessionStore, deadline: Deadline) => store.activeRegions(deadline),
    expireDue: (store: SessionStore, deadline: Deadline) =>
      store.expireDue({ region: active.region, nowMs: active.nowMs, graceMs: 0, limit: 10 }, deadline),
    check: (store: SessionStore, deadline: Deadline) => store.check(deadline),
  }
}

const captureError = (work: Promise<unknown>): Promise<unknown> =>
  work.then(
    () => undefined,
    (error: unknown) => error,
  )

/** The call may succeed or fail. If its error rules out a write, the data must never appear. */
async function expectNoWriteOnFailure(
  servers: Servers,
  start: StartCommand,
  failure: unknown,
): Promise<void> {
  if (failure !== undefined) expect(failure).toBeInstanceOf(OperatingError)
  if (!(failure instanceof OperatingError) || failure.stateChanged !== 'no') {
    const { session } = await servers.second.start(start)
    expect(session).toMatchObject({ sessionId: start.sessionId, userId: start.userId })
    return
  }
  const next = servers.command({ userId: start.userId })
  expect(await servers.first.start(next)).toMatchObject({ outcome: 'created' })
  expect(await servers.second.find(start.sessionId)).toBeUndefined()
}

export function rejectionRules(servers: () => Servers): void {
  describe('deadlines', () => {
    for (const how of ['passed', 'cancelled'] as const) {
      it(`[SES-19] a call fails immediately without writing if its deadline has already been ${how}`, async () => {
        const { first, second, command, runtime } = servers()
        const active = command()
        const { session } = await first.start(active)
        const start = command()
        for (const [name, call] of Object.entries(allStoreCalls(start, active))) {
          const deadline = runtime.deadline(how === 'passed' ? 0 : 60_000)
          if (how === 'cancelled') deadline.cancel('the caller is gone')
          const failure = await captureError(call(first.store, deadline))
          deadline.dispose()
          expect({ name, failure }).toEqual({ name, failure: expect.any(OperatingError) })
          expect(failure).toMatchObject({ stateChanged: 'no' })
        }
        expect(await second.find(start.sessionId)).toBeUndefined()
        expect(await second.find(active.sessionId)).toEqual(session)
        expect(await second.start({ ...start })).toMatchObject({ outcome: 'created' })
      })
    }

    it('[SES-19] a canceled call reports that nothing was stored only if that is true', async () => {
      const { first, command, runtime } = servers()
      const attempts = Array.from({ length: 24 }, async (_, index) => {
        const start = command()
        const deadline = runtime.deadline(20_000)
        const call = captureError(first.store.start(start, deadline))
        if (index % 4 > 0) await runtime.sleep(index % 4)
        deadline.cancel('the caller is gone')
        return { start, failure: await call }
      })
      for (const { start, failure } of await Promise.all(attempts)) {
        await expectNoWriteOnFailure(servers(), start, failure)
      }
    })

    it('[SES-19] calls with short deadlines finish on time and report accurate outcomes under load', async () => {
      const { first, command, runtime } = servers()
      const attempts = Array.from({ length: 60 }, async (_, index) => {
        const start = command()
        const ms = 1 + (index % 6)
        const deadline = runtime.deadline(ms)
        const grace = runtime.deadline(ms + GRACE_MS)
        const failure = await captureError(first.store.start(start, deadline))
        expect(grace.signal.aborted).toBe(false)
        grace.dispose()
        deadline.dispose()
        return { start, failure }
      })
      for (const { start, failure } of await Promise.all(attempts)) {
        await expectNoWriteOnFailure(servers(), start, failure)
      }
    })
  })

  describe('readiness and closing', () => {
    it('[HTTP-28] a healthy store passes its readiness check', async () => {
      const { first } = servers()
      await expect(first.check()).resolves.toBeUndefined()
    })

    it('[SES-19] closing settles every pending call and keeps acknowledged writes', async () => {
      const { first, open, command } = servers()
      const closing = await open()
      const starts = Array.from({ length: 30 }, () => command())
      const results = starts.map(async (start) => ({
        start,
        failure: await captureError(closing.start(start)),
      }))
      await closing.store.close()
      for (const { start, failure } of await Promise.all(results)) {
        if (failure === undefined) expect(await first.find(start.sessionId)).toBeDefined()
        else await expectNoWriteOnFailure(servers(), start, failure)
      }
    })

    it('[SES-19] a closed store rejects every call and can be closed again', async () => {
      const { open, command, runtime } = servers()
      const closed = await open()
      const active = command()
      await closed.start(active)
      await closed.store.close()
      for (const call of Object.values(allStoreCalls(command(), active))) {
        const deadline = runtime.deadline(20_000)
        expect(await captureError(call(closed.store, deadline))).toBeInstanceOf(StoreUnavailableError)
        deadline.dispose()
      }
      await expect(closed.store.close()).resolves.toBeUndefined()
    })
  })
}
