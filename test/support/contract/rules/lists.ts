import { describe, expect, it } from '@jest/globals'
import type { ListPosition } from '#src/backend/sessions/ports.ts'
import type { Session } from '#src/backend/sessions/session.ts'
import { readAllPages, type Servers } from '../contract-servers.ts'

const HOUR_MS = 3_600_000

const sessionIds = (sessions: readonly ListPosition[]) => sessions.map((session) => session.sessionId)

/** Sorts newest first, with ties ordered by descending ID. */
function inOrder<T extends ListPosition>(sessions: readonly T[]): T[] {
  return [...sessions].sort((a, b) => b.startedAtMs - a.startedAtMs || (a.sessionId < b.sessionId ? 1 : -1))
}

/** Creates `count` consecutive sessions for one user. Every three share a start time, and the last stays active. */
async function sessionsOfOneUser(servers: Servers, userId: string, count: number): Promise<Session[]> {
  const { first, second, command } = servers
  const { nowMs } = command()
  const sessions: Session[] = []
  for (let index = 0; index < count; index++) {
    const server = index % 2 === 0 ? first : second
    const start = command({ userId, nowMs: nowMs + Math.floor(index / 3) })
    const { session } = await server.start(start)
    const ended = index < count - 1 ? await server.exit(start.sessionId, start.nowMs) : undefined
    sessions.push(ended?.session ?? session)
  }
  return inOrder(sessions)
}

/** Creates active sessions for `count` users in one region. Start times span several hours and include ties. */
async function sessionsInOneRegion(servers: Servers, region: string, count: number): Promise<Session[]> {
  const { first, second, command } = servers
  const { nowMs } = command()
  const starts = Array.from({ length: count }, (_, index) => {
    const startedAtMs = nowMs - (index % 4) * HOUR_MS + (index % 3)
    return (index % 2 === 0 ? first : second).start(command({ region, nowMs: startedAtMs }))
  })
  const sessions = (await Promise.all(starts)).map((result) => result.session)
  await servers.eventually(
    () => second.activeSessions(region),
    (listed) => listed.length === count,
  )
  return inOrder(sessions)
}

export function listRules(servers: () => Servers): void {
  describe("listing a user's sessions", () => {
    it('[SES-15] returns the newest first, and breaks ties by descending ID', async () => {
      const { first, second, newUser } = servers()
      const userId = newUser()
      const sessions = await sessionsOfOneUser(servers(), userId, 8)
      expect(await first.userSessions(userId)).toEqual(sessions)
      expect(await second.userSessions(userId)).toEqual(sessions)
    })

    it('[SES-15] filters by status', async () => {
      const { first, newUser } = servers()
      const userId = newUser()
      const sessions = await sessionsOfOneUser(servers(), userId, 7)
      for (const status of ['active', 'exited', 'expired'] as const) {
        for (const limit of [2, 100]) {
          const listed = await readAllPages((after) => first.listByUser({ userId, status, limit, ...after }))
          expect(listed).toEqual(sessions.filter((session) => session.status === status))
        }
      }
    })

    it('[SES-15] never returns a page that exceeds the limit', async () => {
      const { first, newUser } = servers()
      const userId = newUser()
      const sessions = await sessionsOfOneUser(servers(), userId, 7)
      for (const limit of [1, 3, 7, 100]) {
        const listed = await readAllPages(async (after) => {
          const page = await first.listByUser({ userId, limit, ...after })
          expect(page.sessions.length).toBeLessThanOrEqual(limit)
          return page
        })
        expect(listed).toEqual(sessions)
      }
    })

    it('[SES-15] returns each session once, even if sessions start and end between pages', async () => {
      const { first, second, command, newUser } = servers()
      const userId = newUser()
      const sessions = await sessionsOfOneUser(servers(), userId, 12)
      let active: Session | undefined = sessions.find((session) => session.status === 'active')
      const listed = await readAllPages(
        (after) => first.listByUser({ userId, limit: 3, ...after }),
        async () => {
          if (!active) throw new Error('the user has an active session')
          await second.exit(active.sessionId, active.startedAtMs + 1)
          const start = command({ userId, nowMs: active.startedAtMs + HOUR_MS })
          active = (await second.start(start)).session
        },
      )
      expect(sessionIds(listed)).toEqual(sessionIds(sessions))
    })

    it('[SES-15] returns an empty list for an unknown user', async () => {
      const { first, newUser } = servers()
      expect(await first.userSessions(newUser())).toEqual([])
    })
  })

  describe("listing a region's active sessions", () => {
    it('[SES-15] returns pages newest first, and breaks ties by descending ID', async () => {
      const { first, newRegion } = servers()
      const region = newRegion()
      const sessions = await sessionsInOneRegion(servers(), region, 20)
      for (const limit of [1, 6, 20, 100]) {
        const listed = await readAllPages(async (after) => {
          const page = await first.listActive({ region, limit, ...after })
          expect(page.sessions.length).toBeLessThanOrEqual(limit)
          return page
        })
        expect(listed).toEqual(sessions)
      }
    })

    it('[SES-15] excludes ended sessions and sessions in other regions', async () => {
      const { first, second, command, newRegion, eventually } = servers()
      const region = newRegion()
      const sessions = await sessionsInOneRegion(servers(), region, 9)
      await first.start(command({ region: `${region}-2` }))
      const [left, kept] = [sessions.slice(0, 4), sessions.slice(4)]
      for (const session of left) await second.exit(session.sessionId, session.startedAtMs + 1)
      for (const server of [first, second]) {
        const count = await eventually(
          () => server.countActive(region),
          (value) => value === kept.length,
        )
        expect(count).toBe(kept.length)
        const listed = await eventually(
          () => server.activeSessions(region),
          (value) => value.length === kept.length,
        )
        expect(listed).toEqual(kept)
      }
    })

    it('[SES-15] counts each session once, even if start and exit requests are retried', async () => {
      const { first, second, command, newRegion, eventually } = servers()
      const region = newRegion()
      const [one, two] = [command({ region }), command({ region })]
      for (const server of [first, second, first]) {
        await server.start(one)
        await server.start(two)
        await server.start(command({ region, userId: one.userId }))
      }
      for (const server of [second, first]) await server.exit(one.sessionId, one.nowMs)
      await second.start(one)
      const count = await eventually(
        () => first.countActive(region),
        (value) => value === 1,
      )
      expect(count).toBe(1)
    })

    it('[SES-15] returns each session once, even if sessions start and end between pages', async () => {
      const { first, second, command, newRegion } = servers()
      const region = newRegion()
      const sessions = await sessionsInOneRegion(servers(), region, 16)
      const stay = sessions.filter((_, index) => index % 3 !== 0)
      const leaving = sessions.filter((_, index) => index % 3 === 0)
      const listed = await readAllPages(
        (after) => first.listActive({ region, limit: 3, ...after }),
        async () => {
          // Alternate between both ends of the list, to end sessions both before and after the cursor.
          const removed = leaving.length % 2 === 0 ? leaving.shift() : leaving.pop()
          if (removed) await second.exit(removed.sessionId, removed.startedAtMs + 1)
          await second.start(command({ region, nowMs: command().nowMs + HOUR_MS }))
        },
      )
      const ids = sessionIds(listed)
      expect(ids).toEqual([...new Set(ids)])
      expect(ids.filter((id) => stay.some((session) => session.sessionId === id))).toEqual(sessionIds(stay))
    })

    it('[SES-15] returns an empty list for an unknown region', async () => {
      const { first, newRegion } = servers()
      const region = newRegion()
      expect(await first.countActive(region)).toBe(0)
      expect(await first.activeSessions(region)).toEqual([])
    })
  })
}
