import { describe, expect, it, jest } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { createFeeds, leaderboardOf } from '#support/backend/feeds-fixture.ts'

/** Returns a server on which `player-0` has the score 0, `player-1` has 1, and so on. */
async function createServer(size: number) {
  const server = await createFeeds()
  const { players, runtime, connect, advance } = server
  const context = () => ({ requestId: 'test', deadline: runtime.deadline(1_000), log: silentLogger })
  const put = (index: number, score: number, note?: string) => {
    const metadata = note ? { text: JSON.stringify({ note }) } : 'keep'
    return players.write(`player-${index}`, { score: BigInt(score), metadata }, context())
  }
  for (let index = 0; index < size; index++) await put(index, index)
  return {
    ...server,
    put,
    storedTop: async () =>
      new Map((await players.best(100, context())).map(({ id, state }) => [id, Number(state.score)])),
    watchTop: async () => {
      const client = await connect()
      client.say({ type: 'watch', players: 'top' })
      await advance(0)
      return client
    },
  }
}

describe('a client that watches the top', () => {
  it('[LIVE-13] has the 100 best players as they rise and fall, and hears nothing of the others', async () => {
    const { put, watchTop, storedTop, advance } = await createServer(200)
    const client = await watchTop()
    expect(client.messages.find(({ type }) => type === 'top')?.['ids']).toEqual([
      ...(await storedTop()).keys(),
    ])
    await advance(3_000)
    for (const [index, score] of [
      [0, 1_000],
      [199, 1],
      [198, 2],
      [1, 3],
    ] as const) {
      await put(index, score)
      await advance(1_000)
      expect(leaderboardOf(client)).toEqual(await storedTop())
    }
    expect(JSON.stringify(client.messages)).not.toContain('"player-1"')
  })

  it('[LIVE-13] has the right top within 15 s after all of the top players fall', async () => {
    const { put, watchTop, storedTop, advance } = await createServer(400)
    const client = await watchTop()
    for (let index = 250; index < 400; index++) await put(index, -index)
    await advance(15_000)
    expect(leaderboardOf(client)).toEqual(await storedTop())
  })

  it('[LIVE-13] joins other watchers without a store read, and catches up if it was slow', async () => {
    const { put, players, watchTop, storedTop, advance } = await createServer(200)
    await watchTop()
    await advance(3_000)
    const best = jest.spyOn(players, 'best')
    await put(0, 1_000)
    const late = await watchTop()
    late.unsentBytes = 100_000
    await put(1, 1_001)
    await advance(2_000)
    late.unsentBytes = 0
    await advance(1_000)
    expect(best).not.toHaveBeenCalled()
    expect(leaderboardOf(late)).toEqual(await storedTop())
  })

  it('[LIVE-13] gets one small message per update even if the top players keep changing large metadata', async () => {
    const { put, watchTop, storedTop, advance } = await createServer(100)
    const client = await watchTop()
    const before = client.messages.length
    for (let second = 0; second < 20; second++) {
      for (let index = 0; index < 100; index++) await put(index, 1_000 * second + index, 'x'.repeat(4_000))
      await advance(1_000)
    }
    expect(JSON.stringify(client.messages.slice(before)).length / 20).toBeLessThan(3_000)
    await advance(300_000)
    expect(leaderboardOf(client)).toEqual(await storedTop())
  })

  it('[LIVE-13] gets about the same traffic among 2,000 players as among 500, even if every score is a new record', async () => {
    const measure = async (size: number) => {
      const { put, watchTop, advance } = await createServer(size)
      const client = await watchTop()
      client.take('players')
      // Each player saves a score every 10 s.
      for (let saved = 0; saved < 2 * size; saved++) {
        await put(saved % size, 10_000 + saved)
        if (saved % (size / 50) === 0) await advance(200)
      }
      const messages = client.take('players')
      expect(messages.length).toBeLessThanOrEqual(20)
      return JSON.stringify(messages).length
    }
    expect((await measure(2_000)) / (await measure(500))).toBeLessThan(1.5)
  })
})

it('[LIVE-7] a player cannot watch all players', async () => {
  const client = await (await createFeeds()).connect()
  client.say({ type: 'watch', players: 'all' })
  expect(client.closed).toEqual({ code: 4403, reason: expect.stringContaining('watch "top"') })
})
