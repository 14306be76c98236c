import { expect, it } from '@jest/globals'
import { RateLimiter } from '#src/backend/admission/rate-limiter.ts'
import { MAX_SOCKETS_PER_PLAYER } from '#src/backend/live/player-sockets.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { ANONYMOUS } from '#src/platform/http/callers.ts'
import { createFeeds, OPERATOR, USER } from '#support/backend/feeds-fixture.ts'
import { chargeNetwork } from '#support/backend/rate-limits.ts'

const identify = (userId: string, guestNetwork = '') =>
  ({ kind: 'player', userId, expiresAtMs: Infinity, guestNetwork }) as const
const LIMITED = { code: 4429, reason: expect.stringContaining('at this address') }

async function guestFeeds(allowsGuests = true) {
  const rateLimiter = new RateLimiter({ monotonicNowMs: () => 0 })
  const { connect, advance, feeds, sessionId, withTimeout } = await createFeeds({
    identify,
    allowsGuests,
    rateLimiter,
    maxFeeds: 8,
  })
  const connectFrom = async (address: string) => {
    const client = await connect({ address })
    client.say({ type: 'token', token: USER })
    await advance(0)
    return client
  }
  const admitFrom = (address: string) =>
    withTimeout((deadline) =>
      feeds.admit(
        sessionId,
        { after: 0 },
        ANONYMOUS,
        { requestId: 'test', deadline, log: silentLogger },
        address,
      ),
    )
  return { admitFrom, rateLimiter, connect, connectFrom, advance }
}

it('[ACC-666] gives one address a quarter of the sockets, and keeps the open ones', async () => {
  const { connectFrom } = await guestFeeds()
  const [first, second] = [await connectFrom('school'), await connectFrom('school')]
  expect((await connectFrom('school')).closed).toEqual(LIMITED)
  expect((await connectFrom('home')).closed).toBeUndefined()
  expect([first.closed, second.closed]).toEqual([undefined, undefined])

  first.terminate()
  expect((await connectFrom('school')).closed).toBeUndefined()
  expect((await connectFrom('school')).closed).toEqual(LIMITED)
})

it('[ACC-666] evicts sockets that began to close while their tokens were checked', async () => {
  const { connect, connectFrom, advance } = await guestFeeds()
  for (let opened = 0; opened < 8; opened++) {
    const client = await connect({ address: `203.0.113.${opened}` })
    // The client never completes the closing handshake.
    client.close = () => {}
    for (let sent = 0; sent < 21; sent++) client.say({ type: 'token', token: USER })
    await advance(0)
  }

  expect((await connectFrom('home')).closed).toBeUndefined()
})

it('[ACC-666] counts messages and new sockets against the address', async () => {
  const { connectFrom, rateLimiter } = await guestFeeds()
  const client = await connectFrom('school')
  chargeNetwork(rateLimiter, 'school', 9_999)

  client.say({ type: 'ping' })
  expect(client.closed).toEqual(LIMITED)
  expect((await connectFrom('school')).closed).toEqual(LIMITED)
})

it('[ACC-666] charges the address more for a message that is full of small values', async () => {
  const { connectFrom, rateLimiter } = await guestFeeds()
  const client = await connectFrom('school')
  chargeNetwork(rateLimiter, 'school', 9_950)

  client.say({ type: 'token', token: USER, padding: 'x'.repeat(8_000) })
  expect(client.closed).toBeUndefined()
  client.say({ type: 'token', token: USER, padding: Array.from({ length: 4_000 }, () => 0) })
  expect(client.closed).toEqual(LIMITED)
})

const address = '203.0.113.1'
const REJECTED = { code: 'rate_limited', limit: 'address_sockets' }

it.each([
  ['send no token', {}],
  ['have the wrong generation', { generation: 7 }],
])('[ACC-668] counts sockets that %s until they close', async (_name, query) => {
  const { connect } = await guestFeeds()
  const first = await connect({ address, ...query })
  await connect({ address, ...query })
  await expect(connect({ address, ...query })).rejects.toMatchObject(REJECTED)
  await connect({ address: '203.0.113.2' })
  await connect({ address, caller: OPERATOR })

  first.terminate()
  await connect({ address })
  await expect(connect({ address })).rejects.toMatchObject(REJECTED)
})

it('[ACC-668] counts replaced sockets until they close', async () => {
  const { connect } = await createFeeds({ identify, allowsGuests: true, maxFeeds: 40 })
  const connectAndLinger = async () =>
    Object.assign(await connect({ address, caller: identify(USER, address) }), { close() {} })

  const first = await connectAndLinger()
  for (let opened = 1; opened < MAX_SOCKETS_PER_PLAYER + 10; opened++) await connectAndLinger()
  await expect(connectAndLinger()).rejects.toMatchObject(REJECTED)

  first.terminate()
  await connectAndLinger()
})

it('[ACC-668] does not count upgrades that never complete', async () => {
  const { admitFrom, connectFrom } = await guestFeeds()
  for (let count = 0; count < 3; count++) await admitFrom(address)
  expect((await connectFrom(address)).closed).toBeUndefined()
})

it('[ACC-668] does not limit handshakes if guest login is off', async () => {
  const { connect } = await guestFeeds(false)
  for (let count = 0; count < 8; count++) expect((await connect({ address })).closed).toBeUndefined()
})
