import { describe, expect, it } from '@jest/globals'
import { serveInMemory } from '#support/simulation/world/sim-http.ts'
import { memoryMatchStore, testQueues } from '#support/memory-matches.ts'
import { bearer } from '#support/backend/api-fixture.ts'
import {
  ALICE,
  BOB,
  guestToken,
  MALLORY,
  matchServer,
  OPERATOR,
  READER,
} from '#support/backend/match-fixture.ts'
import { Client } from '#support/backend/feeds-fixture.ts'
import { dailyQueue } from './fixture.ts'

const LOBBY = { queue: 'daily', lobby: 'new' }

/** Alice has the first turn in a match with bob. */
async function dailyServer() {
  const store = memoryMatchStore()
  const queues = testQueues(dailyQueue(), dailyQueue({ name: 'pairs', teamSize: 2, minPlayers: 4 }))
  const server = matchServer('protected', { queues, store })
  const { send, advance } = server
  await advance(0)
  const { body } = await send(ALICE, 'PUT /game/players/alice/ticket', LOBBY).expect(201)
  await send(BOB, 'PUT /game/players/bob/ticket', { lobby: body.match.code }).expect(201)

  async function connect(userId: string, token: string) {
    const session = await send(OPERATOR, 'POST /game/start', { user_id: userId })
    const { accept } = await serveInMemory(server.app).handle({
      method: 'GET',
      target: `/game/sessions/${session.body.session_id}/live`,
      headers: { host: 'localhost', ...bearer(token) },
      isUpgrade: true,
    })
    const client = new Client()
    client.listener = accept?.(client)
    await advance(100)
    client.messages.length = 0
    return client
  }
  return { ...server, store, connect, ticket: body, matchId: body.match.match_id as string }
}

describe('the API of an asynchronous queue', () => {
  it('[MATCH-939] lists a match with its ticket and deadline, but not its state, and only to its player', async () => {
    const { send, ticket, matchId } = await dailyServer()
    const { body } = await send(ALICE, 'GET /game/players/alice/matches').expect(200)

    expect(body.matches).toMatchObject([
      {
        match_id: matchId,
        queue: 'daily',
        async: true,
        status: 'running',
        teams: [['alice'], ['bob']],
        turn: ['alice'],
        summary: 0,
        deadline_at: expect.stringMatching(/^2026-01-04T/),
        ticket_number: 1,
        ticket_version: ticket.version,
      },
    ])
    expect(body.matches[0]).not.toHaveProperty('state')
    await send(MALLORY, 'GET /game/players/alice/matches').expect(403)
  })

  it('[MATCH-936] rejects the 51st seat with 409', async () => {
    const { send } = await dailyServer()
    const createLobby = () => send(OPERATOR, 'PUT /game/players/alice/ticket', LOBBY)
    for (let count = 1; count < 50; count++) await createLobby().expect(201)
    await createLobby().expect(409, /"code":"too_many_matches"/)
  })

  it('[MATCH-962] rejects a party', async () => {
    const { send } = await dailyServer()
    const party = { queue: 'pairs', party: ['alice', 'bob'] }
    await send(ALICE, 'PUT /game/players/alice/ticket', party).expect(400, /use a lobby instead/)
  })

  it('[MATCH-942] counts each lobby toward the limit of the guests at one address', async () => {
    const { send, appDeps } = await dailyServer()
    const neighbor = { kind: 'player', expiresAtMs: Infinity, guestNetwork: '127.0.0.1' } as const
    for (let count = 1; count < 1_200; count++)
      appDeps.rateLimiter.chargeStored('tickets', { ...neighbor, userId: `guest-${count}` })

    const createLobby = () => send(guestToken('ann'), 'PUT /game/players/ann/ticket', LOBBY)
    await createLobby().expect(201)
    await createLobby().expect(429, /at this address/)
  })

  it('[LIVE-949] watches matches and takes moves on the socket', async () => {
    const { connect, advance, matchId } = await dailyServer()
    const [alice, bob] = [await connect('alice', ALICE), await connect('bob', BOB)]
    bob.say({ type: 'watch_matches', ids: [matchId], list: true })
    await advance(0)
    alice.say({ type: 'move', match_id: matchId, update_id: 'one', state_version: 1, move: {} })
    await advance(0)

    expect(alice.messages).toMatchObject([{ type: 'move_applied', match: { turn: ['bob'] } }])
    expect(bob.messages).toMatchObject([
      { type: 'match', match: { turn: ['alice'] } },
      { type: 'match', match: { turn: ['bob'] } },
      { type: 'match_summary', match: { turn: ['bob'] } },
    ])
  })

  it('[LIVE-949] sends no view to a read-only operator', async () => {
    const { connect, advance, matchId } = await dailyServer()
    const reader = await connect('bob', READER)
    reader.say({ type: 'watch_matches', ids: [matchId] })
    await advance(1_000)
    expect(reader.take('match')).toEqual([])
  })

  it('[LIVE-949] rejects a watch of more than 50 matches', async () => {
    const { connect, advance, matchId } = await dailyServer()
    const bob = await connect('bob', BOB)
    bob.say({ type: 'watch_matches', ids: Array(51).fill(matchId) })
    await advance(0)
    expect(bob.messages.filter(({ type }) => type !== 'session' && type !== 'ticket')).toMatchObject([
      { type: 'error', code: 'invalid_message', field: 'ids' },
    ])
  })

  it('stops polling a match when its socket closes', async () => {
    const { connect, advance, store, matchId } = await dailyServer()
    const bob = await connect('bob', BOB)
    bob.say({ type: 'watch_matches', ids: [matchId] })
    await advance(25_000)
    bob.terminate()

    const read = store.read.bind(store)
    const keys: string[] = []
    store.read = (...args) => read(...args).finally(() => keys.push(args[1]))
    await advance(35_000)
    expect(keys).not.toContain(matchId)
  })
})
