import { describe, expect, it } from '@jest/globals'
import { ActiveSessionExistsError } from '#src/backend/sessions/errors.ts'
import type { Session, SessionPolicy } from '#src/backend/sessions/session.ts'
import { type OpenStores, useServers } from '../contract-servers.ts'
import { bulkErasureRules, restartAfterErasureRules } from './deletions.ts'
import { settled, times } from './parallel.ts'

const PARALLEL = 60

const useServersWithPolicy = (open: OpenStores, policy: SessionPolicy) =>
  useServers(open, { policy, ttlMs: 0 })

const filterActive = (sessions: readonly Session[]) => sessions.filter(({ status }) => status === 'active')

export function policyRules(open: OpenStores): void {
  rejectRules(open)
  replaceRules(open)
  allowRules(open)
}

function rejectRules(open: OpenStores): void {
  describe('the reject policy', () => {
    const servers = useServersWithPolicy(open, 'reject')
    restartAfterErasureRules(servers)

    it('[SES-22] rejects a start request on any server if the user has an active session, and identifies that session', async () => {
      const { first, second, command } = servers()
      const { session } = await first.start(command())
      const { failures } = await settled([second.start(command({ userId: session.userId }))])
      expect(failures).toEqual([expect.any(ActiveSessionExistsError)])
      expect(failures[0]).toMatchObject({ session })
      expect(await first.userSessions(session.userId)).toEqual([session])
    })

    it('[SES-22] lets the user start a new session after exiting', async () => {
      const { first, second, command } = servers()
      const { session } = await first.start(command())
      await second.exit(session.sessionId, session.startedAtMs + 1)
      const next = command({ userId: session.userId, nowMs: session.startedAtMs + 2 })
      expect(await second.start(next)).toMatchObject({ outcome: 'created' })
    })

    it('[SES-4] never treats a retried start request as a conflict, whether its session is active or ended', async () => {
      const { first, second, command } = servers()
      const start = command({ mayRepeat: true })
      const { session } = await first.start(start)
      expect(await second.start(start)).toEqual({ outcome: 'repeated', session })
      const ended = await first.exit(session.sessionId, session.startedAtMs + 1)
      await first.start(command({ userId: start.userId, nowMs: start.nowMs + 2 }))
      expect(await second.start(start)).toEqual({ outcome: 'repeated', session: ended?.session })
    })

    it(`[SES-2] accepts one of ${PARALLEL} concurrent start requests on two servers and rejects the rest`, async () => {
      const { first, second, command, newUser } = servers()
      const userId = newUser()
      const { values, failures } = await settled(
        times(PARALLEL, (index) => (index % 2 === 0 ? first : second).start(command({ userId }))),
      )
      expect(values).toHaveLength(1)
      expect(values[0]).toMatchObject({ outcome: 'created' })
      expect(failures).toHaveLength(PARALLEL - 1)
      for (const failure of failures) expect(failure).toMatchObject({ session: values[0]?.session })
      expect(await second.userSessions(userId)).toEqual([values[0]?.session])
    })
  })
}

function replaceRules(open: OpenStores): void {
  describe('the replace policy', () => {
    const servers = useServersWithPolicy(open, 'replace')
    restartAfterErasureRules(servers)

    it("[SES-23] atomically ends the user's session and creates a new one", async () => {
      const { first, second, command, newRegion } = servers()
      const { session: old } = await first.start(command())
      const next = command({ userId: old.userId, region: newRegion(), nowMs: old.startedAtMs + 10 })
      const { outcome, session, ended } = await second.start(next)
      expect({ outcome, session }).toMatchObject({
        outcome: 'created',
        session: { sessionId: next.sessionId, region: next.region, status: 'active', version: 1 },
      })
      expect(ended).toEqual({ ...old, status: 'exited', exitedAtMs: next.nowMs, version: 2 })
      expect(await first.userSessions(old.userId)).toEqual([session, ended])
      expect(await second.find(old.sessionId)).toEqual(ended)
      expect(await first.activeSessions(old.region)).toEqual([])
      expect(await first.activeSessions(next.region)).toEqual([session])
    })

    it('[SES-3] reports the time of the replacement as the exit time of a replaced session', async () => {
      const { first, second, command } = servers()
      const { session: old } = await first.start(command())
      const { ended } = await second.start(command({ userId: old.userId, nowMs: old.startedAtMs + 10 }))
      const response = await second.exit(old.sessionId, old.startedAtMs + 500)
      expect(response).toEqual({ outcome: 'repeated', session: ended })
    })

    it('[SES-4] does not replace a session when a start request is retried, even if the original session has been replaced', async () => {
      const { first, second, command } = servers()
      const start = command({ mayRepeat: true })
      const { session } = await first.start(start)
      expect(await second.start({ ...start, nowMs: start.nowMs + 5 })).toEqual({
        outcome: 'repeated',
        session,
      })
      const next = await second.start(command({ userId: start.userId, nowMs: start.nowMs + 10 }))
      expect(await first.start({ ...start, nowMs: start.nowMs + 20 })).toEqual({
        outcome: 'repeated',
        session: next.ended,
      })
      expect(await first.userSessions(start.userId)).toEqual([next.session, next.ended])
    })

    it(`[SES-2] leaves exactly one session active after ${PARALLEL} concurrent start requests on two servers`, async () => {
      const { first, second, command, newUser } = servers()
      const userId = newUser()
      const results = await Promise.all(
        times(PARALLEL, (index) => (index % 2 === 0 ? first : second).start(command({ userId }))),
      )
      for (const { outcome } of results) expect(outcome).toBe('created')
      const sessions = await second.userSessions(userId)
      expect(sessions).toHaveLength(PARALLEL)
      expect(filterActive(sessions)).toHaveLength(1)
      const replaced = results.flatMap(({ ended }) => ended?.sessionId ?? [])
      expect(new Set(replaced).size).toBe(PARALLEL - 1)
    })

    it('[SES-3] ends the session once, with one exit time, when a replacement races with an exit', async () => {
      const { first, second, command } = servers()
      await Promise.all(
        times(25, async () => {
          const old = command()
          await first.start(old)
          const next = command({ userId: old.userId, nowMs: old.nowMs + 2 })
          const [started, exited] = await Promise.all([
            second.start(next),
            first.exit(old.sessionId, old.nowMs + 1),
          ])
          expect(started).toMatchObject({ outcome: 'created', session: { sessionId: next.sessionId } })
          const stored = await second.find(old.sessionId)
          expect(exited?.session).toEqual(stored)
          expect(started.ended ?? stored).toEqual(stored)
          expect(await first.userSessions(old.userId)).toEqual([started.session, stored])
        }),
      )
    })

    it('[SES-4] creates each session once when start requests race with their own retries', async () => {
      const { first, second, command, newUser } = servers()
      const userId = newUser()
      const starts = times(20, () => command({ userId, mayRepeat: true }))
      const results = await Promise.all(
        starts.flatMap((start) => [first.start(start), second.start(start), first.start(start)]),
      )
      const created = results.filter(({ outcome }) => outcome === 'created')
      expect(new Set(created.map(({ session }) => session.sessionId)).size).toBe(starts.length)
      expect(created).toHaveLength(starts.length)
      expect(filterActive(await second.userSessions(userId))).toHaveLength(1)
    })
  })
}

function allowRules(open: OpenStores): void {
  describe('the allow policy', () => {
    const servers = useServersWithPolicy(open, 'allow')
    restartAfterErasureRules(servers)
    bulkErasureRules(servers)

    it("[SES-2] creates a session for every start request, regardless of the user's other sessions", async () => {
      const { first, second, command, newUser, newRegion } = servers()
      const [userId, region] = [newUser(), newRegion()]
      const results = await Promise.all(
        times(20, (index) =>
          (index % 2 === 0 ? first : second).start(command({ userId, region, mayRepeat: index % 3 === 0 })),
        ),
      )
      for (const { outcome } of results) expect(outcome).toBe('created')
      const ids = new Set(results.map(({ session }) => session.sessionId))
      expect(new Set((await first.userSessions(userId)).map(({ sessionId }) => sessionId))).toEqual(ids)
      expect(new Set((await second.activeSessions(region)).map(({ sessionId }) => sessionId))).toEqual(ids)
    })

    it('[SES-2] ends only the requested session on exit, regardless of how the session was created', async () => {
      const { first, second, command } = servers()
      for (const mayRepeat of [false, true]) {
        const { session } = await first.start(command({ mayRepeat }))
        const other = await second.start(command({ userId: session.userId, mayRepeat }))
        const exits = await Promise.all(
          times(20, (index) =>
            (index % 2 === 0 ? first : second).exit(session.sessionId, session.startedAtMs + index),
          ),
        )
        expect(exits.filter((exit) => exit?.outcome === 'ended')).toHaveLength(1)
        const stored = await second.find(session.sessionId)
        expect(stored).toMatchObject({ status: 'exited', version: 2 })
        for (const exit of exits) expect(exit?.session).toEqual(stored)
        expect(await first.find(other.session.sessionId)).toEqual(other.session)
      }
    })

    it('[SES-4] returns the same session for every retry with an idempotency key, even after the exit', async () => {
      const { first, second, command } = servers()
      const start = command({ mayRepeat: true })
      const results = await Promise.all(times(20, (index) => (index % 2 === 0 ? first : second).start(start)))
      expect(results.filter(({ outcome }) => outcome === 'created')).toHaveLength(1)
      for (const { session } of results) expect(session).toEqual(results[0]?.session)
      const ended = await second.exit(start.sessionId, start.nowMs + 1)
      expect(await first.start(start)).toEqual({ outcome: 'repeated', session: ended?.session })
    })

    it('[SES-4] returns the original session when a start request without an idempotency key is retried on another server', async () => {
      const { first, second, command, newRegion } = servers()
      const start = command()
      const { session } = await first.start(start)
      const again = {
        ...start,
        region: newRegion(),
        nowMs: start.nowMs + 7,
        idFrom: 'elsewhere',
        mayRepeat: true,
      } as const
      expect(await second.start(again)).toEqual({ outcome: 'repeated', session })
      expect(await second.userSessions(start.userId)).toEqual([session])
    })
  })
}
