import { describe, expect, it } from '@jest/globals'
import type { ActiveSession } from '#src/backend/sessions/session.ts'
import { type AuthorityRow, EMPTY_SLOT } from '#src/backend/storage/cassandra/sessions/table-port.ts'
import { endedRow, type Tables } from './tables.ts'

type ActiveRow = AuthorityRow & { session: ActiveSession }

export function decisionRules({ call, newSession, newOperation }: Tables): void {
  const readView = ({ userId, sessionId }: ActiveSession, ...more: string[]) =>
    call((tables) => tables.readUserSessions(userId, [sessionId, ...more], 'serial'))
  const take = (row: ActiveRow, expectedSlot = EMPTY_SLOT) =>
    call((tables) => tables.decide({ to: row, slot: { kind: 'take', expectedSlot } }))
  const newRow = (overrides?: Partial<ActiveSession>): ActiveRow => ({
    session: newSession(overrides),
    startedBy: newOperation(),
  })
  const started = async () => {
    const row = newRow()
    expect(await take(row)).toEqual({ kind: 'applied' })
    return row
  }

  describe('conditional writes', () => {
    it('[SIM-10] a new user has no slot and no session', async () => {
      const { userId, sessionId } = newSession()
      for (const level of ['nearest', 'plain', 'quorum', 'serial'] as const) {
        expect(await call((tables) => tables.readSlot(userId, level))).toEqual(EMPTY_SLOT)
        expect(await call((tables) => tables.readUserSessions(userId, [sessionId], level))).toEqual({
          rows: [],
        })
      }
    })

    it('[SIM-10] a new session claims the empty slot and is stored with its operation ID', async () => {
      const row = await started()
      const { sessionId } = row.session
      expect(await readView(row.session)).toEqual({
        slot: { activeSessionId: sessionId, lastSessionId: sessionId },
        rows: [row],
      })
    })

    it('[SIM-10] a second session based on the same slot state is rejected, and the rejection includes the slot', async () => {
      const row = await started()
      const { sessionId, userId } = row.session
      const slot = { activeSessionId: sessionId, lastSessionId: sessionId }
      const other = newRow({ userId })
      expect(await take(other)).toEqual({ kind: 'rejected', slot })
      expect(await readView(other.session, sessionId)).toEqual({ slot, rows: [row] })
    })

    it('[SIM-10] a relocated session keeps its slot and records its previous region', async () => {
      const row = await started()
      const { session } = row
      const lastRelocation = { from: session.region, to: 'elsewhere', atMs: session.startedAtMs + 5 }
      const relocated = { ...session, region: 'elsewhere', epoch: 1, version: 2, lastRelocation }
      const to = { ...row, session: relocated, endedBy: newOperation() }
      const relocation = { to, ifVersion: 1, slot: { kind: 'keep' } } as const
      expect(await call((tables) => tables.decide(relocation))).toEqual({ kind: 'applied' })
      expect(await call((tables) => tables.decide(relocation))).toMatchObject({ kind: 'rejected' })
      const { sessionId } = session
      const slot = { activeSessionId: sessionId, lastSessionId: sessionId }
      expect(await readView(session)).toEqual({ slot, rows: [to] })
    })

    it('[SIM-10] creating a session that already exists is rejected, regardless of the slot', async () => {
      const row = await started()
      const { sessionId, userId } = row.session
      const expectedSlot = { activeSessionId: sessionId, lastSessionId: sessionId }
      const again = { ...row, startedBy: newOperation() }
      expect((await take(again, expectedSlot)).kind).toBe('rejected')
      expect((await call((tables) => tables.readUserSessions(userId, [sessionId], 'serial'))).rows).toEqual([
        row,
      ])
    })

    it('[SIM-10] ending a session frees the slot, which records the ID of the ended session', async () => {
      const row = await started()
      const { sessionId } = row.session
      const to = endedRow(row, newOperation())
      expect(await call((tables) => tables.decide({ to, ifVersion: 1, slot: { kind: 'free' } }))).toEqual({
        kind: 'applied',
      })
      const slot = { activeSessionId: undefined, lastSessionId: sessionId }
      expect(await readView(row.session)).toEqual({ slot, rows: [to] })
      expect(await call((tables) => tables.readSlot(row.session.userId, 'serial'))).toEqual(slot)
    })

    it('[SIM-10] ending a session is rejected if the version differs or the session does not hold the slot', async () => {
      const row = await started()
      const to = endedRow(row, newOperation())
      const end = (ifVersion: number, kind: 'free' | 'keep') =>
        call((tables) => tables.decide({ to, ifVersion, slot: { kind } }))
      expect((await end(2, 'free')).kind).toBe('rejected')
      expect(await end(2, 'keep')).toEqual({ kind: 'rejected' })
      expect((await end(1, 'free')).kind).toBe('applied')
      expect((await end(1, 'free')).kind).toBe('rejected')
    })

    it('[SIM-10] a new session is rejected if the slot was read before the previous session ended', async () => {
      const row = await started()
      await call((tables) =>
        tables.decide({ to: endedRow(row, newOperation()), ifVersion: 1, slot: { kind: 'free' } }),
      )
      expect((await take(newRow({ userId: row.session.userId }))).kind).toBe('rejected')
    })

    it('[SIM-10] a new session can atomically replace the session that holds the slot', async () => {
      const row = await started()
      const { sessionId, userId } = row.session
      const expectedSlot = { activeSessionId: sessionId, lastSessionId: sessionId }
      const next = newRow({ userId })
      const sessionToEnd = endedRow(row, newOperation())
      const decision = { to: next, sessionToEnd, slot: { kind: 'take' as const, expectedSlot } }
      expect(await call((tables) => tables.decide(decision))).toEqual({ kind: 'applied' })
      const { slot, rows } = await readView(next.session, sessionId)
      expect(slot?.activeSessionId).toBe(next.session.sessionId)
      expect(rows).toHaveLength(2)
      expect(rows).toContainEqual(sessionToEnd)
      expect(rows).toContainEqual(next)
    })

    it('[SIM-10] no part of a conditional write is applied if the version of the session in the slot has changed', async () => {
      const row = await started()
      const { sessionId, userId } = row.session
      const expectedSlot = { activeSessionId: sessionId, lastSessionId: sessionId }
      const next = newRow({ userId })
      const sessionToEnd = endedRow({ ...row, session: { ...row.session, version: 2 } }, newOperation())
      const decision = { to: next, sessionToEnd, slot: { kind: 'take' as const, expectedSlot } }
      expect((await call((tables) => tables.decide(decision))).kind).toBe('rejected')
      expect(await readView(next.session, sessionId)).toEqual({ slot: expectedSlot, rows: [row] })
    })

    it('[SIM-10] a marked session can be ended only by a conditional write that expects the mark', async () => {
      const row = await started()
      const keptBy = newOperation()
      const marked = { ...row, keptBy }
      expect(await call((tables) => tables.markKept(row, keptBy))).toEqual({ kind: 'applied' })
      expect((await readView(row.session)).rows).toEqual([marked])
      const end = (to: AuthorityRow) =>
        call((tables) => tables.decide({ to, ifVersion: 1, slot: { kind: 'free' } }))
      expect((await end(endedRow(row, newOperation()))).kind).toBe('rejected')
      expect((await end(endedRow(marked, newOperation()))).kind).toBe('applied')
    })

    it('[SIM-10] only an existing active session can be marked', async () => {
      const unknown = newRow()
      const mark = (row: AuthorityRow) => call((tables) => tables.markKept(row, newOperation()))
      expect((await mark(unknown)).kind).toBe('rejected')
      expect((await readView(unknown.session)).rows).toEqual([])
      const row = await started()
      const to = endedRow(row, newOperation())
      await call((tables) => tables.decide({ to, ifVersion: 1, slot: { kind: 'free' } }))
      expect((await mark(row)).kind).toBe('rejected')
      expect((await mark(to)).kind).toBe('rejected')
    })
  })
}
