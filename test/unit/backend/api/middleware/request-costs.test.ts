// Tests how many units each kind of request costs its player, and a guest's address.
import { expect, it } from '@jest/globals'
import { ALICE, guestToken, matchServer } from '#support/backend/match-fixture.ts'
import { chargeNetwork, tryCharge } from '#support/backend/rate-limits.ts'
import { testQueues } from '#support/memory-matches.ts'

const MATCH = '/game/matches/00000000-0000-4000-8000-000000000000'
const TICKET = '/game/players/alice/ticket'
const PLAYER = { kind: 'player', userId: 'alice', expiresAtMs: Infinity } as const

const ofKib = (kib: number) => '{}'.padEnd(kib * 1024)
const createServer = () =>
  matchServer('protected', { queues: testQueues({}, { name: 'daily', isAsync: true }) })

it.each([
  ['a read', 1, `GET ${TICKET}`, undefined],
  ['a start of 9 KiB', 10, 'POST /game/start', ofKib(9)],
  ['a move of 9 KiB', 10, `POST ${MATCH}/moves`, ofKib(9)],
  ['a state of 16 KiB', 5, `PUT ${MATCH}/state`, ofKib(16)],
  ['a list of 100 sessions', 21, 'GET /game/sessions?user_id=alice&limit=100', undefined],
  ['a list of matches', 21, 'GET /game/players/alice/matches', undefined],
  ['a ticket', 1, `PUT ${TICKET}`, '{"queue":"duel"}'],
  ['an asynchronous ticket', 10, `PUT ${TICKET}`, '{"queue":"daily"}'],
  ['an attempt to join a lobby', 10, `PUT ${TICKET}`, '{"lobby":"0000-0000"}'],
  ["a spectator's poll", 0, `GET ${MATCH}/public`, undefined],
])('[HTTP-45] %s costs its player %i units', async (_what, units, line, body) => {
  const { send, appDeps } = createServer()
  await send(ALICE, line, body)
  expect([100 - units, 1].map((left) => tryCharge(appDeps.rateLimiter, PLAYER, left))).toEqual([true, false])
})

it.each([
  ['a start', 'POST /game/start'],
  ['a ticket', `PUT ${TICKET}`],
])("[ACC-666] the JSON values in %s count against a guest's address", async (_what, line) => {
  const { send, appDeps } = createServer()
  chargeNetwork(appDeps.rateLimiter, '127.0.0.1', 9_990)

  await send(guestToken('alice'), line, { unknown: 'x'.repeat(2_000) }).expect(400)
  const { body } = await send(guestToken('alice'), line, { unknown: Array.from({ length: 1_000 }, () => 0) })
  expect(body).toMatchObject({ status: 429, limit: 'address_requests' })
})

it("a spectator's poll costs 10 of the separate units if it reads the store, and 1 if it does not", async () => {
  const { send } = createServer()
  const poll = (index: number) => send(ALICE, `GET ${MATCH.slice(0, -1)}${index}/public`)
  for (let index = 0; index < 9; index++) await poll(index).expect(404)
  for (let count = 0; count < 10; count++) await poll(0).expect(404)

  expect((await poll(0)).body).toMatchObject({ status: 429, limit: 'player_requests' })
})

it.each([
  ['POST /game/start', 16],
  [`PUT ${TICKET}`, 16],
  [`PUT ${MATCH}/state`, 20],
])('%s accepts a body of up to %i KiB', async (line, kib) => {
  const { send } = createServer()
  expect((await send(ALICE, line, ofKib(kib))).status).not.toBe(413)
  await send(ALICE, line, `${ofKib(kib)} `).expect(413)
})
