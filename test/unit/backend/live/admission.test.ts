import { expect, it, jest } from '@jest/globals'
import { MAX_SOCKETS_PER_PLAYER } from '#src/backend/live/player-sockets.ts'
import { createFeeds, USER } from '#support/backend/feeds-fixture.ts'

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

it('[HTTP-1402] the only server closes all of its sockets at once when it stops', async () => {
  const { feeds, connect, advance } = await createFeeds({ isOnlyServer: () => true })
  const clients = [await connect(), await connect()]
  void feeds.stop()
  await advance(0)
  expect(clients).toMatchObject([{ closed: { code: 1012 } }, { closed: { code: 1012 } }])
})
