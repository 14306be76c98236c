import { describe, expect, it } from '@jest/globals'
import { RateLimiter } from '#src/backend/admission/rate-limiter.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { type Client, createFeeds, USER } from '#support/backend/feeds-fixture.ts'
import { tryCharge } from '#support/backend/rate-limits.ts'

const OPERATOR = { kind: 'operator', name: 'ann', readOnly: false } as const
const GAME_SERVER = { kind: 'game-server', name: 'arena' } as const
const identify = (userId: string) => ({ kind: 'player', userId, expiresAtMs: Infinity }) as const

describe('the sockets of one player', () => {
  it.each([
    ['an open cluster', {}],
    ['a protected cluster', { identify }],
  ])('[LIVE-12] are limited to eight in %s, and a new socket replaces the oldest', async (_kind, deps) => {
    const { connect, feeds, advance } = await createFeeds(deps)
    const clients: Client[] = []
    for (let opened = 0; opened < 10; opened++) {
      const client = await connect()
      client.say({ type: 'token', token: USER })
      await advance(0)
      clients.push(client)
    }
    const replaced = { code: 4409, reason: expect.stringContaining('newer connection') }
    expect(clients.map(({ closed }) => closed)).toEqual([replaced, replaced, ...Array.from({ length: 8 })])
    expect(feeds.size).toBe(8)
  })

  it.each([OPERATOR, GAME_SERVER])(
    '[LIVE-12] are counted without closed sockets or sockets with the role $kind',
    async (caller) => {
      const { connect } = await createFeeds()
      const first = await connect()
      const exempt = await Promise.all(Array.from({ length: 10 }, () => connect({ caller })))
      for (let opened = 0; opened < 10; opened++) (await connect()).terminate()
      expect([first, ...exempt].filter(({ closed }) => closed)).toEqual([])
    },
  )
})

describe('the rate limit of one player', () => {
  const ids = Array.from({ length: 100 }, (_, index) => `p${index}`)
  const matchIds = Array.from({ length: 50 }, () => crypto.randomUUID())

  it.each([
    ['pings', { type: 'ping' }, 92],
    ['scores with 4 KiB of metadata', { type: 'score', score: 1, metadata: { a: 'x'.repeat(4_080) } }, 18],
    ['watches of 100 players', { type: 'watch', players: ids }, 4],
    ['watches of the top', { type: 'watch', players: 'top' }, 4],
    ['watches of 50 matches', { type: 'watch_matches', ids: matchIds }, 7],
    ['invalid scores', { type: 'score', score: 'high' }, 4],
  ])('[HTTP-45] is shared by eight sockets that send %s', async (_kind, message, expected) => {
    const { connect } = await createFeeds()
    const clients = await Promise.all(Array.from({ length: 8 }, () => connect()))
    const turns = Array.from({ length: 20 }, () => clients).flat()
    const accepted = turns.findIndex((client) => {
      client.say(message)
      return client.closed
    })
    expect(accepted).toBe(expected)
    expect(turns[accepted]?.closed).toEqual({
      code: 4429,
      reason: expect.stringMatching(/^player_requests: /),
    })
  })

  it('[HTTP-45] absorbs the burst of messages after a five-second network stall', async () => {
    const client = await (await createFeeds()).connect()
    for (let write = 1; write <= 50; write++) client.say({ type: 'score', score: write, write })
    expect(client.closed).toBeUndefined()
  })

  it('[HTTP-45] covers handshakes in an open cluster', async () => {
    const { connect } = await createFeeds()
    for (let opened = 0; opened < 100; opened++) await connect()
    await expect(connect()).rejects.toMatchObject({ code: 'rate_limited' })
  })

  it('[HTTP-45] covers a token in the first message', async () => {
    const { connect, advance } = await createFeeds({ identify })
    const clients = await Promise.all(Array.from({ length: 101 }, () => connect()))
    for (const client of clients) {
      client.say({ type: 'token', token: USER })
      await advance(0)
    }
    expect(clients.at(-1)?.closed).toMatchObject({ code: 4429 })
    expect(clients.at(-2)?.closed).toBeUndefined()
  })

  it('[HTTP-45] does not apply to operators', async () => {
    const { connect } = await createFeeds()
    const gameServer = await connect({ caller: OPERATOR })
    for (let sent = 0; sent < 20; sent++) gameServer.say({ type: 'watch', players: ids })
    expect(gameServer.closed).toBeUndefined()
  })

  it('[HTTP-45] allows a burst of 100 units and then 50 per second, regardless of other players', async () => {
    const { runtime, advance } = manualRuntime()
    const limiter = new RateLimiter(runtime)
    const drain = (userId: string) =>
      Array.from({ length: 200 }).filter(() => tryCharge(limiter, identify(userId), 1)).length
    expect([drain('ann'), drain('bob')]).toEqual([100, 100])
    await advance(1_000)
    expect(drain('ann')).toBe(50)
    await advance(60_000)
    expect(drain('ann')).toBe(100)
  })
})
