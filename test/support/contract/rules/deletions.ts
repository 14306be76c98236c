import { describe, expect, it } from '@jest/globals'
import { type Session, sessionIdForKey } from '#src/backend/sessions/session.ts'
import { type OpenStores, type Servers, useServers } from '../contract-servers.ts'
import { times } from './parallel.ts'

const RACES = 10
/** Enough sessions that an erasure needs more than one page in every store. */
const MANY_SESSIONS = 210

export function deletionRules(open: OpenStores): void {
  describe('erasure and retention', () => {
    const servers = useServers(open, { policy: 'resume', ttlMs: 600_000 })
    retentionRules(servers)
    erasureRules(servers)
    erasureRaces(servers)
    restartAfterErasureRules(servers)
  })
}

async function expectDeleted({ first, eventually }: Servers, sessions: readonly Session[]): Promise<void> {
  // Check the counts first, because a lookup or a list would repair what the deletion missed.
  for (const region of new Set(sessions.map((session) => session.region))) {
    const count = () => first.countActive(region)
    expect(await eventually(count, (active) => active === 0)).toBe(0)
    expect(await first.activeSessions(region)).toEqual([])
  }
  const leftovers = sessions.map(async ({ sessionId }) => [
    (await first.find(sessionId)) ?? [],
    await first.listRelocations(sessionId),
  ])
  expect((await Promise.all(leftovers)).flat(2)).toEqual([])
}

function erasureRules(servers: () => Servers): void {
  it("[DEL-1] deletes a user's ended, relocated and active sessions, and returns the active one", async () => {
    const { first, second, command, newRegion, newUser } = servers()
    const userId = newUser()
    const { session: ended } = await first.start(command({ userId }))
    await first.relocate(ended.sessionId, newRegion())
    await first.exit(ended.sessionId, ended.startedAtMs + 1)
    const { session: started } = await first.start(command({ userId }))
    const { sessionId, startedAtMs } = started
    const active = (await first.relocate(sessionId, newRegion()))?.session ?? started
    await first.keepAlive(sessionId, startedAtMs + 1)

    expect(await second.eraseUser(userId)).toMatchObject([{ sessionId, region: active.region, epoch: 1 }])
    await expectDeleted(servers(), [ended, started, active])
    expect(await first.userSessions(userId)).toEqual([])
    expect(await first.keepAlive(sessionId, startedAtMs + 2)).toBeUndefined()
    expect(await first.relocate(sessionId, newRegion())).toBeUndefined()
    expect(await first.exit(sessionId, startedAtMs + 2)).toBeUndefined()
  })

  it('[DEL-1] does not affect other users, and is idempotent', async () => {
    const { first, second, command, newUser, eventually } = servers()
    const { userId, region } = (await first.start(command())).session
    const { session: neighbor } = await first.start(command({ userId: `${userId}2`, region }))
    expect(await second.eraseUser(userId)).toHaveLength(1)
    for (const absent of [userId, newUser(), '', '\ud800']) expect(await first.eraseUser(absent)).toEqual([])
    const count = () => first.countActive(region)
    expect(await eventually(count, (active) => active === 1)).toBe(1)
    expect(await first.activeSessions(region)).toEqual([neighbor])
    expect(await first.userSessions(neighbor.userId)).toEqual([neighbor])
  })
}

function erasureRaces(servers: () => Servers): void {
  it.each(['relocate', 'exit', 'erasure'])(
    '[DEL-2] deletes a session despite a concurrent %s',
    async (rival) => {
      const { first, second, command, newRegion } = servers()
      const [region, to] = [newRegion(), newRegion()]
      const races = times(RACES, async () => {
        const { session } = await first.start(command({ region }))
        const { userId, sessionId, startedAtMs } = session
        await Promise.all([
          second.eraseUser(userId),
          rival === 'relocate' && first.relocate(sessionId, to),
          rival === 'exit' && first.exit(sessionId, startedAtMs + 1),
          rival === 'erasure' && first.eraseUser(userId),
        ])
        return [session, { ...session, region: to }]
      })
      await expectDeleted(servers(), (await Promise.all(races)).flat())
    },
  )

  it('[DEL-2] either deletes a concurrently started session or leaves it usable', async () => {
    const { first, second, command } = servers()
    const races = times(RACES, async () => {
      const { userId, sessionId, startedAtMs } = (await first.start(command())).session
      await first.exit(sessionId, startedAtMs)
      const [, { session }] = await Promise.all([second.eraseUser(userId), first.start(command({ userId }))])
      const found = await second.find(session.sessionId)
      expect(await second.userSessions(userId)).toEqual(found ? [session] : [])
      expect(await second.start(command({ userId }))).toMatchObject({
        outcome: found ? 'resumed' : 'created',
      })
    })
    await Promise.all(races)
  })
}

/** These rules hold under every policy. */
export function restartAfterErasureRules(servers: () => Servers): void {
  it.each([
    ['without an idempotency key', false],
    ['with the same idempotency key', true],
  ])('[DEL-1] lets an erased user start a new session %s', async (_name, hasKey) => {
    const { first, second, command, newUser, newRegion } = servers()
    const [userId, region] = [newUser(), newRegion()]
    const key = hasKey && { sessionId: sessionIdForKey(userId, 'key'), mayRepeat: true }
    const { session: erased } = await first.start(command({ userId, region, ...key }))
    await first.relocate(erased.sessionId, newRegion())
    await second.eraseUser(userId)

    const restart = command({ userId, region, nowMs: erased.startedAtMs + 1, ...key })
    const { outcome, session } = await first.start(restart)
    expect({ outcome, ...session }).toMatchObject({
      outcome: 'created',
      startedAtMs: restart.nowMs,
      epoch: 0,
    })
    expect(await second.find(session.sessionId)).toEqual(session)
    expect(await second.userSessions(userId)).toEqual([session])
    expect(await second.activeSessions(region)).toEqual([session])
    expect(await second.listRelocations(session.sessionId)).toEqual([])
    expect(await second.exit(session.sessionId, restart.nowMs)).toMatchObject({ outcome: 'ended' })
  })
}

/** Needs the `allow` policy. */
export function bulkErasureRules(servers: () => Servers): void {
  it('[DEL-1] erases a user who has hundreds of sessions', async () => {
    const { first, second, command, newUser, newRegion } = servers()
    const user = { userId: newUser(), region: newRegion() }
    const starts = await Promise.all(times(MANY_SESSIONS, () => first.start(command(user))))
    expect(await second.eraseUser(user.userId)).toHaveLength(MANY_SESSIONS)
    await expectDeleted(servers(), starts.map(({ session }) => session).slice(0, RACES))
    expect(await first.userSessions(user.userId)).toEqual([])
  })
}

function retentionRules(servers: () => Servers): void {
  /** Old enough that no other test's session ends before it. */
  const cutoffMs = Date.UTC(2020, 0, 1)
  const startAndExit = async (exitedAtMs: number, overrides = {}) => {
    const { first, command } = servers()
    const { session } = await first.start(command({ nowMs: exitedAtMs - 10, ...overrides }))
    return (await first.exit(session.sessionId, exitedAtMs))?.session ?? session
  }

  it('[DEL-6] deletes only the sessions that ended before the cutoff, page by page', async () => {
    const { first, second, command, newRegion } = servers()
    const due = await Promise.all(times(7, () => startAndExit(cutoffMs - 1)))
    const { session: relocated } = await first.start(command({ nowMs: cutoffMs - 10 }))
    await first.relocate(relocated.sessionId, newRegion(), { nowMs: cutoffMs - 9 })
    await first.exit(relocated.sessionId, cutoffMs - 8)
    const recent = await startAndExit(cutoffMs, { userId: relocated.userId, nowMs: cutoffMs - 20 })
    const { session: active } = await first.start(command({ nowMs: cutoffMs - 10 }))

    expect(await second.deleteEnded(cutoffMs, 2)).toBe(8)
    await expectDeleted(servers(), [...due, relocated])
    expect(await first.userSessions(relocated.userId)).toEqual([recent])
    expect(await first.find(active.sessionId, cutoffMs)).toEqual(active)
    expect(await second.deleteEnded(cutoffMs)).toBe(0)
  })

  it("[DEL-6] keeps the user's current session active when it deletes an earlier session", async () => {
    const { first, second, command } = servers()
    const { userId } = await startAndExit(cutoffMs - 1)
    const { session } = await first.start(command({ userId }))
    expect(await second.deleteEnded(cutoffMs)).toBe(1)
    expect(await second.start(command({ userId }))).toEqual({ outcome: 'resumed', session })
    expect(await second.userSessions(userId)).toEqual([session])
  })

  it('[DEL-6] lets the idempotency key of a deleted session create a new session', async () => {
    const { first, second, command, newUser } = servers()
    const userId = newUser()
    const key = { userId, sessionId: sessionIdForKey(userId, 'key'), mayRepeat: true }
    const ended = await startAndExit(cutoffMs - 1, key)
    expect(await first.start(command(key))).toMatchObject({ session: ended })
    await second.deleteEnded(cutoffMs)
    const { outcome, session } = await first.start(command(key))
    expect([outcome, session.status]).toEqual(['created', 'active'])
    expect(await second.find(key.sessionId)).toEqual(session)
    expect(await second.userSessions(userId)).toEqual([session])
  })
}
