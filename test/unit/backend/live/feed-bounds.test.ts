import { describe, expect, it } from '@jest/globals'
import { playersMessages } from '#src/backend/live/protocol.ts'
import { createFeeds, USER } from '#support/backend/feeds-fixture.ts'

describe('a live feed with limits', () => {
  it('[LIVE-5] does not let unauthenticated sockets displace a player', async () => {
    const identify = (userId: string) => ({ kind: 'player', userId, expiresAtMs: Infinity }) as const
    const { connect, feeds } = await createFeeds({ identify, maxFeeds: 5 })
    const player = await connect()
    player.say({ type: 'token', token: USER })
    const unauthenticated = []
    while (feeds.size < 5) unauthenticated.push(await connect())
    const late = await connect()
    expect(feeds.size).toBe(5)
    // The socket's token may still be in flight, so this is not an authentication error.
    expect(unauthenticated[0]?.closed).toMatchObject({ code: 1012 })
    expect([player.closed, late.closed]).toEqual([undefined, undefined])
  })

  it('[LIVE-5] does not let a read-only token write a score', async () => {
    const { connect } = await createFeeds()
    const caller = { kind: 'operator', name: 'ann', readOnly: true } as const
    const reader = await connect({ caller })
    reader.say({ type: 'watch', players: 'all' })
    expect(reader.closed).toBeUndefined()
    reader.say({ type: 'score', score: 1 })
    expect(reader.closed).toMatchObject({ code: 4403 })
  })

  it("[ACC-2] closes when its operator's token is revoked", async () => {
    const { connect, advance } = await createFeeds()
    let isRenewed = false
    const caller = { kind: 'operator', name: 'ann', readOnly: false, isRevoked: () => isRenewed } as const
    const gameServer = await connect({ caller })
    await advance(2_000)
    expect(gameServer.closed).toBeUndefined()
    isRenewed = true
    await advance(2_000)
    expect(gameServer.closed).toMatchObject({ code: 4401 })
  })

  it('[LIVE-6] does not let a player watch all players', async () => {
    const client = await (
      await createFeeds()
    ).connect({ caller: { kind: 'player', userId: USER, expiresAtMs: Infinity } })
    client.say({ type: 'watch', players: 'all' })
    expect(client.closed).toMatchObject({ code: 4403 })
  })

  it('[LIVE-6] splits updates for many players into messages of limited size', () => {
    const players = new Map(
      Array.from({ length: 50 }, (_, id) => [`${id}`, `{"id":"${id}","x":"${'x'.repeat(3_000)}"}`]),
    )
    const messages = [...playersMessages(players)]
    expect(Math.max(...messages.map(({ text }) => text.length))).toBeLessThan(20_000)
    expect(messages.flatMap(({ text }) => JSON.parse(text).players)).toHaveLength(50)
  })

  it('[LIVE-6] closes when the client sends too many messages or a malformed message', async () => {
    const { connect } = await createFeeds()
    const caller = { kind: 'operator', name: 'ann', readOnly: true } as const
    const [flood, invalid] = [await connect({ caller }), await connect()]
    for (let sent = 0; sent < 20; sent++) flood.say({ type: 'ping' })
    expect(flood.closed).toBeUndefined()
    flood.say({ type: 'ping' })
    expect(flood.closed).toMatchObject({ code: 4429 })
    invalid.say({ score: 1 })
    expect(invalid.closed).toMatchObject({ code: 4400 })
  })

  it('[LIVE-6] disconnects a client that does not respond to pings', async () => {
    const { connect, advance } = await createFeeds()
    const client = await connect()
    client.respondsToPings = false
    await advance(32_000)
    expect(client.closed).toBe('cut')
  })

  it('[LIVE-482] pings a client only after 20 s of silence', async () => {
    const { connect, advance } = await createFeeds()
    const client = await connect()
    await advance(15_000)
    client.say({ type: 'ping' })
    await advance(19_000)
    expect(client.pings).toBe(0)
    await advance(2_000)
    expect(client.pings).toBe(1)
  })

  it('[LIVE-6] buffers only the newest state for a client that is not reading', async () => {
    const { connect, relocate, feeds, sessionId, advance } = await createFeeds()
    const client = await connect()
    client.take('session')
    client.unsentBytes = 100_000
    for (const [index, region] of ['us', 'eu', 'us'].entries()) {
      await relocate(region)
      feeds.sessions.changed(sessionId, index + 2)
      await advance(1_000)
    }
    expect(client.messages).toEqual([])
    client.unsentBytes = 0
    await advance(1_000)
    expect(client.take('session')).toEqual([expect.objectContaining({ region: 'us', version: 4 })])
    client.unsentBytes = 100_000
    await advance(12_000)
    expect(client.closed).toMatchObject({ code: 1013 })
  })
})
