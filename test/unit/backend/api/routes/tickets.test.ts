import { describe, expect, it } from '@jest/globals'
import supertest from 'supertest'
import { ticketProblem, ticketResponse } from '#src/backend/schemas/match.ts'
import { type BeforeTicket, guardTickets } from '#src/backend/hooks.ts'
import { fixture } from '#support/backend/api-fixture.ts'
import { ALICE, BOB, GAME_SERVER, matchServer, OPERATOR, READER } from '#support/backend/match-fixture.ts'

const TICKET = '/game/players/alice/ticket'

describe('PUT /game/players/{player_id}/ticket', () => {
  it.each([
    ['queue', { queue: undefined }],
    ['queue', { queue: 'chess' }],
    ['queue', { queue: 'constructor' }],
    ['skill', { skill: -1 }],
    ['skill', { skill: 1.5 }],
    ['skill', { skill: 1_000_001 }],
    ['skill', { skill: '1500' }],
    ['pool', { pool: 'x'.repeat(65) }],
    ['pool', { pool: '\ud800' }],
    ['party', { party: [] }],
    ['party', { party: ['bob', 'carol'] }],
    ['party', { party: ['alice', 'alice'] }],
    ['party', { party: ['alice', 'bob', 'carol', 'dave'] }],
    ['party.1', { party: ['alice', ''] }],
    ['number', { number: 0 }],
    ['data', { data: 'я'.repeat(128) }],
    ['latencies_ms.eu', { latencies_ms: { eu: -1 } }],
  ])('[MATCH-40] rejects an invalid %s without creating a ticket: %j', async (path, fields) => {
    const { send } = matchServer()
    const { body } = await send(ALICE, `PUT ${TICKET}`, { queue: 'trios', ...fields }).expect(400)
    expect(body).toMatchObject({ code: 'invalid_request', errors: [{ path }] })
    expect((await send(ALICE, `GET ${TICKET}`).expect(404)).body.code).toBe('ticket_not_found')
  })

  it('[MATCH-806] gives a missing ticket the number 0 on request', async () => {
    const { send } = matchServer()
    const read = () => send(ALICE, `GET ${TICKET}?allow_missing=true`).expect(200)
    expect((await read()).body).toEqual({ number: 0 })

    await send(ALICE, `PUT ${TICKET}`, { queue: 'trios' }).expect(201)
    expect((await read()).body).toMatchObject({ number: 1, status: 'waiting' })
  })

  it('[MATCH-40] accepts the largest values', async () => {
    const request = { queue: 'trios', skill: 1_000_000, pool: 'x'.repeat(64), party: ['bob', 'alice', 'eve'] }
    const { body } = await matchServer().send(ALICE, `PUT ${TICKET}`, request).expect(201)
    expect(ticketResponse.parse(body)).toMatchObject({ number: 1, status: 'waiting', queue: 'trios' })
  })

  it('[MATCH-40] explains how to enable matchmaking if it is off', async () => {
    const { body } = await supertest(fixture().app).put(TICKET).send({ queue: 'duel' }).expect(400)
    expect(body.detail).toContain('set MATCH_QUEUES')
  })

  it.each([
    [{}, { skill: 0, pool: '', party: ['alice'], latencies_ms: {} }],
    [{ party: ['alice', 'bob'] }, { party: ['bob', 'alice'] }],
    [{ latencies_ms: { eu: 1, us: 2 } }, { latencies_ms: { us: 3, eu: 4 } }],
  ])('[MATCH-1] recognizes an equivalent request as a retry: %j and %j', async (first, retry) => {
    const { send } = matchServer()
    const { body } = await send(ALICE, `PUT ${TICKET}`, { queue: 'trios', number: 1, ...first }).expect(201)
    await send(ALICE, `PUT ${TICKET}`, { ...retry, number: 1, queue: 'trios' }).expect(201, body)
  })

  it.each([
    [409, 'ticket_open', {}],
    [409, 'ticket_number_used', { number: 1, skill: 7 }],
    [400, 'invalid_request', { number: 3 }],
  ])('[MATCH-42] includes the current ticket in %d %s', async (status, code, fields) => {
    const { send } = matchServer()
    const { body: ticket } = await send(ALICE, `PUT ${TICKET}`, { queue: 'duel' })
    const { body } = await send(ALICE, `PUT ${TICKET}`, { queue: 'duel', ...fields })
    expect(ticketProblem.parse(body)).toMatchObject({ status, code, ticket })
  })
})

describe('the beforeTicket hook', () => {
  const withHook = (hook: BeforeTicket) => matchServer('protected', { guardTicket: guardTickets(hook) })

  it('[MATCH-97] replaces the skill and data, and a retry is still recognized', async () => {
    let calls = 0
    const { send, advance, allocations } = withHook(({ data }) => ({ skill: ++calls, data: { sent: data } }))
    const request = { queue: 'hosted', number: 1, skill: 999_999, data: 'mage' }
    const { body } = await send(ALICE, `PUT ${TICKET}`, request).expect(201)
    await send(ALICE, `PUT ${TICKET}`, request).expect(201, body)
    await send(BOB, 'PUT /game/players/bob/ticket', { queue: 'hosted' })
    await advance(1_000)
    expect(allocations[0]?.teams.flat()).toContainEqual(
      expect.objectContaining({ skill: 1, data: { sent: 'mage' } }),
    )
  })

  it.each<[string, BeforeTicket, number, string]>([
    [
      'rejects it',
      () => Promise.reject(Object.assign(new Error('banned'), { status: 403, expose: true })),
      403,
      'rejected',
    ],
    ['throws', () => JSON.parse('{'), 500, 'hook_failed'],
  ])('[MATCH-97] prevents the ticket if it %s', async (_what, hook, status, code) => {
    const { send } = withHook(hook)
    expect((await send(ALICE, `PUT ${TICKET}`, { queue: 'duel' })).body).toMatchObject({ status, code })
    await send(ALICE, `GET ${TICKET}`).expect(404)
  })

  it.each([
    ['skill must be an integer from 0 to 1000000', { skill: 1.5 }],
    ['data must be at most 256 bytes of JSON', { data: 'x'.repeat(255) }],
    ['data must not contain lone surrogates', { data: '\ud800' }],
    ['data must be a JSON value', { data: { deckId: 1n } }],
    ['profile must be at most 256 bytes of JSON', { profile: 'x'.repeat(255) }],
    ['profile must be a JSON value', { profile: () => 'Ann' }],
  ])('[MATCH-2160] fails with a final error, and logs that %s', async (reason, changes) => {
    const { send, lines } = withHook(() => changes)
    const detail = `The beforeTicket hook returned an invalid ticket: ${reason}.`

    const { body } = await send(ALICE, `PUT ${TICKET}`, { queue: 'duel' }).expect(400)
    expect(body).toMatchObject({ code: 'invalid_request', detail })
    expect(lines).toContainEqual(expect.objectContaining({ level: 'error', error: detail }))
    await send(ALICE, `GET ${TICKET}`).expect(404)
  })

  it('[MATCH-97] can return a record that has other fields too', async () => {
    const account = { skill: 1500, email: 'alice@example.com' }
    await withHook(() => account)
      .send(ALICE, `PUT ${TICKET}`, { queue: 'duel' })
      .expect(201)
  })
})

it('[MATCH-24] a ticket without latencies records the region of its player’s session', async () => {
  const { send, store, appDeps, advance } = matchServer()
  await advance(5_000)
  await send(ALICE, 'POST /game/start', { user_id: 'alice' }).expect(201)
  await send(GAME_SERVER, `PUT ${TICKET}`, { queue: 'ranked' }).expect(201)
  const stored = await store.read('tickets', 'alice', 'serial', appDeps.runtime.deadline(1_000))
  expect(JSON.parse(stored?.data ?? '').request).toMatchObject({ sessionRegion: 'main' })
})

it('[MATCH-96] a player who left early gets 429 with Retry-After, but the backend can still queue that player', async () => {
  const { send, advance } = matchServer()
  await send(ALICE, `PUT ${TICKET}`, { queue: 'duel' })
  await send(BOB, 'PUT /game/players/bob/ticket', { queue: 'duel' })
  await advance(1_000)
  const { match } = (await send(ALICE, `GET ${TICKET}`)).body
  await send(ALICE, `POST /game/matches/${match.match_id}/leave`).expect(200)
  const { body } = await send(ALICE, `PUT ${TICKET}`, { queue: 'duel' })
    .expect(429)
    .expect('retry-after', '5')
  expect(body.code).toBe('cooldown')
  expect((await send(GAME_SERVER, `PUT ${TICKET}`, { queue: 'duel' })).body).toMatchObject({
    from_backend: true,
  })
})

describe('DELETE /game/players/{player_id}/ticket', () => {
  it('[MATCH-40] cancels only the ticket with the given number', async () => {
    const { send } = matchServer()
    await send(ALICE, `DELETE ${TICKET}`).expect(404)
    const { body: early } = await send(ALICE, `DELETE ${TICKET}?number=1`).expect(200)
    expect(ticketResponse.parse(early)).toMatchObject({ number: 1, status: 'canceled' })
    await send(ALICE, `PUT ${TICKET}`, { queue: 'duel' }).expect(201)
    for (const number of ['', '0', '2.0', '2&number=2', '4'])
      await send(ALICE, `DELETE ${TICKET}?number=${number}`).expect(400)
    await send(ALICE, `DELETE ${TICKET}?number=1`).expect(409)
    expect((await send(ALICE, `DELETE ${TICKET}`)).body).toMatchObject({ number: 2, status: 'canceled' })
  })

  it('[MATCH-42] returns the match if it is too late to cancel', async () => {
    const { send, startMatch } = matchServer()
    await startMatch('hosted')
    const { body } = await send(ALICE, `DELETE ${TICKET}`).expect(409)
    expect(ticketProblem.parse(body)).toMatchObject({
      code: 'already_matched',
      ticket: { match: { server: { port: 1 }, join_token: expect.any(String) } },
    })
  })
})

describe('access to tickets', () => {
  it.each(['PUT', 'GET', 'DELETE'])('[MATCH-44] rejects %s for another player’s ticket', async (method) => {
    await matchServer().send(BOB, `${method} ${TICKET}`, { queue: 'duel' }).expect(403)
  })

  it.each([
    ['a player', 'protected', ALICE, 403],
    ['a game server', 'protected', GAME_SERVER, 201],
    ['an operator', 'protected', OPERATOR, 201],
    ['an anonymous caller', 'open', undefined, 403],
    ['a read-only operator', 'open', READER, 403],
    ['an operator', 'open', OPERATOR, 201],
  ] as const)('[MATCH-44] applies tickets_by to %s (%s cluster)', async (_who, cluster, token, status) => {
    await matchServer(cluster).send(token, `PUT ${TICKET}`, { queue: 'ranked' }).expect(status)
  })

  it('[MATCH-44] lets a player read and cancel a ticket that an operator created', async () => {
    const { send } = matchServer()
    const { body } = await send(OPERATOR, `PUT ${TICKET}`, { queue: 'ranked' })
    await send(ALICE, `GET ${TICKET}`).expect(200, body)
    await send(ALICE, `DELETE ${TICKET}`).expect(200)
  })

  it.each([
    ['an operator', 'matched', OPERATOR, ''],
    ['a read-only operator', 'waiting', READER, ''],
    ['an operator with keep_alive=false', 'waiting', OPERATOR, '?keep_alive=false'],
  ])(
    '[MATCH-45] after %s polls an idle ticket and an opponent joins, the ticket is %s',
    async (_who, status, token, query) => {
      const { send, advance } = matchServer()
      await send(ALICE, `PUT ${TICKET}`, { queue: 'duel' })
      await advance(20_000)
      await send(token, `GET ${TICKET}${query}`).expect(200)
      await send(BOB, 'PUT /game/players/bob/ticket', { queue: 'duel' })
      await advance(2_000)
      expect((await send(READER, `GET ${TICKET}`)).body.status).toBe(status)
    },
  )

  it('[MATCH-45] hides the join token from a read-only operator', async () => {
    const { send, startMatch } = matchServer()
    await send(READER, `GET ${TICKET}`).expect(404)
    await startMatch('hosted')
    const { join_token: joinToken, ...match } = (await send(ALICE, `GET ${TICKET}`)).body.match
    expect(joinToken).toBeDefined()
    expect((await send(READER, `GET ${TICKET}`)).body.match).toEqual(match)
  })

  it.each([
    ['PUT', TICKET],
    ['DELETE', TICKET],
    ['PUT', '/game/matches/any/state'],
  ])('[MATCH-44] allows %s %s from a page on another origin', async (method, path) => {
    const { headers } = await matchServer()
      .send(undefined, `OPTIONS ${path}`)
      .set({ origin: 'https://game.example', 'access-control-request-method': method })
      .expect(204)
    expect(headers['access-control-allow-methods']).toContain(method)
  })
})
