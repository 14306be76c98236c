import { describe, expect, it } from '@jest/globals'
import type { Tables } from './tables.ts'

const MICROS_PER_MS = 1_000

export function keepAliveRules({ call, advanceTime, newSession }: Tables): void {
  const recordKeepAlive = (sessionId: string, seenAtMs: number, ttlSeconds = 600) =>
    call((tables) =>
      tables.write(
        [{ table: 'session_keep_alives', sessionId, seenAtMs, ttlSeconds }],
        seenAtMs * MICROS_PER_MS,
      ),
    )
  const read = (...ids: string[]) => call((tables) => tables.readKeepAlives(ids, 'quorum'))

  describe('keep-alives', () => {
    it('[SIM-10] the latest keep-alive wins in any order, and sessions without one are omitted', async () => {
      const [one, other, silent] = [newSession(), newSession(), newSession()]
      await recordKeepAlive(one.sessionId, 2_000)
      await recordKeepAlive(one.sessionId, 1_000)
      await recordKeepAlive(other.sessionId, 5_000)
      const found = await read(one.sessionId, other.sessionId, silent.sessionId)
      expect(Object.fromEntries(found)).toEqual({ [one.sessionId]: 2_000, [other.sessionId]: 5_000 })
    })

    it('[SIM-10] a keep-alive disappears after its TTL', async () => {
      const { sessionId } = newSession()
      await recordKeepAlive(sessionId, 1_000, 1)
      await advanceTime(2_100)
      expect((await read(sessionId)).size).toBe(0)
    })
  })
}
