import { expect, it, jest } from '@jest/globals'
import { RequestRejectedError } from '#src/platform/http/problems.ts'
import { ALICE, guestToken, matchServer } from '#support/backend/match-fixture.ts'

const ANN = guestToken('ann')
const TICKET = '/game/players/ann/ticket'
const LOBBY = { queue: 'duel', lobby: 'new' }

function serverWithOneTicketLeft() {
  const server = matchServer()
  const neighbor = { kind: 'player', expiresAtMs: Infinity, guestNetwork: '127.0.0.1' } as const
  for (let count = 1; count < 1_200; count++)
    server.appDeps.rateLimiter.chargeStored('tickets', { ...neighbor, userId: `guest-${count}` })
  return server
}

it('[ACC-667] limits the new tickets of the guests at one address', async () => {
  const { send, advance } = serverWithOneTicketLeft()
  const { body } = await send(ANN, `PUT ${TICKET}`, LOBBY).expect(201)
  await send(ANN, `POST /game/matches/${body.match.match_id}/leave`, {}).expect(200)
  await send(ANN, `PUT ${TICKET}`, LOBBY)
    .expect(429, /at this address/)
    .expect('retry-after', '1')
  await send(ALICE, 'PUT /game/players/alice/ticket', LOBBY).expect(201)

  // Canceling a ticket that was never created must not earn a free one.
  await send(ANN, `DELETE ${TICKET}?number=2`).expect(200)
  await send(ANN, `PUT ${TICKET}`, LOBBY).expect(429)

  await advance(1_000)
  await send(ANN, `PUT ${TICKET}`, LOBBY).expect(201)
})

it('[ACC-667] does not count failures, cancellations or retries', async () => {
  const { send, store } = serverWithOneTicketLeft()
  jest
    .spyOn(store, 'compareAndSet')
    .mockRejectedValueOnce(new RequestRejectedError('overloaded', 'try again'))
  await send(ANN, `PUT ${TICKET}`, LOBBY).expect(503)

  await send(ANN, `PUT ${TICKET}`, { queue: 'duel' }).expect(201)
  await send(ANN, `DELETE ${TICKET}`).expect(200)
  await send(ANN, `PUT ${TICKET}`, { ...LOBBY, number: 2 }).expect(201)
  await send(ANN, `PUT ${TICKET}`, { ...LOBBY, number: 2 }).expect(201)

  const { body } = await send(guestToken('bob'), 'PUT /game/players/bob/ticket', LOBBY)
  expect(body.code).toBe('rate_limited')
})

it('[ACC-667] counts a ticket once, although a conflict makes the server try again', async () => {
  const { send, store } = serverWithOneTicketLeft()
  jest.spyOn(store, 'compareAndSet').mockResolvedValueOnce(false)
  await send(ANN, `PUT ${TICKET}`, LOBBY).expect(201)
})

it('[ACC-667] refunds nothing for a request that the limit itself has rejected', async () => {
  const { send } = serverWithOneTicketLeft()
  await send(guestToken('bob'), 'PUT /game/players/bob/ticket', LOBBY).expect(201)
  for (let retry = 0; retry < 2; retry++) await send(ANN, `PUT ${TICKET}`, LOBBY).expect(429)
})
