import { describe, expect, it } from '@jest/globals'
import { RegionFullError, SessionIdTakenError } from '#src/backend/sessions/errors.ts'
import type { Servers } from '../contract-servers.ts'

export function startAndExitRules(servers: () => Servers): void {
  describe('starting a session', () => {
    it('[SES-14] creates an active session with exactly the requested values', async () => {
      const { first, command } = servers()
      const start = command()
      const expected = {
        sessionId: start.sessionId,
        userId: start.userId,
        region: start.region,
        startedAtMs: start.nowMs,
        status: 'active',
        epoch: 0,
        version: 1,
      }
      expect(await first.start(start)).toEqual({ outcome: 'created', session: expected })
      expect(await first.find(start.sessionId)).toEqual(expected)
    })

    it('[PLC-16] returns an existing session in a full region, but does not create one', async () => {
      const { first, second, command } = servers()
      const start = command()
      await expect(first.start({ ...start, existingOnly: true })).rejects.toThrow(RegionFullError)
      expect(await first.find(start.sessionId)).toBeUndefined()
      const { session } = await first.start(start)
      const again = command({ userId: start.userId, existingOnly: true })
      expect(await second.start(again)).toEqual({ outcome: 'resumed', session })
    })

    it('[SES-14] makes the session visible on another server immediately', async () => {
      const { first, second, command } = servers()
      const start = command()
      const { session } = await first.start(start)
      expect(await second.find(start.sessionId)).toEqual(session)
      expect(await second.userSessions(start.userId)).toEqual([session])
    })

    it("[SES-11] resumes the user's active session, on any server and for any region", async () => {
      const { first, second, command, newRegion } = servers()
      const start = command()
      const { session } = await first.start(start)
      for (const server of [first, second]) {
        const again = command({ userId: start.userId, region: newRegion(), nowMs: start.nowMs + 5 })
        expect(await server.start(again)).toEqual({ outcome: 'resumed', session })
        expect(await server.find(again.sessionId)).toBeUndefined()
      }
      expect(await first.userSessions(start.userId)).toEqual([session])
    })

    it('[SES-4] returns the same session for a retry with the same ID, regardless of region and time', async () => {
      const { first, second, command, newRegion } = servers()
      const start = command()
      const { session } = await first.start(start)
      const retry = {
        ...start,
        region: newRegion(),
        nowMs: start.nowMs + 1000,
        idFrom: 'elsewhere' as const,
      }
      expect(await second.start(retry)).toEqual({ outcome: 'repeated', session })
      expect(await first.start(start)).toEqual({ outcome: 'repeated', session })
    })

    it('[SES-4] returns the ended session for a retry after the exit, without reviving it', async () => {
      const { first, second, command } = servers()
      const start = command()
      await first.start(start)
      const ended = await first.exit(start.sessionId, start.nowMs + 10)
      for (const server of [second, first]) {
        expect(await server.start({ ...start, nowMs: start.nowMs + 20 })).toEqual({
          outcome: 'repeated',
          session: ended?.session,
        })
      }
      expect(await second.userSessions(start.userId)).toEqual([ended?.session])
      expect(await first.start(command({ userId: start.userId }))).toMatchObject({ outcome: 'created' })
    })

    it("[SES-4] does not affect the user's new session when an old start request is retried", async () => {
      const { first, second, command } = servers()
      const old = command()
      await first.start(old)
      await first.exit(old.sessionId, old.nowMs + 1)
      const { session } = await second.start(command({ userId: old.userId, nowMs: old.nowMs + 2 }))
      expect(await first.start(old)).toMatchObject({
        outcome: 'repeated',
        session: { sessionId: old.sessionId, status: 'exited' },
      })
      expect(await first.find(session.sessionId)).toEqual(session)
      expect(await first.start(command({ userId: old.userId }))).toEqual({ outcome: 'resumed', session })
    })

    it('[SES-2] creates a new session after an exit', async () => {
      const { first, second, command } = servers()
      const old = command()
      await first.start(old)
      await second.exit(old.sessionId, old.nowMs + 1)
      const next = command({ userId: old.userId, nowMs: old.nowMs + 2 })
      expect(await first.start(next)).toMatchObject({
        outcome: 'created',
        session: { sessionId: next.sessionId, status: 'active', startedAtMs: next.nowMs, version: 1 },
      })
    })

    it('[SES-18] creates the session with an unused ID supplied by another server', async () => {
      const { first, command } = servers()
      const start = command({ idFrom: 'elsewhere' })
      expect(await first.start(start)).toMatchObject({
        outcome: 'created',
        session: { sessionId: start.sessionId },
      })
      expect(await first.start(start)).toMatchObject({ outcome: 'repeated' })
    })

    it("[SES-18] rejects another user's session ID without side effects", async () => {
      const { first, second, command } = servers()
      const owner = command()
      const { session } = await first.start(owner)
      const intruder = command({ sessionId: owner.sessionId, idFrom: 'elsewhere' })
      await expect(second.start(intruder)).rejects.toBeInstanceOf(SessionIdTakenError)
      expect(await first.find(owner.sessionId)).toEqual(session)
      expect(await second.userSessions(intruder.userId)).toEqual([])

      const ended = await first.exit(owner.sessionId, owner.nowMs + 1)
      await expect(first.start(intruder)).rejects.toBeInstanceOf(SessionIdTakenError)
      expect(await second.find(owner.sessionId)).toEqual(ended?.session)
      expect(await second.start(command({ userId: intruder.userId }))).toMatchObject({ outcome: 'created' })
    })
  })

  describe('ending a session', () => {
    it('[SES-3] ends the session, and returns the same result for every later exit on any server', async () => {
      const { first, second, command } = servers()
      const start = command()
      const { session } = await first.start(start)
      const ended = { ...session, status: 'exited', exitedAtMs: start.nowMs + 50, version: 2 }
      expect(await first.exit(start.sessionId, start.nowMs + 50)).toEqual({
        outcome: 'ended',
        session: ended,
      })
      for (const [server, laterMs] of [
        [second, 5000],
        [first, -5000],
        [second, 0],
      ] as const) {
        const response = await server.exit(start.sessionId, start.nowMs + laterMs)
        expect(response).toEqual({ outcome: 'repeated', session: ended })
      }
      expect(await second.find(start.sessionId)).toEqual(ended)
    })

    it('[SES-3] never records an exit time before the start time, regardless of clock skew', async () => {
      const { first, second, command } = servers()
      const start = command()
      await first.start(start)
      const response = await second.exit(start.sessionId, start.nowMs - 3_600_000)
      expect(response).toMatchObject({ outcome: 'ended', session: { exitedAtMs: start.nowMs } })
      expect(await first.find(start.sessionId)).toMatchObject({ exitedAtMs: start.nowMs })
    })

    it('returns no session for an unknown ID, as does a lookup', async () => {
      const { first, second, runtime } = servers()
      const unknown = runtime.newId()
      expect(await first.exit(unknown, 1)).toBeUndefined()
      expect(await second.find(unknown)).toBeUndefined()
      expect(await first.find(unknown)).toBeUndefined()
    })
  })
}
