import { describe, expect, it } from '@jest/globals'
import { INSERT_TIMESTAMP_US } from '#src/backend/storage/cassandra/sessions/table-port.ts'
import { ended, endedRow, type Tables } from './tables.ts'

export function plainWriteRules({ call, newSession, newOperation }: Tables): void {
  const publicRow = (sessionId: string) => call((tables) => tables.readPublicRow(sessionId, 'quorum'))

  describe('unconditional writes', () => {
    it('[SIM-10] a row of the public table is absent until it is written', async () => {
      const session = newSession()
      expect(await publicRow(session.sessionId)).toBeUndefined()
      await call((tables) => tables.write([{ table: 'sessions', session }], 1_000))
      const { sessionId } = session
      expect(await publicRow(sessionId)).toEqual({ ...session, writtenAtUs: 1_000 })
      expect(await call((tables) => tables.readPublicRow(sessionId, 'plain'))).toBeDefined()
    })

    it("[SIM-10] an owner row records a session's user without creating the session", async () => {
      const { sessionId, userId } = newSession()
      const owner = () => call((tables) => tables.readOwner(sessionId))
      expect(await owner()).toBeUndefined()
      await call((tables) => tables.write([{ table: 'session_owners', sessionId, userId }], 1_000))
      expect(await owner()).toBe(userId)
      expect(await publicRow(sessionId)).toBeUndefined()
    })

    it('[SIM-10] the write with the higher timestamp wins, in any order', async () => {
      for (const order of [
        [1, 2],
        [2, 1],
      ]) {
        const session = newSession()
        const end = ended(session)
        for (const version of order) {
          const row = version === 1 ? session : end
          await call((tables) => tables.write([{ table: 'sessions', session: row }], 1_000 + version))
        }
        expect(await publicRow(session.sessionId)).toMatchObject({
          status: 'exited',
          exitedAtMs: end.exitedAtMs,
          version: 2,
          writtenAtUs: 1_002,
        })
      }
    })

    it('[SIM-10] an unconditional insert is visible, does not claim the slot, and loses to every conditional write', async () => {
      const row = { session: newSession(), startedBy: newOperation() }
      const { userId, sessionId } = row.session
      const insertSession = () =>
        call((tables) => tables.write([{ table: 'user_sessions', inserted: row }], INSERT_TIMESTAMP_US))
      const view = () => call((tables) => tables.readUserSessions(userId, [sessionId], 'serial'))
      const slot = { activeSessionId: undefined, lastSessionId: undefined }
      await insertSession()
      expect(await view()).toEqual({ slot, rows: [row] })
      const to = endedRow(row, newOperation())
      const end = { to, ifVersion: 1, slot: { kind: 'keep' } } as const
      expect(await call((tables) => tables.decide(end))).toEqual({ kind: 'applied' })
      await insertSession()
      expect(await view()).toEqual({ slot, rows: [to] })
    })

    it('[SIM-10] an unconditional insert has no effect after a conditional write has created the same session', async () => {
      const session = newSession()
      const decided = { session, startedBy: newOperation() }
      const take = {
        kind: 'take',
        expectedSlot: { activeSessionId: undefined, lastSessionId: undefined },
      } as const
      await call((tables) => tables.decide({ to: decided, slot: take }))
      const inserted = {
        session: { ...session, region: 'elsewhere', startedAtMs: session.startedAtMs + 5 },
        startedBy: newOperation(),
      }
      await call((tables) => tables.write([{ table: 'user_sessions', inserted }], INSERT_TIMESTAMP_US))
      const { rows } = await call((tables) =>
        tables.readUserSessions(session.userId, [session.sessionId], 'serial'),
      )
      expect(rows).toEqual([decided])
    })

    it('[SIM-10] a full scan of the authoritative table returns each session once', async () => {
      const userId = `user-${newOperation()}`
      const userSessions = Array.from({ length: 5 }, () => newSession({ userId }))
      for (const session of userSessions) {
        const inserted = { session, startedBy: newOperation() }
        await call((tables) => tables.write([{ table: 'user_sessions', inserted }], INSERT_TIMESTAMP_US))
      }
      const visited: string[] = []
      let after: string | undefined
      do {
        const page = await call((tables) => tables.readAuthorityPage(2, after))
        visited.push(...page.rows.map(({ session }) => session.sessionId))
        after = page.next
      } while (after !== undefined)
      expect(new Set(visited).size).toBe(visited.length)
      expect(visited).toEqual(expect.arrayContaining(userSessions.map(({ sessionId }) => sessionId)))
    })
  })
}
