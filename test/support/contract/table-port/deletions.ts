import { describe, expect, it } from '@jest/globals'
import type { ActiveSession } from '#src/backend/sessions/session.ts'
import {
  type AuthorityRow,
  EMPTY_SLOT,
  INSERT_TIMESTAMP_US,
  type PlainWrite,
  type RowDeletion,
} from '#src/backend/storage/cassandra/sessions/table-port.ts'
import { endedRow, type Tables } from './tables.ts'

export function deletionRules({ call, newSession, newOperation }: Tables): void {
  const write = (timestampUs: number, ...rows: PlainWrite[]) =>
    call((tables) => tables.write(rows, timestampUs))
  const deleteRows = (deletion: RowDeletion) => call((tables) => tables.deletions.deleteRows(deletion))
  const readIds = (userId: string, limit = 10, afterId?: string) =>
    call((tables) => tables.deletions.readSessionIds(userId, limit, afterId))
  const readSlot = (userId: string) => call((tables) => tables.readSlot(userId, 'serial'))
  const newRow = (overrides?: Partial<ActiveSession>) => ({
    session: newSession(overrides),
    startedBy: newOperation(),
  })
  const insert = (inserted: AuthorityRow) => write(INSERT_TIMESTAMP_US, { table: 'user_sessions', inserted })
  const startWithSlot = async () => {
    const row = newRow()
    await call((tables) => tables.decide({ to: row, slot: { kind: 'take', expectedSlot: EMPTY_SLOT } }))
    const { userId, sessionId } = row.session
    return { row, userId, sessionId, slot: { activeSessionId: sessionId, lastSessionId: sessionId } }
  }

  describe('deletions', () => {
    it("[DEL-1] pages through a user's session IDs in ascending order", async () => {
      const { userId } = newSession()
      for (const sessionId of ['c', 'a', 'b']) await insert(newRow({ userId, sessionId }))
      expect(await readIds(userId, 2)).toEqual(['a', 'b'])
      expect(await readIds(userId, 2, 'b')).toEqual(['c'])
      expect(await readIds(newSession().userId)).toEqual([])
    })

    it('[DEL-1] deletes the slot only if the deletion includes it', async () => {
      const { row, userId, slot } = await startWithSlot()
      const other = newRow({ userId })
      await insert(other)
      expect(await deleteRows({ userId, rows: [other] })).toEqual({ kind: 'applied' })
      expect([await readIds(userId), await readSlot(userId)]).toEqual([[row.session.sessionId], slot])
      expect(await deleteRows({ userId, rows: [row], slot })).toEqual({ kind: 'applied' })
      expect([await readIds(userId), await readSlot(userId)]).toEqual([[], EMPTY_SLOT])
    })

    it('[DEL-1] does not delete any rows if a version, a start time or the slot has changed, or a row is missing', async () => {
      const { row, userId, sessionId, slot } = await startWithSlot()
      const changed = (fields: Partial<ActiveSession>) => ({ ...row, session: { ...row.session, ...fields } })
      for (const deletion of [
        { rows: [changed({ version: 2 })], slot },
        { rows: [changed({ startedAtMs: row.session.startedAtMs + 1 })], slot },
        { rows: [row], slot: { ...slot, activeSessionId: undefined } },
        { rows: [row, newRow({ userId })], slot },
      ])
        expect(await deleteRows({ userId, ...deletion })).toMatchObject({ kind: 'rejected' })
      expect([await readIds(userId), await readSlot(userId)]).toEqual([[sessionId], slot])
    })

    it('[DEL-1] hides a late unconditional insert of a deleted row, but not an insert of another row', async () => {
      const { row, userId, slot } = await startWithSlot()
      await deleteRows({ userId, rows: [row], slot })
      const next = newRow({ userId })
      await insert(row)
      await insert(next)
      expect(await readIds(userId)).toEqual([next.session.sessionId])
    })

    it('[DEL-5] ignores a late change to a deleted session, even if a new session has the same ID', async () => {
      const { row, userId, slot } = await startWithSlot()
      const lateExit = { to: endedRow(row, newOperation()), ifVersion: 1, slot: { kind: 'free' } } as const
      await deleteRows({ userId, rows: [row], slot })
      const to = newRow({ ...row.session, startedAtMs: row.session.startedAtMs + 1 })
      const restart = { to, slot: { kind: 'take', expectedSlot: EMPTY_SLOT } } as const
      expect(await call((tables) => tables.decide(restart))).toEqual({ kind: 'applied' })
      expect(await call((tables) => tables.decide(lateExit))).toMatchObject({ kind: 'rejected' })
    })

    it('[DEL-5] keeps the highest timestamp of a marker', async () => {
      const markerKey = newOperation()
      const read = () => call((tables) => tables.deletions.readMarker(markerKey))
      expect(await read()).toBeUndefined()
      for (const timestampUs of [2_000, 1_000])
        await write(timestampUs, { table: 'deleted_sessions', markerKey })
      expect(await read()).toBe(2_000)
    })

    it("[DEL-5] hides a session's rows up to the deletion timestamp", async () => {
      const session = { ...newSession({ epoch: 1 }), lastRelocation: { from: 'eu', to: 'us', atMs: 1_000 } }
      const { userId, sessionId } = session
      const writeRows = (timestampUs: number) =>
        write(
          timestampUs,
          { table: 'sessions', session },
          { table: 'session_relocations', session },
          { table: 'session_owners', sessionId, userId },
          { table: 'session_keep_alives', sessionId, seenAtMs: timestampUs / 1_000, ttlSeconds: 600 },
        )
      const read = async () => ({
        ids: await call((tables) => tables.deletions.readPublicIds(userId, 10)),
        owners: await call((tables) => tables.deletions.readOwnerRows(userId, 10)),
        relocations: (await call((tables) => tables.readRelocations(sessionId, 10))).length,
        keepAlives: (await call((tables) => tables.readKeepAlives([sessionId], 'quorum'))).size,
      })
      await writeRows(1_000)
      for (const table of [
        'sessions',
        'session_relocations',
        'session_owners',
        'session_keep_alives',
      ] as const)
        await write(2_000, { table, deletedId: sessionId })
      await writeRows(2_000)
      expect(await read()).toEqual({ ids: [], owners: [], relocations: 0, keepAlives: 0 })
      await writeRows(3_000)
      const ids = [{ sessionId, writtenAtUs: 3_000 }]
      expect(await read()).toEqual({ ids, owners: ids, relocations: 1, keepAlives: 1 })
    })

    it("[DEL-9] deletes a range of a user's list, excluding the bounds and newer writes", async () => {
      const { userId } = newSession()
      const add = (startedAtMs: number, timestampUs: number) =>
        write(timestampUs, { table: 'sessions_by_user', session: newSession({ userId, startedAtMs }) })
      for (const startedAtMs of [10, 11, 19, 20]) await add(startedAtMs, 1_000)
      await write(2_000, { table: 'sessions_by_user', userId, deletedRange: { afterMs: 10, beforeMs: 20 } })
      await add(14, 2_000)
      await add(15, 2_001)
      const page = await call((tables) => tables.readUserPage(userId, 10, undefined, 'quorum'))
      expect(page.map(({ startedAtMs }) => startedAtMs)).toEqual([20, 15, 10])
    })
  })
}
