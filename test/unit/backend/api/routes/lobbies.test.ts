import { describe, expect, it, jest } from '@jest/globals'
import { matchResponse, ticketResponse } from '#src/backend/schemas/match.ts'
import { ALICE, BOB, MALLORY, matchServer, OPERATOR, READER } from '#support/backend/match-fixture.ts'

const ticket = (userId: string) => `PUT /game/players/${userId}/ticket`

async function createLobby(queue: string, ...args: Parameters<typeof matchServer>) {
  const server = matchServer(...args)
  const { body } = await server
    .send(OPERATOR, ticket('alice'), { queue, pool: 'v2', lobby: 'new' })
    .expect(201)
  const { match_id: matchId, code = '' } = matchResponse.parse(ticketResponse.parse(body).match)
  return { ...server, code, path: `/game/matches/${matchId}` }
}

describe('a lobby', () => {
  it.each(['duel', 'hosted', 'secrets'])(
    '[LOBBY-1] in the queue %s can be joined with only its code, and started',
    async (queue) => {
      const { send, advance, code, path } = await createLobby(queue)
      await send(ALICE, `POST ${path}/start`).expect(409)
      const { body } = await send(BOB, ticket('bob'), { lobby: code.replace('-', '').toLowerCase() }).expect(
        201,
      )
      expect(ticketResponse.parse(body)).toMatchObject({
        queue,
        pool: 'v2',
        match: { status: 'lobby', host: 'alice' },
      })
      await send(BOB, `POST ${path}/start`).expect(403)
      await send(BOB, `POST ${path}/start`, { user_id: 'alice' }).expect(403)
      await send(ALICE, `POST ${path}/start`).expect(200)
      await advance(0)
      expect(matchResponse.parse((await send(BOB, `GET ${path}`)).body)).toMatchObject({
        status: 'running',
        private: true,
      })
    },
  )

  it.each([
    [404, { lobby: 'short' }],
    [400, { lobby: 'new' }],
    [400, { queue: 'duel', team: 0 }],
    [400, { queue: 'duel', lobby: 'new', team: 2 }],
    [400, { queue: 'trios', lobby: 'new', party: ['bob', 'cat'] }],
    [403, { queue: 'ranked', lobby: 'new' }],
    [404, { lobby: '0000-0000' }],
    [404, { lobby: 'CODE', queue: 'trios' }],
    [404, { lobby: 'CODE', pool: 'v1' }],
    [409, { lobby: 'CODE', team: 0 }],
  ])('[LOBBY-1] responds with %i to %j, and creates no ticket', async (status, body) => {
    const { send, code } = await createLobby('duel')
    await send(OPERATOR, ticket('bob'), JSON.stringify(body).replace('CODE', code)).expect(status)
    await send(BOB, 'GET /game/players/bob/ticket').expect(404)
  })

  it('[LOBBY-1] cannot be found by guessing quickly, because even the right code is rejected over the limit', async () => {
    const { send, code } = await createLobby('duel')
    for (let count = 0; count < 10; count++)
      await send(MALLORY, ticket('mallory'), { lobby: '0000-0000' }).expect(404)
    await send(MALLORY, ticket('mallory'), { lobby: code }).expect(429)
  })

  it('[MATCH-97] runs beforeTicket with the lobby’s queue and pool', async () => {
    const guardTicket = jest.fn(async (_userId: string, request: never) => request)
    const { send, code } = await createLobby('duel', 'protected', { guardTicket: guardTicket as never })
    await send(BOB, ticket('bob'), { lobby: code }).expect(201)
    expect(guardTicket.mock.lastCall?.slice(0, 2)).toMatchObject(['bob', { queue: 'duel', pool: 'v2' }])
  })

  it.each([
    ['was removed by an operator', 409, { user_id: 'bob' }],
    ['left through a backend', 201, { user_id: 'bob', removed_by: 'bob' }],
  ])('[MATCH-268] responds to the return of a player who %s with %i', async (_how, status, body) => {
    const { send, code, path } = await createLobby('duel')
    await send(BOB, ticket('bob'), { lobby: code }).expect(201)
    await send(OPERATOR, `POST ${path}/leave`, body).expect(200)
    await send(BOB, ticket('bob'), { lobby: code }).expect(status)
  })

  it('[LOBBY-3] lets only its host remove a member, who then sees no state', async () => {
    const { send, code, path } = await createLobby('duel')
    await send(BOB, ticket('bob'), { lobby: code }).expect(201)
    await send(BOB, `POST ${path}/leave`, { user_id: 'alice' }).expect(403)
    await send(BOB, `POST ${path}/leave`, { user_id: 'bob', removed_by: 'alice' }).expect(403)
    expect((await send(ALICE, `POST ${path}/leave`, { user_id: 'bob' })).body).toMatchObject({
      teams: [['alice'], []],
      left: [],
    })
    await send(MALLORY, ticket('mallory'), { lobby: code }).expect(201)
    await send(ALICE, `POST ${path}/start`).expect(200)
    await send(ALICE, `PUT ${path}/state`, { state_version: 0, state: 'private plans' }).expect(200)
    const read = await send(BOB, `GET ${path}`).expect(200)
    const conflict = await send(BOB, `PUT ${path}/state`, { state_version: 0, state: 1 }).expect(409)
    expect(read.body.removed).toBe(true)
    expect(read.text + conflict.text).not.toContain('private plans')
  })
})

it('[LOBBY-7] only the game server gets the members, with the join token of a player who joined later', async () => {
  const { send, advance, startMatch, allocations } = matchServer()
  const path = await startMatch('hosted')
  const token = allocations[0]?.server_token
  await send(token, `POST ${path}/leave`, { user_id: 'bob' }).expect(200)
  await send(token, `PUT ${path}/backfill`, { open: true }).expect(200)
  await send(MALLORY, ticket('mallory'), { queue: 'hosted', data: { hero: 'mage' } }).expect(201)
  await advance(1_000)
  const { join_token } = (await send(MALLORY, `GET ${path}`).expect(200)).body
  const { members } = matchResponse.parse((await send(token, `POST ${path}/heartbeat`)).body)
  expect(members).toMatchObject([
    { user_id: 'alice' },
    { user_id: 'mallory', data: { hero: 'mage' }, join_token },
  ])
  for (const other of [ALICE, OPERATOR])
    expect((await send(other, `GET ${path}`)).body).not.toHaveProperty('members')
})

describe('a match with rules', () => {
  it('[MATCH-222] rejects __proto__ in a move or in ticket data, but accepts ordinary words', async () => {
    const { send, startMatch } = matchServer()
    const path = await startMatch('secrets')
    for (const value of ['__proto__', { row: '__proto__' }, [{ ['__proto__']: 1 }]]) {
      await send(ALICE, `POST ${path}/moves`, { move: value, state_version: 1 }).expect(400, /__proto__/)
      await send(ALICE, ticket('alice'), { queue: 'secrets', data: value }).expect(400, /__proto__/)
    }

    const move = { constructor: 'prototype', chat: 'I typed "__proto__' }
    await send(ALICE, `POST ${path}/moves`, { move, state_version: 1 }).expect(200)
  })

  it('[RULES-2] never sends a player another player’s secret', async () => {
    const { send, advance, startMatch } = matchServer()
    const path = await startMatch('secrets')
    const { secrets } = (await send(READER, `GET ${path}`)).body.state
    const move = (fields: object) =>
      send(ALICE, `POST ${path}/moves`, { move: 1, state_version: 1, ...fields })
    const responses = [
      await move({}).expect(200),
      await move({ move: 'illegal' }).expect(422),
      await move({ move: 'throw' }).expect(500),
    ]
    for (let count = 0; count < 10; count++) await move({ update_id: `id-${count}` }).then(() => advance(200))
    await advance(1_000)
    responses.push(
      await move({ update_id: 'old' }).expect(409),
      await move({ user_id: 'bob' }).expect(403),
      await send(ALICE, `PUT ${path}/state`, { state_version: 0, state: 1 }).expect(403),
      await send(ALICE, `POST ${path}/end`).expect(403),
      await send(ALICE, ticket('alice'), { queue: 'duel' }).expect(409),
      await send(ALICE, 'DELETE /game/players/alice/ticket').expect(409),
      await move({ move: { outcome: { result: 'over' } } }).expect(200),
      await send(ALICE, `GET ${path}`).expect(200),
      await send(ALICE, `POST ${path}/leave`).expect(200),
      await send(ALICE, `POST ${path}/leave`, { user_id: 'bob' }).expect(403),
      await send(ALICE, 'GET /game/players/alice/ticket').expect(200),
      await send(ALICE, 'GET /game/players/alice/matches').expect(200),
    )
    const received = responses.map(({ text }) => text).join()
    expect(received).toContain(String(secrets.alice))
    expect(received).not.toContain(String(secrets.bob))
    expect(received).not.toContain('a bug in the rules')
    expect(responses[1]?.body).toMatchObject({ code: 'illegal_move', detail: 'That move is illegal.' })
  })

  it('[RULES-2] shows no state to a caller who names no player, even without authentication', async () => {
    const { send, startMatch } = matchServer('open')
    expect((await send(undefined, `GET ${await startMatch('secrets')}`).expect(200)).body).not.toHaveProperty(
      'state',
    )
  })
})
