import type { ClientRequest } from 'node:http'
import { describe, expect, it } from '@jest/globals'
import supertest from 'supertest'
import { joinToken, serverToken } from '#src/backend/matches/hosting/tokens.ts'
import { RequestRejectedError } from '#src/platform/http/problems.ts'
import { eventually } from '#support/eventually.ts'
import { serveInMemory } from '#support/simulation/world/sim-http.ts'
import {
  activeSession,
  bearer,
  type Fixture,
  fixture,
  JSON_HEADERS,
  post,
} from '#support/backend/api-fixture.ts'
import { guestServer, KEY, OTHER_KEY } from './guest-fixture.ts'
import { ALICE, GAME_SERVER, OPERATOR, playerToken } from '#support/backend/match-fixture.ts'
import { chargeNetwork } from '#support/backend/rate-limits.ts'

const logIn = ({ app }: Fixture, token?: string) => supertest(app).post('/game/guests').set(bearer(token))

describe('guest login', () => {
  it('[ACC-660] is off by default, and says how to turn it on', async () => {
    const { body } = await logIn(fixture()).expect(404)
    expect(body).toMatchObject({ code: 'guests_disabled', detail: expect.stringContaining('GUESTS=true') })
    await logIn(await guestServer({ GUESTS: 'false' })).expect(404)
  })

  it.each([{}, { PLAYER_AUDIENCE: 'game', PLAYER_ISSUER: 'https://login.example' }])(
    '[ACC-660] creates a player who can act only as themselves, on any server (%j)',
    async (environment) => {
      const [server, { app }] = [await guestServer(environment), await guestServer(environment)]
      const { body: ann } = await logIn(server).expect(201).expect('cache-control', 'no-store')
      const { body: bob } = await logIn(server).expect(201)

      expect(ann).toEqual({
        user_id: expect.stringMatching(/^guest-[\da-f-]{36}$/),
        token: expect.any(String),
      })
      await post(app, '/game/start', { user_id: ann.user_id }, bearer(ann.token)).expect(201)
      await post(app, '/game/start', { user_id: bob.user_id }, bearer(ann.token)).expect(403)
      expect(JSON.stringify(server.lines)).not.toContain(ann.token)
    },
  )

  it('[ACC-17] works from a page on another origin', async () => {
    const server = await guestServer()
    const origin = 'https://itch.example'
    await supertest(server.app)
      .options('/game/guests')
      .set({ origin, 'access-control-request-method': 'POST' })
      .expect('access-control-allow-headers', /authorization/)
    await logIn(server).set({ origin }).expect(201).expect('access-control-allow-origin', '*')
  })
})

describe('a renewal', () => {
  it('[ACC-661] keeps the ID for another year, unless the token has expired', async () => {
    const { body: guest } = await logIn(await guestServer())
    const { body: renewed } = await logIn(await guestServer({}, 364), guest.token).expect(200)
    expect(renewed.user_id).toBe(guest.user_id)

    await logIn(await guestServer({}, 366), guest.token).expect(401)
    await logIn(await guestServer({}, 728), renewed.token).expect(200)
  })

  it('[ACC-661] moves a guest to the new key during a rotation', async () => {
    const { body: guest } = await logIn(await guestServer())
    const during = await guestServer({ PLAYER_KEY: `${OTHER_KEY},${KEY}` })
    const { body: renewed } = await logIn(during, guest.token).expect(200)

    const after = await guestServer({ PLAYER_KEY: OTHER_KEY })
    await logIn(after, guest.token).expect(401)
    await logIn(after, renewed.token).expect(200)
  })

  it.each([
    ['a player token', ALICE, 403],
    ['a player token whose ID looks like a guest’s', playerToken('guest-alice'), 403],
    ['an operator token', OPERATOR, 403],
    ['a game server token', GAME_SERVER, 403],
    ['a match’s server token', serverToken(KEY, 'match', KEY, 1), 403],
    ['a join token', joinToken(KEY, 1, 'guest-alice'), 401],
  ])('[ACC-661] rejects %s', async (_name, token, status) => {
    expect((await logIn(await guestServer(), token)).status).toBe(status)
  })
})

describe('the limits of guest login', () => {
  /** Logs in until the server responds with 429, and returns the number of logins before that. */
  async function flood({ app }: Fixture, headers: (count: number) => Record<string, string>) {
    const server = serveInMemory(app)
    for (let count = 0; count < 400; count++) {
      const { status } = await server.handle({
        method: 'POST',
        target: '/game/guests',
        headers: headers(count),
      })
      if (status === 429) return count
    }
    return Infinity
  }

  const from = (addresses: string) => ({ 'x-forwarded-for': addresses })
  const forged = (count: number) => `2001:${count}::1`

  it('[ACC-662] ignore X-Forwarded-For by default', async () => {
    expect(await flood(await guestServer(), (count) => from(forged(count)))).toBe(300)
  })

  it('[ACC-662] apply to the address that the outermost proxy saw, and not to renewals from it', async () => {
    const server = await guestServer({ TRUST_PROXY: '2' })
    const school = '203.0.113.1, 10.0.0.1'
    const { body: guest } = await logIn(server).set(from(school))
    expect(await flood(server, (count) => from(`${forged(count)}, ${school}`))).toBe(299)

    await logIn(server).set(from(school)).expect(429).expect('retry-after', '3')
    await logIn(server, guest.token).set(from(school)).expect(200)
    await logIn(server).set(from('203.0.113.2, 10.0.0.1')).expect(201)
  })

  it('[ACC-666] count requests against the address, unless the player’s own limit rejects them', async () => {
    const server = await guestServer({ TRUST_PROXY: '1' })
    const [{ body: ann }, { body: bob }] = [await logIn(server), await logIn(server)]
    const school = '203.0.113.1'
    chargeNetwork(server.rateLimiter, school, 9_895)

    expect(await flood(server, () => ({ ...from(school), ...bearer(ann.token) }))).toBe(100)
    expect(await flood(server, () => ({ ...from(school), ...bearer(bob.token) }))).toBe(5)
    await logIn(server, bob.token).set(from('203.0.113.2')).expect(200)
  })

  it('[ACC-666] charge the address for the values of a state that is slow to parse', async () => {
    const server = await guestServer({ TRUST_PROXY: '1' })
    const { body: guest } = await logIn(server)
    const school = '203.0.113.1'
    chargeNetwork(server.rateLimiter, school, 9_950)
    const sendState = (first: number) =>
      supertest(server.app)
        .put('/game/matches/00000000-0000-4000-8000-000000000000/state')
        .set({ ...from(school), ...bearer(guest.token) })
        .send({ state_version: 0, state: [first, ...Array.from({ length: 4_000 }, () => 0)] })

    await sendState(1).expect(404)
    await sendState(Number.MAX_SAFE_INTEGER).expect(429)
  })

  it('[ACC-662] count renewals against the player', async () => {
    const server = await guestServer()
    const { body: guest } = await logIn(server)
    expect(await flood(server, () => bearer(guest.token))).toBe(100)
  })
})

describe('the limits on guests', () => {
  type Player = { user_id: string; token: string }

  /** Sends start requests, and returns the status of the last one. */
  async function startTimes(count: number, { app }: Fixture, { user_id, token }: Player) {
    const server = serveInMemory(app)
    const headers = { ...JSON_HEADERS, ...bearer(token) }
    const start = () =>
      server.handle({ method: 'POST', target: '/game/start', headers, body: JSON.stringify({ user_id }) })

    for (let sent = 1; sent < count; sent++) await start()
    return (await start()).status
  }

  it('[ACC-666] count the new sessions of guests, but not their failed starts', async () => {
    const server = await guestServer()
    const { body: guest } = await logIn(server)
    const { handleStart } = server.fakes
    server.fakes.handleStart = () => Promise.reject(new RequestRejectedError('overloaded', 'try again'))
    expect(await startTimes(5, server, guest)).toBe(503)

    server.fakes.handleStart = handleStart
    expect(await startTimes(30, server, guest)).toBe(201)
    expect(await startTimes(1, server, guest)).toBe(429)
    expect(await startTimes(31, server, { user_id: 'guest-al', token: playerToken('guest-al') })).toBe(201)
  })

  it('[ACC-666] do not count a start that resumes a session, as a page does when it reloads', async () => {
    const server = await guestServer()
    const { body: guest } = await logIn(server)
    server.fakes.handleStart = async () => ({
      kind: 'session',
      result: { outcome: 'resumed', session: activeSession },
    })
    expect(await startTimes(31, server, guest)).toBe(200)
  })

  it('[ACC-666] count a start that the client abandons', async () => {
    const server = await guestServer()
    const { body: guest } = await logIn(server)
    await startTimes(29, server, guest)

    const { handleStart } = server.fakes
    const request = post(server.app, '/game/start', { user_id: guest.user_id }, bearer(guest.token))
    server.fakes.handleStart = async ({ context: { deadline } }) => {
      ;(request.req as ClientRequest).destroy()
      await eventually('the server notices the disconnect', async () => deadline.signal.aborted)
      server.fakes.handleStart = handleStart
      throw new RequestRejectedError('overloaded', 'try again')
    }
    await expect(request).rejects.toThrow('socket hang up')
    await eventually('the start fails', async () => server.fakes.handleStart === handleStart)

    expect(await startTimes(1, server, guest)).toBe(429)
  })
})
