import { describe, expect, it, jest } from '@jest/globals'
import { KIB_RATES, WINDOWS } from '#src/backend/admission/byte-budgets.ts'
import { FREE_FIRST_VIEWS } from '#src/backend/admission/rate-limiter.ts'
import { MAX_RULES_STATE_BYTES } from '#src/backend/matches/match-config.ts'
import { MAX_OPEN_SEATS } from '#src/backend/matches/async/async-match.ts'
import type { ByteBudget, Transfer } from '#src/base/byte-budget.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { Client } from '#support/backend/feeds-fixture.ts'
import { ALICE, BOB, guestToken, OPERATOR } from '#support/backend/match-fixture.ts'
import { meteredServer } from './byte-budget-fixture.ts'

const MIB = 1024 * 1024
const FULL_METADATA = { note: '€'.repeat(4_000) }

type Server = ReturnType<typeof meteredServer>

async function startLargeMatches(server: Server, userId: string, count: number): Promise<string[]> {
  const ids: string[] = []
  while (ids.length < count) ids.push(await server.startLobby('daily', userId))
  for (const id of ids) await server.move(userId, id, 'grow')
  // The server forgets the rows that it has written.
  await server.advance(5_000)
  return ids
}

/** Overdraws the player's budget by 1 MiB. For a guest, that also applies to the address of the tests' requests. */
function useUpBudget(server: Server, userId: string, { isGuest = false } = {}): void {
  const caller = {
    kind: 'player',
    userId,
    expiresAtMs: 0,
    ...(isGuest && { guestNetwork: '127.0.0.1' }),
  } as const
  server.appDeps.rateLimiter.openBudget(caller)?.payForResponse(KIB_RATES.player.burstUnits * 1024 + MIB)
}

/** Makes 25 requests per second. Returns the bytes per second that the server reads or sends, whichever is more. */
async function measureRate(server: Server, path: string, seconds: number): Promise<number> {
  const readBefore = server.traffic.readBytes
  let sentBytes = 0
  for (let count = 0; count < 25 * seconds; count++) {
    sentBytes += (await server.send(ALICE, `GET ${path}`)).text.length
    await server.advance(40)
  }
  return Math.max(sentBytes, server.traffic.readBytes - readBefore) / seconds
}

describe('the byte budget of an account', () => {
  it('[LOAD-1910] covers a list, 50 views and a full log of the largest size at once', async () => {
    const server = meteredServer()
    const logged = await server.startLobby('daily', 'alice')
    for (let count = 0; count < 255; count++) {
      await server.move('alice', logged, 'log')
      await server.advance(200)
    }
    await server.move('alice', logged, 'grow')
    const ids = [logged, ...(await startLargeMatches(server, 'alice', MAX_OPEN_SEATS - 1))]

    const client = await server.connect('alice', new Client())
    // The clients fetch each match before they watch it.
    for (const id of ids) await server.send(ALICE, `GET /game/matches/${id}`).expect(200)
    client.say({ type: 'watch_matches', ids })
    // A rejected read would be retried later than this.
    await server.advance(400)
    expect(client.take('match')).toHaveLength(MAX_OPEN_SEATS)
    await server.send(ALICE, 'GET /game/players/alice/matches').expect(200)

    const entries: unknown[] = []
    for (let page = { through: 0, has_more: true, entries: [] }; page.has_more; entries.push(...page.entries))
      page = (await server.send(ALICE, `GET /game/matches/${logged}/log?after=${page.through}`).expect(200))
        .body
    expect(entries).toHaveLength(255)
  })

  it.each([
    ['its match', 'grow', (id: string) => `/game/matches/${id}`],
    ['a view that is larger than its state', 'large view', (id: string) => `/game/matches/${id}`],
    ['its ticket', 'grow', () => '/game/players/alice/ticket'],
    ['a log', 'grow', (id: string) => `/game/matches/${id}/log`],
    ['a cached spectator view', 'grow', (id: string) => `/game/matches/${id}/public`],
  ])('[LOAD-1911] sustains 1 MiB/s when it reads %s', async (_what, move, path) => {
    const server = meteredServer()
    useUpBudget(server, 'alice')
    const id = await server.startLobby('live', 'alice')
    await server.move('alice', id, move)

    // The first requests wait for the overdrawn budget to recover.
    await measureRate(server, path(id), 1)
    const rate = await measureRate(server, path(id), 2)
    expect(rate / MIB).toBeGreaterThan(0.7)
    expect(rate / MIB).toBeLessThan(1.1)
  })

  it("[LOAD-1911] is needed for a spectator's poll, even if the view is cached", async () => {
    const server = meteredServer()
    const poll = `GET /game/matches/${await server.startLobby('live', 'bob')}/public`
    await server.send(BOB, poll).expect(200)
    useUpBudget(server, 'alice')

    expect((await server.send(ALICE, poll)).body).toMatchObject({ status: 429, limit: 'player_bytes' })
  })

  it("[LOAD-1911] pays for reading another player's match", async () => {
    const server = meteredServer()
    const [id] = await startLargeMatches(server, 'bob', 1)
    useUpBudget(server, 'alice')
    await server.advance(2_000)

    const statuses = new Set<number>()
    for (let count = 0; count < 10; count++)
      statuses.add((await server.send(ALICE, `GET /game/matches/${id}`)).status)
    expect(statuses).toEqual(new Set([404, 429]))
  })

  it('[LOAD-1911] pays for scores and for the cached leaderboard', async () => {
    const server = meteredServer()
    for (let score = 0; score < 100; score++)
      await server
        .send(OPERATOR, `PUT /game/players/p${score}`, { score, metadata: FULL_METADATA })
        .expect(200)

    let bytes = 0
    for (let count = 0; count < 40; count++)
      bytes += Buffer.byteLength((await server.send(ALICE, 'GET /game/players?limit=100')).text)
    expect(Math.floor(bytes / MIB)).toBe(32)
    const { headers } = await server.send(ALICE, 'GET /game/players/p1').expect(429)
    expect(headers['retry-after']).toBe('1')

    const client = await server.connect('alice', new Client())
    client.say({ type: 'watch', players: ['p1'] })
    await server.advance(0)
    expect(client.take('players')).toEqual([])
    await server.advance(2_000)
    expect(client.take('players')).not.toEqual([])
  })

  it('[LOAD-1912] delays the matches that a socket opens, and leaves small requests and other accounts alone', async () => {
    const server = meteredServer()
    const [bobsId] = await startLargeMatches(server, 'bob', 1)
    const ids = await startLargeMatches(server, 'alice', 10)
    useUpBudget(server, 'alice')

    await server.send(BOB, `GET /game/matches/${bobsId}`).expect(200)
    await server.send(ALICE, 'POST /game/start', { user_id: 'alice' }).expect(201)
    const client = await server.connect('alice', new Client())
    client.say({ type: 'watch_matches', ids })
    await server.advance(400)
    // The socket itself has taken one of the free first views.
    const free = FREE_FIRST_VIEWS.burstUnits - 1
    expect(client.take('match')).toHaveLength(free)

    await server.advance(10_000)
    expect(client.take('match')).toHaveLength(ids.length - free)
    expect(client.closed).toBeUndefined()
  })

  it("[LOAD-1913] is not needed for a reconnect's first view or an opponent's moves", async () => {
    const server = meteredServer()
    useUpBudget(server, 'alice')
    const id = await server.startLobby('live', 'alice', 'bob')
    await server.move('bob', id, 'grow')

    const client = await server.connect('alice', new Client())
    expect(client.take('ticket')).toMatchObject([{ match: { state: expect.any(Array) } }])
    await server.send(BOB, `POST /game/matches/${id}/moves`, { move: 'grow', state_version: 0 }).expect(200)
    await server.advance(0)
    expect(client.take('match').length).toBeGreaterThan(0)
    await server.send(ALICE, `GET /game/matches/${id}`).expect(429)
  })

  it("[LOAD-1913] does not pay for the retries that another server's writes cause", async () => {
    const server = meteredServer()
    const id = await server.startLobby('live', 'alice')
    await server.connect('alice', new Client())
    const write = jest
      .spyOn(server.store, 'compareAndSet')
      .mockResolvedValueOnce(false)
      .mockResolvedValueOnce(false)
    const transfer = jest.fn(({ call }: Transfer<unknown>) => call())
    const budget = {
      owner: 'alice',
      mustWait: () => false,
      admit: () => budget,
      transfer,
      payForResponse() {},
    } as ByteBudget

    const move = { userId: 'alice', moveJson: '"grow"', stateVersion: 0 }
    const applied = server.appDeps.matches.move(id, move, {
      deadline: server.runtime.deadline(5_000, { budget }),
    })
    await server.advance(1_000)
    await applied
    expect(write.mock.calls.length).toBeGreaterThanOrEqual(3)
    expect(transfer).toHaveBeenCalledTimes(1)
  })

  it('[LOAD-1919] keeps a move out of the full window of an opponent who shares its round', async () => {
    const server = meteredServer()
    const id = await server.startLobby('live', 'alice', 'bob')
    const move = (userId: string, isFull: boolean) => {
      const budget: ByteBudget = {
        owner: userId,
        admit: () => budget,
        mustWait: () => isFull,
        transfer: ({ call }) => (isFull ? new Promise(() => {}) : call()),
        payForResponse() {},
      }
      const deadline = server.runtime.deadline(5_000, { budget })
      const applied = server.appDeps.matches.move(
        id,
        { userId, moveJson: '"small"', stateVersion: 1 },
        { deadline },
      )
      return applied.then(() => 'applied', String)
    }

    // Bob's first move holds up the queue, so his second one and Alice's start together.
    const outcomes = [move('bob', true), move('bob', true), move('alice', false)]
    await server.advance(6_000)
    expect(await outcomes.at(-1)).toBe('applied')
  })

  it('[LOAD-1914] pays for the first views of sockets that open in quick succession', async () => {
    const server = meteredServer()
    useUpBudget(server, 'alice')

    const closes = []
    for (let count = 0; count < 4; count++) closes.push((await server.connect('alice', new Client())).closed)
    expect(closes).toEqual([
      undefined,
      undefined,
      undefined,
      { code: 4429, reason: expect.stringContaining('1 MiB') },
    ])
  })
})

describe('a page of a log', () => {
  /** Alice's match has the largest state, and a log with one chunk in the store. */
  async function startLoggedMatch() {
    const server = meteredServer()
    const id = await server.startLobby('live', 'alice')
    for (const move of ['log', 'log', 'log', 'grow']) await server.move('alice', id, move)
    const readPage = (after: number, token = ALICE) =>
      server.send(token, `GET /game/matches/${id}/log?after=${after}`)
    return { ...server, id, readPage }
  }

  it('[LOAD-2362] does not read the row of a match that the server follows', async () => {
    const { connect, traffic, readPage } = await startLoggedMatch()
    await connect('alice', new Client())
    traffic.readBytes = 0

    const { body } = await readPage(0).expect(200)
    expect([body.entries.length, body.through, traffic.readBytes]).toEqual([3, 5, 0])
  })

  it('[LOAD-2362] is the last one only if it includes a write that the server has not heard of', async () => {
    const { connect, store, runtime, id, readPage } = await startLoggedMatch()
    await connect('alice', new Client())
    const deadline = runtime.deadline(1_000)
    const { version = 0, data = '' } = (await store.read('matches', id, 'serial', deadline)) ?? {}
    const next = { version: version + 1, data: JSON.stringify({ ...JSON.parse(data), stateVersion: 6 }) }
    await store.compareAndSet('matches', id, version, next, deadline)

    expect((await readPage(0)).body).toMatchObject({ through: 5, has_more: true })
    expect((await readPage(5)).body).toMatchObject({ through: 6, has_more: false })
    expect((await readPage(5)).body).toMatchObject({ through: 6, has_more: false })
  })

  it('[LOAD-2362] comes from the store if it starts where the followed row and its last chunk end', async () => {
    const server = meteredServer()
    const id = await server.startLobby('live', 'alice')
    for (const move of ['log', 'log']) await server.move('alice', id, move)
    // The write that records the socket also moves the full tail into a chunk.
    await server.connect('alice', new Client())
    await server.advance(1_000)
    server.traffic.readBytes = 0

    const { body } = await server.send(ALICE, `GET /game/matches/${id}/log?after=3`).expect(200)
    expect(body).toMatchObject({ through: 3, has_more: false })
    expect(server.traffic.readBytes).toBeGreaterThan(0)
  })

  it('[LOAD-2362] is sent to a member whose join the server has not heard of', async () => {
    const { connect, store, runtime, id, readPage } = await startLoggedMatch()
    await connect('alice', new Client())
    const deadline = runtime.deadline(1_000)
    const { version = 0, data = '' } = (await store.read('matches', id, 'serial', deadline)) ?? {}
    const row = JSON.parse(data)
    const members = [...row.members, { ...row.members[0], userId: 'bob' }]
    const next = { version: version + 1, data: JSON.stringify({ ...row, members }) }
    await store.compareAndSet('matches', id, version, next, deadline)

    await readPage(0, BOB).expect(200)
  })

  it('[LOAD-2362] needs a seat and a budget, even if it needs no store call', async () => {
    const server = await startLoggedMatch()
    await server.connect('alice', new Client())
    await server.readPage(0, BOB).expect(404)

    useUpBudget(server, 'alice')
    await server.readPage(3).expect(429)
  })

  it('[LOAD-2363] is not rejected after its row has used up the budget', async () => {
    const server = await startLoggedMatch()
    useUpBudget(server, 'alice')
    await server.advance(1_010)

    await server.readPage(0).expect(200)
    await server.readPage(0).expect(429)
  })
})

describe('the byte budget of an address', () => {
  const GUS = guestToken('gus')

  it('[LOAD-1915] is shared by its guests, but not by accounts or spectators', async () => {
    const server = meteredServer()
    const [gusId] = await startLargeMatches(server, 'gus', 1)
    const [aliceId] = await startLargeMatches(server, 'alice', 1)
    useUpBudget(server, 'grace', { isGuest: true })

    const { body } = await server.send(GUS, `GET /game/matches/${gusId}`).expect(429)
    expect(body.detail).toContain('the guests at this address')
    await server.send(ALICE, `GET /game/matches/${aliceId}`).expect(200)
    await server.send(GUS, `GET /game/matches/${gusId}/public`).expect(200)
  })

  it("[LOAD-2364] is not used up by strangers' metadata on the leaderboard, which has a limit of its own", async () => {
    const server = meteredServer()
    const id = await server.startLobby('daily', 'gus')
    for (let score = 0; score < 100; score++)
      await server.send(OPERATOR, `PUT /game/players/p${score}`, { score, metadata: FULL_METADATA })

    let bytes = 0
    for (let index = 0; index < 35; index++)
      bytes += Buffer.byteLength((await server.send(guestToken(`guest-${index}`), 'GET /game/players')).text)
    expect(Math.floor(bytes / MIB)).toBe(32)
    await server.send(GUS, `GET /game/matches/${id}`).expect(200)
  })

  it('[LOAD-1917] lets only a window of reads start when its guests all reconnect at once', async () => {
    const server = meteredServer()
    const userIds = Array.from({ length: 20 }, (_, index) => `guest-${index}`)
    for (const userId of userIds) await server.startLobby('live', userId)
    await server.advance(60_000)

    const read = server.store.read.bind(server.store)
    let matchReads = 0
    server.store.read = (table, ...rest) => {
      if (table !== 'matches') return read(table, ...rest)
      matchReads += 1
      return new Promise(() => {})
    }
    for (const userId of userIds) await server.connect(userId, new Client(), guestToken(userId))
    expect(matchReads).toBe(WINDOWS.free.maxBytes / MAX_RULES_STATE_BYTES)
  })

  it('[LOAD-1918] is not used up by lists of small matches that wait for a slow store', async () => {
    const server = meteredServer()
    const userIds = Array.from({ length: 50 }, (_, index) => `guest-${index}`)
    for (const userId of userIds)
      for (let count = 0; count < 10; count++) await server.startLobby('daily', userId)
    const read = server.store.read.bind(server.store)
    server.store.read = (...args) => server.runtime.sleep(150).then(() => read(...args))

    const lists = []
    for (const userId of userIds) {
      const guest = { kind: 'player', userId, expiresAtMs: 0, guestNetwork: 'school' } as const
      const deadline = server.runtime.deadline(5_000, {
        budget: server.appDeps.rateLimiter.openBudget(guest),
      })
      const list = server.appDeps.tickets.listMatches(userId, {
        requestId: userId,
        deadline,
        log: silentLogger,
      })
      lists.push(list.then(({ length }) => length, String))
      await server.advance(30)
    }
    await server.advance(5_000)
    expect(new Set(await Promise.all(lists))).toEqual(new Set([10]))
  })

  it('[LOAD-1916] leaves a connected guest a reserve for moves', async () => {
    const server = meteredServer()
    const id = await server.startLobby('live', 'gus')
    await server.move('gus', id, 'grow')
    await server.connect('gus', new Client(), GUS)
    useUpBudget(server, 'grace', { isGuest: true })

    const statuses = []
    for (const move of ['grow', 'grow'])
      statuses.push(
        (await server.send(GUS, `POST /game/matches/${id}/moves`, { move, state_version: 0 })).status,
      )
    expect(statuses).toEqual([200, 429])
  })
})
