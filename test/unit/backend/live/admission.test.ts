import { expect, it, jest } from '@jest/globals'
import { MAX_SOCKETS_PER_PLAYER } from '#src/backend/live/player-sockets.ts'
import { within } from '#src/base/runtime-port.ts'
import { createFeeds, OPERATOR, USER } from '#support/backend/feeds-fixture.ts'

/** A server with room for two sockets, which admits none until `catchUp`. */
async function busyServer(deps = {}) {
  const turn = Promise.withResolvers<void>()
  const waiting = new Set<object>()
  const server = await createFeeds({
    identify: (userId) => ({ kind: 'player', userId, expiresAtMs: Infinity }),
    loadShedder: {
      admitSocket(socket) {
        waiting.add(socket)
        return turn.promise
      },
      releaseSocket: (socket) => waiting.delete(socket),
    },
    maxFeeds: 2,
    ...deps,
  })
  const joinQueue = async (query = {}) => {
    const client = await server.connect(query)
    client.say({ type: 'token', token: USER })
    client.say({ type: 'ping' })
    await server.advance(0)
    return client
  }
  const catchUp = () => {
    turn.resolve()
    return server.advance(5_000)
  }
  return { ...server, waiting, joinQueue, catchUp }
}

it('[HTTP-1401] a socket keeps its place, and gets `queued` messages only if it has requested them', async () => {
  const { joinQueue, advance, catchUp } = await busyServer()
  const [current, older] = [await joinQueue({ queued: 'true' }), await joinQueue()]
  await advance(40_000)
  expect(current.take('queued')).toHaveLength(20)

  await catchUp()
  for (const { messages } of [current, older])
    expect(messages.map(({ type }) => type)).toEqual(['session', 'pong'])
})

it('[HTTP-1401] a full server evicts anonymous sockets, but not the players in its queue', async () => {
  const { joinQueue, connect } = await busyServer()
  const [first, anonymous, second] = [await joinQueue(), await connect(), await joinQueue()]
  await expect(connect()).rejects.toMatchObject({ code: 'overloaded', limit: 'server_sockets' })
  expect([first.closed, anonymous.closed, second.closed]).toMatchObject([
    undefined,
    { code: 1012 },
    undefined,
  ])
})

it('[HTTP-1401] a socket whose token expires in the queue is not admitted', async () => {
  const caller = { kind: 'player', userId: USER, expiresAtMs: Infinity }
  const { joinQueue, catchUp } = await busyServer({ identify: () => caller })
  const client = await joinQueue()
  caller.expiresAtMs = 0
  await catchUp()
  expect(client).toMatchObject({ closed: { code: 4401 }, messages: [] })
})

it('[HTTP-1401] one account keeps only a few places', async () => {
  const { joinQueue, advance } = await busyServer({ maxFeeds: 100 })
  const clients = await Promise.all(Array.from({ length: 50 }, () => joinQueue()))
  await advance(6_000)
  expect(clients.filter(({ closed }) => !closed)).toHaveLength(MAX_SOCKETS_PER_PLAYER)
})

it('[HTTP-1401] only guests count toward the limit of their address while they wait', async () => {
  const accounts = await busyServer({ maxFeeds: 4, allowsGuests: true })
  await accounts.joinQueue()
  await expect(accounts.joinQueue()).resolves.toMatchObject({ closed: undefined })

  const guest = { kind: 'player', userId: USER, expiresAtMs: Infinity, guestNetwork: '' }
  const guests = await busyServer({ maxFeeds: 4, allowsGuests: true, identify: () => guest })
  await guests.joinQueue()
  await expect(guests.joinQueue()).rejects.toMatchObject({ code: 'rate_limited' })
})

it('[HTTP-1401] a waiting socket cannot pile up messages, and costs nothing once it has closed', async () => {
  const { joinQueue, store, waiting, catchUp } = await busyServer()
  const find = jest.spyOn(store, 'find')
  const client = await joinQueue()
  for (let count = 0; count < 5; count++) client.say({ type: 'ping', padding: 'x'.repeat(16_000) })
  expect(client.closed).toMatchObject({ code: 4429 })
  expect(waiting.size).toBe(0)

  await catchUp()
  expect(find).not.toHaveBeenCalled()
})

it("[HTTP-1401] one account's places are shared by its sessions, and are free again once it is admitted", async () => {
  const { joinQueue, catchUp } = await busyServer({ maxFeeds: 100 })
  for (let count = 0; count < MAX_SOCKETS_PER_PLAYER; count++) await joinQueue()
  expect((await joinQueue({ sessionId: 'another' })).closed).toMatchObject({ code: 4429 })

  await catchUp()
  expect((await joinQueue()).closed).toBeUndefined()
})

it('[HTTP-1401] a new token does not wait again', async () => {
  const { joinQueue, catchUp, waiting, advance } = await busyServer()
  const client = await joinQueue()
  await catchUp()
  waiting.clear()

  client.say({ type: 'token', token: USER })
  await advance(0)
  expect(waiting.size).toBe(0)
})

it("[HTTP-1401] an admitted socket's session is read with a high priority, for at most 5 s", async () => {
  const { joinQueue, catchUp, store } = await busyServer()
  const client = await joinQueue()
  const find = jest
    .spyOn(store, 'find')
    .mockImplementation((_id, _nowMs, deadline) => within(deadline, 'the read', new Promise<never>(() => {})))

  await catchUp()
  expect([find.mock.lastCall?.[2].priority, client.closed]).toMatchObject(['high', { code: 1012 }])
})

it('[HTTP-1401] a full server evicts a socket that has begun to close while it waits', async () => {
  const { joinQueue } = await busyServer({ maxFeeds: 1 })
  const closing = await joinQueue()
  // The client never completes the closing handshake.
  closing.close = () => {}
  closing.say({ type: 'ping', padding: 'x'.repeat(33_000) })

  await expect(joinQueue()).resolves.toMatchObject({ closed: undefined })
})

it.each([
  [900, 0],
  [2_200, 1_100],
])('an unhealthy server with %i sockets has %i left after a second', async (count, expected) => {
  let isHealthy = true
  const { feeds, connect, advance } = await createFeeds({
    identify: () => OPERATOR,
    isHealthy: () => isHealthy,
  })
  await Promise.all(Array.from({ length: count }, () => connect()))

  isHealthy = false
  await advance(1_000)
  expect(feeds.size).toBe(expected)
})

it('[HTTP-1402] the only server closes all of its sockets at once when it stops', async () => {
  const { feeds, connect, advance } = await createFeeds({ isOnlyServer: () => true })
  const clients = [await connect(), await connect()]
  void feeds.stop()
  await advance(0)
  expect(clients).toMatchObject([{ closed: { code: 1012 } }, { closed: { code: 1012 } }])
})
