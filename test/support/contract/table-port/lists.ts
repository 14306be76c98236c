import { describe, expect, it } from '@jest/globals'
import type { ListPosition } from '#src/backend/sessions/ports.ts'
import type { ActiveSession } from '#src/backend/sessions/session.ts'
import { bucketFor } from '#src/backend/storage/cassandra/sessions/active-list.ts'
import type { Bucket, PlainWrite } from '#src/backend/storage/cassandra/sessions/table-port.ts'
import { ended, type Tables } from './tables.ts'

function positions(sessions: readonly ListPosition[]): ListPosition[] {
  return sessions
    .map(({ startedAtMs, sessionId }) => ({ startedAtMs, sessionId }))
    .toSorted((a, b) => b.startedAtMs - a.startedAtMs || (a.sessionId < b.sessionId ? 1 : -1))
}

export function listRules({ call, newSession }: Tables): void {
  const createSessions = (count: number, overrides: Partial<ActiveSession>) => {
    const { startedAtMs } = newSession()
    // Every two entries share a start time.
    return Array.from({ length: count }, (_, index) =>
      newSession({ ...overrides, startedAtMs: startedAtMs + 10 * Math.floor(index / 2) }),
    )
  }

  describe('lists', () => {
    it("[SIM-10] each of a session's list rows can be read individually", async () => {
      const session = newSession()
      const bucket = bucketFor(session)
      const writeAndRead = async (row: PlainWrite, timestampUs = 100) => {
        await call((tables) => tables.write([row], timestampUs))
        return call((tables) => tables.readListRows(session, bucket))
      }
      const neighbor = { ...session, sessionId: newSession().sessionId }
      const none = { isInUserList: false, isInActiveList: false, regionRowVersion: undefined }
      expect(await writeAndRead({ table: 'sessions_by_user', session: neighbor })).toEqual(none)
      expect(await writeAndRead({ table: 'active_sessions', bucket, session: neighbor })).toEqual(none)
      const listed = { ...none, isInUserList: true }
      expect(await writeAndRead({ table: 'sessions_by_user', session })).toEqual(listed)
      const active = { ...listed, isInActiveList: true }
      expect(await writeAndRead({ table: 'active_sessions', bucket, session })).toEqual(active)
      expect(await writeAndRead({ table: 'active_sessions', bucket, deleted: session }, 101)).toEqual(listed)
      expect(await writeAndRead({ table: 'sessions_by_region_and_user', session: ended(session) })).toEqual({
        ...listed,
        regionRowVersion: 2,
      })
    })

    it("[SIM-10] a session's relocations are listed newest first, excluding removed relocations", async () => {
      const { sessionId } = newSession()
      const relocations = [1, 2, 3].map((epoch) => ({
        from: `r${epoch - 1}`,
        to: `r${epoch}`,
        atMs: epoch * 1_000,
      }))
      for (const [index, lastRelocation] of relocations.entries()) {
        const session = { ...newSession({ sessionId, epoch: index + 1 }), lastRelocation }
        await call((tables) => tables.write([{ table: 'session_relocations', session }], 100))
      }
      const list = (limit: number) => call((tables) => tables.readRelocations(sessionId, limit))
      expect(await list(10)).toEqual(relocations.toReversed())
      expect(await list(1)).toEqual([relocations[2]])
      await call((tables) =>
        tables.write([{ table: 'session_relocations', deleted: { sessionId, epoch: 1 } }], 101),
      )
      expect(await list(10)).toEqual([relocations[2], relocations[1]])
    })

    it("[SIM-10] a user's list is paged newest first, excluding removed entries", async () => {
      const { userId } = newSession()
      const sessions = createSessions(6, { userId })
      for (const session of sessions) {
        await call((tables) => tables.write([{ table: 'sessions_by_user', session }], 100))
      }
      const page = (limit: number, after?: ListPosition) =>
        call((tables) => tables.readUserPage(userId, limit, after))
      const expected = positions(sessions)
      expect(await page(10)).toEqual(expected)
      expect(await page(3)).toEqual(expected.slice(0, 3))
      expect(await page(3, expected[2])).toEqual(expected.slice(3))
      const [deleted] = expected
      if (!deleted) throw new Error('the list is empty')
      const removeRow = (timestampUs: number) =>
        call((tables) => tables.write([{ table: 'sessions_by_user', userId, deleted }], timestampUs))
      await removeRow(99)
      expect(await page(10)).toEqual(expected)
      await removeRow(101)
      expect(await page(10)).toEqual(expected.slice(1))
    })

    it('[SIM-10] a bucket of the active list is paged newest first and can be counted', async () => {
      const { region } = newSession()
      const bucket: Bucket = { region, hour: 7, shard: 3 }
      const sessions = createSessions(4, { region })
      const rows = sessions.map((session) => ({ table: 'active_sessions', bucket, session }) as const)
      await call((tables) => tables.write(rows, 100))
      const page = (limit: number, after?: ListPosition) =>
        call((tables) => tables.readActivePage(bucket, limit, after))
      const expected = positions(sessions)
      const found = await page(10)
      expect(positions(found)).toEqual(expected)
      expect(found.map(({ sessionId }) => sessionId)).toEqual(expected.map(({ sessionId }) => sessionId))
      expect(found.map(({ userId }) => userId).toSorted()).toEqual(
        sessions.map(({ userId }) => userId).toSorted(),
      )
      expect(positions(await page(2, expected[0]))).toEqual(expected.slice(1, 3))
      const [deleted] = expected
      if (!deleted) throw new Error('the list is empty')
      await call((tables) => tables.write([{ table: 'active_sessions', bucket, deleted }], 101))
      expect(await call((tables) => tables.countActive(bucket))).toBe(3)
      expect(await call((tables) => tables.countActive({ ...bucket, shard: 4 }))).toBe(0)
      // A delayed write of the old row arrives.
      await call((tables) => tables.write(rows, 100))
      expect(await call((tables) => tables.countActive(bucket))).toBe(3)
    })

    it('[SIM-10] a removal wins over a write with the same timestamp', async () => {
      const session = newSession()
      const bucket: Bucket = { region: session.region, hour: 7, shard: 3 }
      await call((tables) => tables.write([{ table: 'active_sessions', bucket, deleted: session }], 100))
      await call((tables) => tables.write([{ table: 'active_sessions', bucket, session }], 100))
      expect(await call((tables) => tables.countActive(bucket))).toBe(0)
    })

    it('[SIM-10] hours are listed newest first, and a removal does not affect a later entry', async () => {
      const { region } = newSession()
      const mark = (hour: number, present: boolean, timestampUs: number) =>
        call((tables) =>
          tables.write([{ table: 'active_session_hours', region, hour, present }], timestampUs),
        )
      for (const hour of [5, 7, 6]) await mark(hour, true, 100)
      const hours = async () => (await call((tables) => tables.readHours(region))).map(({ hour }) => hour)
      expect(await hours()).toEqual([7, 6, 5])
      await mark(6, false, 99)
      await mark(5, false, 101)
      expect(await hours()).toEqual([7, 6])
      expect(await call((tables) => tables.readRegions())).toContain(region)
    })

    it("[SIM-10] an hour's change time and saved count are independent of each other", async () => {
      const key = { table: 'active_session_hours', region: newSession().region, hour: 5 } as const
      await call((tables) => tables.write([{ ...key, sessions: 3 }], 2_000))
      await call((tables) => tables.write([{ ...key, present: true }], 1_000))
      expect(await call((tables) => tables.readHours(key.region))).toEqual([
        { hour: 5, changedAtMs: 1, sessions: 3, countedAtMs: 2 },
      ])
    })
  })
}
