// Tests whom a server rejects while its running matches are waiting.
import { expect, it, jest } from '@jest/globals'
import { Newcomers } from '#src/backend/admission/newcomers.ts'
import type { ComposeDeps } from '#src/backend/wiring/deps.ts'
import { PROBLEM_TYPE } from '#src/platform/http/headers.ts'
import type { RequestLocals } from '#src/platform/http/locals.ts'
import { createProblemDocument } from '#src/platform/http/problems.ts'
import { CONFIG } from '#support/backend/composed-main.ts'
import { ALICE, MALLORY, matchServer, OPERATOR, playerToken } from '#support/backend/match-fixture.ts'

const LATE_MOVES = 16
const WAIT_MS = 2_000
const SHED = new Error('the read was shed')

/** Reaches a region that rejects every start, in a way that the main server relays. */
const client: ComposeDeps['client'] = {
  send: async () => ({
    status: 409,
    headers: { 'content-type': PROBLEM_TYPE },
    body: JSON.stringify(createProblemDocument('active_session_exists', 'a-request')),
  }),
  close: async () => {},
}

interface Options {
  readonly isSaturated?: boolean
  readonly count?: number
  readonly lateMs?: number
  readonly areStrangers?: boolean
  readonly config?: ComposeDeps['config']
}

/** Alice is in a match, and other matches' moves have been waiting for a second. */
async function serverWithLateMoves({
  isSaturated = true,
  count = LATE_MOVES,
  lateMs = 1_000,
  areStrangers = false,
  config = CONFIG,
}: Options = {}) {
  const server = matchServer('protected', {}, { client, config, ...(isSaturated && { idleMs: () => 0 }) })
  const path = await server.startMatch('secrets')
  const { store, runtime, advance, send } = server

  const matchIds = Array.from({ length: count }, () => runtime.newId())
  const allArrived = Promise.withResolvers<void>()
  let arrivals = 0
  const read = store.read.bind(store)
  jest.spyOn(store, 'read').mockImplementation(async (table, key, level, deadline) => {
    if (level === 'local' && matchIds.includes(key)) {
      if (++arrivals === count) allArrived.resolve()
      await runtime.sleep(WAIT_MS)
    }
    return read(table, key, level, deadline)
  })

  const move = { user_id: 'carol', update_id: 'one', state_version: 1, move: 1 }
  const post = (id: string) =>
    areStrangers
      ? send(playerToken(id), `POST /game/matches/${id}/moves`, { ...move, user_id: id })
      : send(OPERATOR, `POST /game/matches/${id}/moves`, move)
  const moves = Promise.all(matchIds.map(post))
  await allArrived.promise
  await advance(lateMs)
  return { ...server, path, catchUp: () => advance(WAIT_MS).then(() => moves) }
}

const START = ['POST /game/start', { user_id: 'mallory' }] as const

it.each([
  START,
  ['PUT /game/players/mallory/ticket', { queue: 'duel' }],
  ['GET /game/players/mallory/matches', undefined],
  ['GET /game/players', undefined],
])('[LOAD-1742] %s is rejected with Retry-After until the moves have caught up', async (line, body) => {
  const { send, catchUp } = await serverWithLateMoves()
  const rejected = await send(MALLORY, line, body).expect(503).expect('retry-after', '5')
  expect(rejected.body).toMatchObject({ code: 'overloaded', limit: 'newcomers' })

  await catchUp()
  expect((await send(MALLORY, line, body)).ok).toBe(true)
})

it('[LOAD-2353] a start is still forwarded to a region, but a ticket is rejected', async () => {
  const { appDeps, send, catchUp } = await serverWithLateMoves()
  appDeps.regions?.register({
    region: 'eu',
    instance: 'default',
    baseUrl: 'http://eu',
    intervalMs: 30_000,
    draining: false,
    isAuthenticated: true,
  })

  await send(MALLORY, ...START).expect(409, /active_session_exists/)
  await send(MALLORY, 'PUT /game/players/mallory/ticket', { queue: 'duel' }).expect(503)
  await catchUp()
})

it('[LOAD-1742] a regional server rejects a start', async () => {
  const regional = {
    role: 'regional',
    region: 'eu',
    publicUrl: 'http://eu',
    mainServerUrl: 'http://main',
  } as const
  const { send, catchUp } = await serverWithLateMoves({ config: { ...CONFIG, ...regional } })
  await send(MALLORY, ...START).expect(503, /overloaded/)
  await catchUp()
})

it('[LOAD-1742] a spectator is rejected too', async () => {
  const { send, path, catchUp } = await serverWithLateMoves()
  await send(MALLORY, `GET ${path}/public`).expect(503).expect('retry-after', '5')
  await catchUp()
})

it('[LOAD-1742] a player in a match can start a new session, read the ticket and move', async () => {
  const { send, path, catchUp } = await serverWithLateMoves()
  await send(ALICE, 'POST /game/start', { user_id: 'alice' }).expect(201)
  await send(ALICE, 'GET /game/players/alice/ticket').expect(200)
  await send(ALICE, `POST ${path}/moves`, { update_id: 'one', state_version: 1, move: 1 }).expect(200)
  await catchUp()
})

it('[LOAD-1742] an operator can still list the players', async () => {
  const { send, catchUp } = await serverWithLateMoves()
  await send(OPERATOR, 'GET /game/players').expect(200)
  await catchUp()
})

it.each([
  ['this server follows', { hasOpenTicket: () => true, readHasOpenTicket: () => Promise.reject(SHED) }, true],
  ['only the store has', { hasOpenTicket: () => false, readHasOpenTicket: async () => true }, true],
  ['cannot exist without queues', undefined, false],
])('[LOAD-1742] a ticket that %s decides whether a player gets in', async (_title, tickets, getsIn) => {
  const newcomers = new Newcomers({ load: { isSaturated: true }, movesInFlight: { isBehind: true }, tickets })
  const locals = { context: {} } as RequestLocals
  const error = await newcomers.checkPlayer('alice', locals).catch((caught: unknown) => caught)
  expect(error).toEqual(getsIn ? undefined : expect.objectContaining({ limit: 'newcomers' }))
})

it.each([
  ['the server is not saturated', { isSaturated: false }],
  ['only a few moves are late', { count: LATE_MOVES - 1 }],
  ['the moves have waited for less than a second', { lateMs: 999 }],
  ['the late moves are for matches that their senders are not in', { areStrangers: true }],
])('[LOAD-1742] a newcomer gets in if %s', async (_title, options) => {
  const { send, catchUp } = await serverWithLateMoves(options)
  await send(MALLORY, ...START).expect(201)
  await catchUp()
})
