import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { fnv1a } from '#src/base/rng.ts'
import { type Deadline, type Runtime, withDeadline } from '#src/base/runtime-port.ts'
import { MAX_SCORE, MIN_SCORE } from '#src/backend/players/player.ts'
import { type PlayerWrite, SessionErasedError, toState } from '#src/backend/players/player-row.ts'
import type { PlayerStore } from '#src/backend/players/player-store.ts'

interface PlayersUnderTest {
  readonly runtime: Runtime
  /** The player stores of two servers that share the same data. */
  readonly stores: readonly [PlayerStore, PlayerStore]
  dispose(): Promise<void>
}

const CASSANDRA_SHARDS = 16
const CALL_TIMEOUT_MS = 120_000
const NOW = 1_700_000_000_000_000_000n
const HOUR = 3_600_000_000_000n
const MS = 1_000_000n
const BLUE = { text: '{"team":"blue"}' }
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
    const remove = (at: 0 | 1, id: string, nowNanos = NOW) =>
      call((deadline) => opened.stores[at].removeScore(id, nowNanos, deadline))
    const erase = (at: 0 | 1, id: string) =>
      call((deadline) => opened.stores[at].erase(id, NOW, NOW, deadline))
    const putProtectedMetadata = (at: 0 | 1, id: string, json: string | undefined, nowNanos = NOW) =>
      call((deadline) => opened.stores[at].writeProtectedMetadata(id, json, nowNanos, deadline))
    const readProtectedMetadata = (id: string) =>
      call((deadline) => opened.stores[0].readProtectedMetadata(id, deadline))
    const readOne = async (id: string) => (await read(0, id)).get(id)
    const stamped = (ms: number) => ({ stamp: NOW + BigInt(ms) * MS })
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
      expect(await read(0, 'clock')).toEqual(new Map([['clock', toState(written)]]))
      expect(written.score).toBe(2n)
    })

    it('[PLAYER-7] metadata is returned verbatim, without being parsed', async () => {
      const text = '{"z": 1.0, "a": 1e400, "line": "\u2028"}'
      await put(0, 'verbatim', 1n, { metadata: { text } })
      expect((await readOne('verbatim'))?.metadata).toBe(text)
    })

    it('[PLAYER-4] a delayed or repeated write has no effect, and returns the stored score', async () => {
      const row = await put(0, 'late', 8n, { ...stamped(8), metadata: BLUE })
      expect(await put(1, 'late', 9n, { ...stamped(7), metadata: RED }, NOW + HOUR)).toMatchObject(row)
      expect(await put(1, 'late', 8n, stamped(8), NOW + HOUR)).toMatchObject(row)
      expect(await readOne('late')).toEqual({ score: 8n, timestamp: NOW + 8n * MS, metadata: BLUE.text })
    })

    it('[PLAYER-8] the highest stamp wins among concurrent writes', async () => {
      await Promise.all([put(0, 'racing', 1n, stamped(8)), put(1, 'racing', 2n, stamped(7), NOW + HOUR)])
      expect((await readOne('racing'))?.score).toBe(1n)
    })

    it.each([
      [1n, 2n, 2n],
      [2n, 1n, 2n],
      [-1n, 1n, -1n],
      [1n, -1n, -1n],
    ])(
      '[PLAYER-8] if %d and %d have the same stamp, every server keeps %d',
      async (first, second, winner) => {
        const id = `tie ${first} ${second}`
        await put(0, id, first, { ...stamped(1), metadata: first > second ? RED : BLUE })
        const row = await put(1, id, second, { ...stamped(1), metadata: first > second ? BLUE : RED })
        const state = { score: winner, timestamp: NOW + MS, metadata: RED.text }
        expect([toState(row), await readOne(id)]).toEqual([state, state])
        expect((await best(0, 100)).filter((line) => line.includes(id))).toHaveLength(1)
      },
    )

    it('[PLAYER-8] a delayed write sets the metadata unless a later write set or deleted it', async () => {
      await put(0, 'cells', 5n, stamped(5))
      await put(1, 'cells', 2n, { ...stamped(2), metadata: RED })
      expect(await readOne('cells')).toMatchObject({ score: 5n, metadata: RED.text })
      await put(0, 'cells', 4n, { ...stamped(4), metadata: { text: undefined } })
      const row = await put(1, 'cells', 3n, { ...stamped(3), metadata: BLUE })
      const state = { score: 5n, timestamp: NOW + 5n * MS }
      expect([toState(row), await readOne('cells')]).toEqual([state, state])
    })

    it('[PLAYER-8] a write with the stamp 0 only returns the stored stamp', async () => {
      expect(await put(0, 'probe', 1n, { stamp: 0n, metadata: RED })).toMatchObject({ timestamp: 0n })
      expect(await readOne('probe')).toBeUndefined()
      const { timestamp } = await put(0, 'probe', 2n)
      await put(1, 'probe', 3n, { stamp: 0n, metadata: RED })
      expect(await readOne('probe')).toEqual({ score: 2n, timestamp })
    })

    it('[PLAYER-8, PLAYER-11] a stamp that is a day ahead stops neither a write without a stamp nor a removal', async () => {
      const cheat = () => put(0, 'ahead', 9n, { stamp: NOW + 24n * HOUR, metadata: RED })
      await cheat()
      await put(1, 'ahead', 1n, { metadata: BLUE })
      await cheat()
      expect(await readOne('ahead')).toMatchObject({ score: 1n, metadata: BLUE.text })
      await remove(1, 'ahead')
      await cheat()
      expect(await readOne('ahead')).toBeUndefined()
    })

    it('[PLAYER-8] a score write does not undo a concurrent metadata change', async () => {
      await put(0, 'mixed', 1n, { metadata: { text: '{"team":"red"}' } })
      const metadata = { text: '{"team":"blue"}' }
      await Promise.all([put(0, 'mixed', 2n, { metadata }), put(1, 'mixed', 3n, {}, NOW + 300_000_000n)])
      expect((await read(0, 'mixed')).get('mixed')?.metadata).toBe(metadata.text)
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
      ['without a stamp', {}],
      ['with a higher stamp', { stamp: NOW + 2n * HOUR + MS }],
    ])(
      '[PLAYER-12] a removed player can save a score %s, even if the clocks were ahead',
      async (id, more) => {
        await put(0, id, 1n, { metadata: RED }, NOW + HOUR)
        const removedAt = await remove(1, id, NOW + 2n * HOUR)
        const { timestamp } = await put(0, id, -3n, more)
        expect(timestamp).toBeGreaterThan(removedAt ?? timestamp)
        expect(await readOne(id)).toEqual({ score: -3n, timestamp })
      },
    )

    it.each([
      ['removal', remove],
      ['erasure', erase],
    ])(
      '[PLAYER-12] a delayed duplicate restores neither the score nor the metadata after its %s',
      async (id, end) => {
        const write = () => put(0, id, 9n, { ...stamped(5), metadata: RED }, NOW + HOUR)
        await write()
        await end(1, id)
        await end(1, id)
        await write()
        expect(await readOne(id)).toBeUndefined()
        const { timestamp } = await put(1, id, 1n)
        await write()
        expect(await readOne(id)).toEqual({ score: 1n, timestamp })
      },
    )

    it('[DEL-8] an erased session can never write again, but a later session can', async () => {
      const sessionStartedAtMs = Number(NOW / MS)
      await erase(0, 'ended')
      await remove(0, 'ended')
      await put(1, 'ended', 1n, { sessionStartedAtMs: sessionStartedAtMs + 1 })
      for (const stamp of [undefined, 0n, NOW + HOUR])
        await expect(put(1, 'ended', 2n, { stamp, sessionStartedAtMs })).rejects.toThrow(SessionErasedError)
      expect((await readOne('ended'))?.score).toBe(1n)
    })

    it('[PLAYER-14] protected metadata neither creates nor changes a score', async () => {
      await putProtectedMetadata(1, 'flagged', BANNED)
      expect([await readProtectedMetadata('flagged'), await readOne('flagged')]).toEqual([BANNED, undefined])
      expect((await best(0, 100)).join()).not.toContain('flagged')
      const state = await put(1, 'flagged', 7n, { metadata: RED })
      await putProtectedMetadata(0, 'flagged', undefined)
      expect([await readProtectedMetadata('flagged'), await readOne('flagged')]).toEqual([
        undefined,
        toState(state),
      ])
    })

    it('[PLAYER-14] protected metadata survives concurrent and later score writes and removals', async () => {
      const changeScore = async () => {
        await put(1, 'kept', 7n, { metadata: RED }, NOW + HOUR)
        await remove(1, 'kept', NOW + HOUR)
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
      expect([await readProtectedMetadata('erased'), await readOne('erased')]).toEqual([
        BANNED,
        toState(state),
      ])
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
