// Tests each way in which a limit closes a feed with 4429.
import { expect, it } from '@jest/globals'
import { RateLimiter } from '#src/backend/admission/rate-limiter.ts'
import { guardedAccept, type SocketListener } from '#src/platform/http/sockets.ts'
import { type Client, createFeeds, OPERATOR, USER } from '#support/backend/feeds-fixture.ts'
import { chargeNetwork } from '#support/backend/rate-limits.ts'

const ADDRESS = '203.0.113.1'
const GUEST = { kind: 'player', userId: USER, expiresAtMs: Infinity, guestNetwork: ADDRESS } as const
/** The most that a close frame can carry. `ws` throws for a longer reason. */
const MAX_REASON_BYTES = 123

async function createServer() {
  const rateLimiter = new RateLimiter({ monotonicNowMs: () => 0 })
  const reports: object[] = []
  let admission = Promise.resolve()
  const { connect, advance, runtime } = await createFeeds({
    identify: () => GUEST,
    loadShedder: { admitSocket: () => admission, releaseSocket() {} },
    reportLimit: (limit, fields) => reports.push({ limit, ...fields }),
    rateLimiter,
    firstViewBytes: 1_024,
    maxFeeds: 20,
  })

  /** Connects the guest `count` times, and returns the last socket. */
  async function connectGuest(count = 1): Promise<Client> {
    const client = await connect({ address: ADDRESS })
    client.say({ type: 'token', token: USER })
    await advance(0)
    return count > 1 ? connectGuest(count - 1) : client
  }
  const useUpBytes = (userId: string) =>
    rateLimiter.openBudget({ ...GUEST, userId })?.payForResponse(33 * 1024 * 1024)
  const stopAdmitting = () => void (admission = new Promise(() => {}))
  return { connect, advance, connectGuest, useUpBytes, stopAdmitting, rateLimiter, reports, runtime }
}

type Server = Awaited<ReturnType<typeof createServer>>

/** The client never completes the closing handshake, and keeps sending. */
function flood(client: Client, count: number, message: object = { type: 'ping' }): Client {
  client.close = (code, reason) => void (client.closed ??= { code, reason })
  for (let sent = 0; sent < count; sent++) client.say(message)
  return client
}

const CASES: { limit: string; cause: string; trigger: (server: Server) => Promise<Client> }[] = [
  {
    limit: 'player_requests',
    cause: "a player's messages",
    trigger: async ({ connectGuest }) => flood(await connectGuest(), 110),
  },
  {
    limit: 'address_requests',
    cause: "the neighbors' requests",
    trigger({ connectGuest, rateLimiter }) {
      chargeNetwork(rateLimiter, ADDRESS, 10_000)
      return connectGuest()
    },
  },
  {
    limit: 'player_bytes',
    cause: "a player's first views",
    trigger({ connectGuest, useUpBytes }) {
      useUpBytes(USER)
      return connectGuest(4)
    },
  },
  {
    limit: 'address_bytes',
    cause: "a neighbor's reads",
    trigger({ connectGuest, useUpBytes }) {
      useUpBytes('neighbor')
      return connectGuest(4)
    },
  },
  { limit: 'address_sockets', cause: 'open sockets', trigger: ({ connectGuest }) => connectGuest(6) },
  {
    limit: 'player_sockets',
    cause: 'waiting sockets',
    trigger({ connectGuest, stopAdmitting }) {
      stopAdmitting()
      return connectGuest(9)
    },
  },
  {
    limit: 'socket_messages',
    cause: "an operator's messages",
    trigger: async ({ connect }) => flood(await connect({ caller: OPERATOR, address: ADDRESS }), 30),
  },
  {
    limit: 'socket_messages',
    cause: 'the messages of a waiting socket',
    async trigger({ connectGuest, stopAdmitting }) {
      stopAdmitting()
      return flood(await connectGuest(), 5, { type: 'ping', padding: 'x'.repeat(16_000) })
    },
  },
]

it.each(CASES)(
  '[LOAD-2390, LOAD-2391] a socket that is closed for $cause gets $limit as its reason, and is reported once',
  async ({ limit, trigger }) => {
    const server = await createServer()
    const { closed } = await trigger(server)

    expect(closed).toEqual({ code: 4429, reason: expect.stringMatching(`^${limit}: `) })
    expect(Buffer.byteLength(Object(closed).reason)).toBeLessThanOrEqual(MAX_REASON_BYTES)
    expect(server.reports).toMatchObject([{ limit, network: ADDRESS }])
  },
)

it('[LOAD-2391] a flood of frames is reported with its player', async () => {
  const { connectGuest, reports, runtime } = await createServer()
  const client = await connectGuest()
  // The routes wrap every listener in this way.
  guardedAccept(runtime, () => client.listener as SocketListener)(client).flooded?.()
  expect(reports).toEqual([{ limit: 'socket_messages', user_id: USER, network: ADDRESS }])
})

it('[LOAD-2391] a socket that has closed while its token was checked is not reported', async () => {
  const { connect, advance, rateLimiter, reports } = await createServer()
  rateLimiter.charge(GUEST, 100)
  const client = await connect({ address: ADDRESS })
  client.say({ type: 'token', token: USER })
  client.terminate()
  await advance(0)
  expect(reports).toEqual([])
})
