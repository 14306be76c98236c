import { describe, expect, it } from '@jest/globals'
import type { Servers } from '../contract-servers.ts'

export function ownerRules(servers: () => Servers): void {
  describe('owners', () => {
    it('[ACC-9] another owner can neither see nor change a session', async () => {
      const { first, second, command } = servers()
      const start = command()
      const { sessionId, userId, nowMs } = start
      const { session } = await first.start(start)
      const other = `${userId}-other`
      expect(await second.find(sessionId, nowMs, other)).toBeUndefined()
      expect(await second.keepAlive(sessionId, nowMs, other)).toBeUndefined()
      expect(await second.exit(sessionId, nowMs, other)).toBeUndefined()
      expect(await second.find(sessionId, nowMs, userId)).toEqual(session)
      expect(await second.exit(sessionId, nowMs, userId)).toMatchObject({ outcome: 'ended' })
    })
  })
}
