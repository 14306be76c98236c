import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { fnv1a } from '../../src/base/rng.ts'
import { type Deadline, type Runtime, withDeadline } from '../../src/base/runtime-port.ts'
import { MAX_SCORE, MIN_SCORE } from '../../src/backend/players/player.ts'
import { PlayerRemovedError } from '../../src/backend/players/player-removal.ts'
import {
  type PlayerStore,
  type PlayerWrite,
  type SessionRef,
  writerId,
} from '../../src/backend/players/player-store.ts'

interface PlayersUnderTest {
  readonly runtime: Runtime
  /** The player stores of two servers that share the same data. */
  readonly stores: readonly [PlayerStore, PlayerStore]
  dispose(): Promise<void>
}

const CASSANDRA_SHARDS = 16
const CALL_TIMEOUT_MS = 20_000
const NOW = 1_700_000_000_000_000_000n
const HOUR = 3_600_000_000_000n
const RED = { text: '{"team":"red"}' }
const BANNED = '{"banned":true}'
const COINS = '{"coins":250}'

/** The contract that every `PlayerStore` must satisfy. */
export function playerStoreContract(name: string, open: () => Promise<PlayersUnderTest>): void {
  describe(`players: ${name}`, () => {
    let opened: PlayersUnderTest
    beforeAll(async () => {
      opened = await open()
    })
    afterAll(() => opened.dispose())

    const call = <T>(work: (deadline: Deadline) => Promise<T>) =>
      withDeadline(opened.runtime, CALL_TIMEOUT_MS, work)
    const put = (at: 0 | 1, id: string, score: bigint, more: Partial<PlayerWrite> = {}, nowNanos = NOW) =>
      call((deadline) =>
        opened.stores[at].write(id, { score, metadata: 'keep', ...more }, nowNanos, deadline),
      )
    const read = (at: 0 | 1, ...ids: string[]) => call((deadline) => opened.stores[at].read(ids, deadline))
    const remove = (at: 0 | 1, id: string, endedSessions: SessionRef[] = [], nowNanos = NOW) =>
      call((deadline) => opened.stores[at].removeScore(id, endedSessions, nowNanos, deadline))
    const erase = (at: 0 | 1, id: string, endedSessions: SessionRef[] = []) =>
      call((deadline) => opened.stores[at].erase(id, endedSessions, NOW, deadline))
    const putProtectedMetadata = (at: 0 | 1, id: string, json: string | undefined, nowNanos = NOW) =>
      call((deadline) => opened.stores[at].writeProtectedMetadata(id, json, nowNanos, deadline))
    const readProtectedMetadata = (id: string) =>
      call((deadline) => opened.stores[0].readProtectedMetadata(id, deadline))
    const readOne = async (id: string) => (await read(0, id)).get(id)
    const numbered = (sessionId: string, number: number) => ({ order: { sessionId, number } })
    const best = async (at: 0 | 1, limit: number) => {
      const ranked = await call((deadline) => opened.stores[at].best(limit, deadline))
      return ranked.map(({ rank, id, state }) => `${rank} ${id} ${state.score}`)
    }

    it('[PLAYER-1, PLAYER-2] a player written on one server is readable on every other server, without loss of precision', async () => {
      const [low, high, nobody] = ['exact low', 'exact höch 🎮', 'exact none']
      await put(0, low, MIN_SCORE, { metadata: { text: '{"team":"red"}' } })
      await put(1, high, MAX_SCORE - 7n)
      const found = await read(1, low, high, nobody)
      expect(found.get(low)).toMatchObject({ score: MIN_SCORE, metadata: '{"team":"red"}' })
      expect(found.get(high)?.score).toBe(MAX_SCORE - 7n)
      expect(found.has(nobody)).toBe(false)
      await put(1, high, MIN_SCORE)
    })

    it('[PLAYER-2] metadata with a large number reads back unchanged, even after a later write that leaves the metadata alone', async () => {
      const text = JSON.stringify({ gold: 1e20, sword: 'epic' })
      await put(0, 'rich', 1n, { metadata: { text } })
      await put(1, 'rich', 2n)
      expect((await read(0, 'rich')).get('rich')?.metadata).toBe(text)
    })

    it('[PLAYER-8] the last write wins, even after a write from a clock that is an hour ahead', async () => {
      await put(0, 'clock', 1n, {}, NOW + 3_600_000_000_000n)
      const written = await put(1, 'clock', 2n)
      expect(await read(0, 'clock')).toEqual(new Map([['clock', written]]))
      expect(written.score).toBe(2n)
    })

    it('[PLAYER-4] a superseded write reports the newer sequence number, but a duplicate write does not', async () => {
      const sessionId = opened.runtime.newId()
      const write = async (number: number) =>
        (await put(0, 'two devices', 1n, { order: { sessionId, number } })).supersededBy
      expect([await write(8), await write(8), await write(7)]).toEqual([undefined, undefined, 8])
    })

    it('[PLAYER-4] an out-of-order write from the same session has no effect', async () => {
      const order = (number: number) => ({ order: { sessionId: opened.runtime.newId(), number } })
      const { order: last } = order(8)
      await put(0, 'late', 8n, { order: last })
      await put(1, 'late', 7n, { order: { ...last, number: 7 } })
      expect((await read(0, 'late')).get('late')?.score).toBe(8n)
    })

    it('[PLAYER-8] the highest sequence number wins among a session’s concurrent writes', async () => {
      const sessionId = opened.runtime.newId()
      const write = (at: 0 | 1, number: number, nowNanos: bigint) =>
        put(at, 'racing', BigInt(number), { order: { sessionId, number } }, nowNanos)
      await Promise.all([write(0, 8, NOW), write(1, 7, NOW + 300_000_000n)])
      expect((await read(0, 'racing')).get('racing')?.score).toBe(8n)
    })

    it('[PLAYER-8] a score write does not undo a concurrent metadata change', async () => {
      await put(0, 'mixed', 1n, { metadata: { text: '{"team":"red"}' } })
      const metadata = { text: '{"team":"blue"}' }
      await Promise.all([put(0, 'mixed', 2n, { metadata }), put(1, 'mixed', 3n, {}, NOW + 300_000_000n)])
      expect((await read(0, 'mixed')).get('mixed')?.metadata).toBe(metadata.text)
    })

    it('[PLAYER-4] sequence numbers order writes only within one session', async () => {
      const [first, second] = [opened.runtime.newId(), opened.runtime.newId()]
      const scores = []
      for (const [score, more] of [
        [1n, { order: { sessionId: first, number: Number.MAX_SAFE_INTEGER } }],
        [2n, { order: { sessionId: second, number: 0 } }],
        [3n, {}],
        [4n, { order: { sessionId: second, number: 1 } }],
        [5n, { order: { sessionId: first, number: 9 } }],
      ] as const) {
        await put(0, 'sessions', score, more)
        scores.push((await read(1, 'sessions')).get('sessions')?.score)
      }
      expect(scores).toEqual([1n, 2n, 3n, 4n, 4n])
    })

    it('[PLAYER-11] a removed player is missing from reads and from the ranking', async () => {
      const written = await put(0, 'cheater', MAX_SCORE, { metadata: RED })
      expect(await best(1, 1)).toEqual([`1 cheater ${MAX_SCORE}`])
      expect(await remove(1, 'cheater')).toBeGreaterThanOrEqual(written.timestamp)
      expect(await readOne('cheater')).toBeUndefined()
      expect((await best(0, 100)).join()).not.toContain('cheater')
      expect([await remove(0, 'cheater'), await remove(0, 'never existed')]).toEqual([undefined, undefined])
    })

    it.each([
      ['without a session', {}],
      ['from the same session', numbered('first', 6)],
      ['from a new session', numbered('second', 0)],
    ])(
      '[PLAYER-12] a removed player can save a score %s, even if the clocks were ahead',
      async (id, more) => {
        await put(0, id, 1n, { metadata: RED }, NOW + HOUR)
        await put(0, id, 2n, { metadata: RED, ...numbered('first', 5) })
        const removedAt = await remove(1, id, [], NOW + 2n * HOUR)
        const { timestamp } = await put(0, id, -3n, more)
        expect(timestamp).toBeGreaterThan(removedAt ?? timestamp)
        expect(await readOne(id)).toEqual({ score: -3n, timestamp })
      },
    )

    it('[PLAYER-12] a delayed duplicate does not restore a removed score', async () => {
      const write = (number: number) => put(0, 'duplicate', 9n, numbered('old', number), NOW + HOUR)
      await write(5)
      await remove(1, 'duplicate')
      await remove(1, 'duplicate')
      await expect(write(5)).rejects.toBeInstanceOf(PlayerRemovedError)
      await expect(write(4)).rejects.toMatchObject({ supersededBy: 5 })
      expect(await readOne('duplicate')).toBeUndefined()
      await put(1, 'duplicate', 1n, numbered('new', 1))
      await expect(write(5)).rejects.toBeInstanceOf(PlayerRemovedError)
      expect((await readOne('duplicate'))?.score).toBe(1n)
    })

    it.each([
      ['removal', remove],
      ['erasure', erase],
    ])("[PLAYER-12] a session that was ended by the player's %s can never write again", async (id, end) => {
      const session = { sessionId: 'ended', startedAtMs: 1 }
      await end(0, id, [session])
      for (const more of [{ session, ...numbered('ended', 7) }, { session }])
        await expect(put(1, id, 1n, more, NOW + HOUR)).rejects.toBeInstanceOf(PlayerRemovedError)
      expect(await readOne(id)).toBeUndefined()
    })

    it.each([true, false])(
      '[PLAYER-12] a later session with the same ID can restart its sequence numbers (ended with the removal: %s)',
      async (isEnded) => {
        const id = `reused ${isEnded}`
        const first = { sessionId: 'reused', startedAtMs: 1 }
        const second = { ...first, startedAtMs: Number((NOW + HOUR) / 1_000_000n) }
        const write = (session: SessionRef, number: number, nowNanos = NOW + HOUR) =>
          put(0, id, BigInt(number), { session, ...numbered(writerId(session), number) }, nowNanos)
        await write(first, 5, NOW)
        await remove(1, id, isEnded ? [first] : [])
        await write(second, 2)
        expect(await write(second, 1)).toMatchObject({ supersededBy: 2 })
        await expect(write(first, 5)).rejects.toBeInstanceOf(PlayerRemovedError)
        expect((await readOne(id))?.score).toBe(2n)

        await remove(1, id, [], NOW + 2n * HOUR)
        await expect(write(second, 2)).rejects.toBeInstanceOf(PlayerRemovedError)
        await write(second, 3)
        expect((await readOne(id))?.score).toBe(3n)
      },
    )

    it('[PLAYER-14] protected metadata neither creates nor changes a score', async () => {
      await putProtectedMetadata(1, 'flagged', BANNED)
      expect([await readProtectedMetadata('flagged'), await readOne('flagged')]).toEqual([BANNED, undefined])
      expect((await best(0, 100)).join()).not.toContain('flagged')
      const state = await put(1, 'flagged', 7n, { metadata: RED })
      await putProtectedMetadata(0, 'flagged', undefined)
      expect([await readProtectedMetadata('flagged'), await readOne('flagged')]).toEqual([undefined, state])
    })

    it('[PLAYER-14] protected metadata survives concurrent and later score writes and removals', async () => {
      const changeScore = async () => {
        await put(1, 'kept', 7n, { metadata: RED }, NOW + HOUR)
        await remove(1, 'kept', [], NOW + HOUR)
      }
      await Promise.all([putProtectedMetadata(0, 'kept', COINS), changeScore()])
      await changeScore()
      expect([await readProtectedMetadata('kept'), await readOne('kept')]).toEqual([COINS, undefined])
    })

    it('[PLAYER-14] the last write of protected metadata wins, even if earlier clocks were ahead', async () => {
      for (const [index, json] of [COINS, BANNED, undefined, BANNED].entries()) {
        await putProtectedMetadata(index % 2 === 0 ? 0 : 1, 'skewed', json, NOW - BigInt(index) * HOUR)
        expect(await readProtectedMetadata('skewed')).toBe(json)
      }
    })

    it('[PLAYER-11, PLAYER-14] an erasure deletes the score and protected metadata, and both can be written again', async () => {
      const { timestamp } = await put(0, 'erased', 7n, { metadata: RED }, NOW + 9n * HOUR)
      await putProtectedMetadata(0, 'erased', COINS, NOW + 9n * HOUR)
      expect(await erase(1, 'erased')).toBeGreaterThanOrEqual(timestamp)
      expect([await readProtectedMetadata('erased'), await readOne('erased')]).toEqual([undefined, undefined])
      expect(await erase(1, 'erased')).toBeUndefined()
      await putProtectedMetadata(0, 'erased', BANNED)
      const state = await put(0, 'erased', 1n)
      expect([await readProtectedMetadata('erased'), await readOne('erased')]).toEqual([BANNED, state])
    })

    it("[PLAYER-5] the ranking lists each player's latest score, highest first, with ties going to the earlier score", async () => {
      const top = 1_000_000n
      const ids = Array.from({ length: 30 }, (_, index) => `best ${index}`)
      await Promise.all(ids.map((id) => put(0, id, top + 500n)))
      await Promise.all(ids.map((id, index) => put(1, id, top + BigInt(index), {}, NOW + 1_000_000n)))
      await put(0, 'best later', top + 29n, {}, NOW + 9_000_000n)
      await put(1, 'best 28', top + 27n, {}, NOW + 9_000_000n)
      expect(await best(0, 5)).toEqual([
        `1 best 29 ${top + 29n}`,
        `1 best later ${top + 29n}`,
        `3 best 27 ${top + 27n}`,
        `3 best 28 ${top + 27n}`,
        `5 best 26 ${top + 26n}`,
      ])
      expect(await best(1, 100)).toContain(`31 best 0 ${top}`)
    })

    it('[PLAYER-5] the ranking stays sorted when all top players are in the same partition', async () => {
      const top = 3_000_000n
      const ids = Array.from({ length: 1_000 }, (_, index) => `near ${index}`)
      const concurrent = ids.filter((id) => fnv1a(id) % CASSANDRA_SHARDS === 3).slice(0, 40)
      await Promise.all(concurrent.map((id, index) => put(0, id, top - BigInt(index))))
      expect(await best(1, 40)).toEqual(
        concurrent.map((id, index) => `${index + 1} ${id} ${top - BigInt(index)}`),
      )
    })

    it('[PLAYER-1, PLAYER-5] one of several concurrent writes wins, and the ranking shows that write', async () => {
      const top = 5_000_000n
      const scores = Array.from({ length: 20 }, (_, index) => top + BigInt(index))
      await Promise.all(scores.map((score, index) => put(index % 2 === 0 ? 0 : 1, 'rivals', score)))
      const state = (await read(0, 'rivals')).get('rivals')
      expect(await best(1, 1)).toEqual([`1 rivals ${state?.score}`])
      expect((await best(0, 100)).filter((row) => row.includes('rivals'))).toHaveLength(1)
    })
  })
}
