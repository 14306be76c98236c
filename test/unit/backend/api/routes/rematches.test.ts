import { expect, it, jest } from '@jest/globals'
import { type BeforeTicket, guardTickets } from '#src/backend/hooks.ts'
import { ticketResponse } from '#src/backend/schemas/match.ts'
import type { MatchmakingPorts } from '#src/backend/wiring/matchmaking.ts'
import { testQueues } from '#support/memory-matches.ts'
import { ALICE, BOB, guestToken, MALLORY, matchServer, OPERATOR } from '#support/backend/match-fixture.ts'

const ticketOf = (userId: string) => `PUT /game/players/${userId}/ticket`

async function finishMatch(ports: Partial<MatchmakingPorts> = {}) {
  const server = matchServer('protected', ports)
  const path = await server.startMatch()
  const { body } = await server.send(ALICE, `POST ${path}/end`, {}).expect(200)
  return { ...server, rematch: { rematch_of: body.match_id } }
}

it('[LOBBY-760, LOBBY-761] a rematch keeps the terms of the match, and its host cannot change them', async () => {
  const beforeTicket = jest.fn<BeforeTicket>()
  const { send } = matchServer('protected', { guardTicket: guardTickets(beforeTicket) })
  const seat = { queue: 'duel', pool: 'v2', skill: 7, data: 'mage', profile: 'Alice' }
  const { match } = (await send(ALICE, ticketOf('alice'), { ...seat, lobby: 'new', team: 1 }).expect(201))
    .body
  const path = `/game/matches/${match.match_id}`
  const rematch = { rematch_of: match.match_id }

  await send(BOB, ticketOf('bob'), { lobby: match.code }).expect(201)
  await send(ALICE, `PUT ${path}/lobby`, { settings: 'blitz' }).expect(200)
  await send(ALICE, ticketOf('alice'), rematch).expect(409, /match_not_started/)
  await send(ALICE, `POST ${path}/start`, {}).expect(200)
  await send(ALICE, ticketOf('alice'), rematch).expect(409, /match_not_ended/)
  await send(ALICE, `POST ${path}/end`, {}).expect(200)

  await send(ALICE, ticketOf('alice'), { ...rematch, team: 0 }).expect(400, /together with rematch_of/)
  const { body: offer } = await send(ALICE, ticketOf('alice'), rematch).expect(201)
  expect(beforeTicket).toHaveBeenLastCalledWith(expect.objectContaining({ ...seat, lobby: 'rematch' }))
  expect(ticketResponse.parse(offer).match).toMatchObject({ ...rematch, status: 'lobby', private: true })
  for (const change of [{ settings: 'bullet' }, { ready: false }])
    await send(ALICE, `PUT /game/matches/${offer.match.match_id}/lobby`, change).expect(403)

  expect((await send(BOB, ticketOf('bob'), rematch).expect(201)).body.match).toMatchObject({
    status: 'running',
    teams: [['bob'], ['alice']],
    settings: 'blitz',
    profiles: [{ user_id: 'alice', profile: 'Alice' }],
    ready: ['alice', 'bob'],
  })
})

it('[LOBBY-761] a rematch does not unlock a profile that the studio provided', async () => {
  const guardTicket = guardTickets(({ lobby }) => (lobby ? {} : { profile: 'Novice' }))
  const { send, rematch } = await finishMatch({ guardTicket })
  await send(ALICE, ticketOf('alice'), { ...rematch, profile: 'Master' }).expect(400)

  const { match } = (await send(ALICE, ticketOf('alice'), rematch).expect(201)).body
  await send(ALICE, `PUT /game/matches/${match.match_id}/lobby`, { profile: 'Master' }).expect(403)
})

it.each([{ skill: 0 }, { data: 'admin' }])(
  '[LOBBY-880] only a backend can set %j in a rematch',
  async (change) => {
    const { send, rematch } = await finishMatch()
    await send(ALICE, ticketOf('alice'), { ...rematch, ...change }).expect(400, /together with rematch_of/)
    await send(OPERATOR, ticketOf('alice'), { ...rematch, ...change }).expect(201)
  },
)

it('[LOBBY-761] a stranger who knows the match IDs cannot open or join a rematch', async () => {
  const { send, store, rematch } = await finishMatch()
  const write = jest.spyOn(store, 'compareAndSet')
  await send(MALLORY, ticketOf('mallory'), rematch).expect(404, /match_not_found/)
  await send(MALLORY, ticketOf('mallory'), { queue: 'duel', lobby: 'rematch' }).expect(404)
  expect(write).not.toHaveBeenCalled()

  const { match } = (await send(ALICE, ticketOf('alice'), rematch).expect(201)).body
  expect(match.code).toBeUndefined()
  await send(MALLORY, ticketOf('mallory'), { rematch_of: match.match_id }).expect(404)
})

it('[LOBBY-764] a rematch obeys tickets_by', async () => {
  const { send, rematch } = await finishMatch({ queues: testQueues({ ticketsBy: 'operator' }) })
  await send(ALICE, ticketOf('alice'), rematch).expect(403)
  await send(OPERATOR, ticketOf('alice'), rematch).expect(201)
})

it('[LOBBY-764] a queue without lobbies has no rematches', async () => {
  const { send, rematch } = await finishMatch({ queues: testQueues({ allowsLobbies: false }) })
  await send(ALICE, ticketOf('alice'), rematch).expect(403, /rematches/)
})

it('[LOBBY-764] a rematch counts against the quota of guests', async () => {
  const { send, appDeps, rematch } = await finishMatch()
  const neighbor = { kind: 'player', expiresAtMs: Infinity, guestNetwork: '127.0.0.1' } as const
  for (let count = 0; count < 1_200; count++)
    appDeps.rateLimiter.chargeStored('tickets', { ...neighbor, userId: `guest-${count}` })
  await send(guestToken('alice'), ticketOf('alice'), rematch).expect(429, /at this address/)
})
