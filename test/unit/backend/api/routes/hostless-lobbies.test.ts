import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from '@jest/globals'
import {
  ALICE,
  BOB,
  GAME_SERVER,
  MALLORY,
  matchServer,
  OPERATOR,
  playerToken,
  QUEUES,
  READER,
} from '#support/backend/match-fixture.ts'
import { directRules } from '#support/direct-rules.ts'
import { testQueues } from '#support/memory-matches.ts'
import * as secretRules from '#support/secret-rules.ts'

const GUIDE = join(import.meta.dirname, '../../../../../docs/build/lobbies.md')
const HOSTLESS = { queue: 'duel', lobby: 'new', host: false }
const ASYNC_QUEUES = testQueues({ name: 'daily', isAsync: true, rules: directRules(secretRules) })

const ticket = (userId: string) => `PUT /game/players/${userId}/ticket`
const startServer = (ports: Parameters<typeof matchServer>[1] = {}) =>
  matchServer('protected', { queues: new Map([...QUEUES, ...ASYNC_QUEUES]), ...ports })

/** Returns a full lobby. An operator has seated alice, and bob has joined by himself with the code. */
async function createLobby(fields: object = {}, ports?: Parameters<typeof matchServer>[1]) {
  const server = startServer(ports)
  const { body } = await server.send(OPERATOR, ticket('alice'), { ...HOSTLESS, ...fields }).expect(201)
  const { match_id: matchId, code } = body.match
  await server.send(BOB, ticket('bob'), { lobby: code }).expect(201)

  const path = `/game/matches/${matchId}`
  const read = async () => (await server.send(OPERATOR, `GET ${path}`).expect(200)).body
  return { ...server, matchId, code, path, read }
}

async function expectNoControl(
  { send, path }: Pick<Awaited<ReturnType<typeof createLobby>>, 'send' | 'path'>,
  userId: string,
  opponentId: string,
) {
  const token = playerToken(userId)
  await send(token, `PUT ${path}/lobby`, { settings: { handicap: opponentId } }).expect(403)
  await send(token, `POST ${path}/leave`, { user_id: opponentId }).expect(403)
  await send(token, `POST ${path}/start`).expect(403)
}

describe('a lobby without a host', () => {
  it.each(['duel', 'daily'])(
    '[LOBBY-2710] in the queue %s obeys no player, and waits for the operator even if it is full and ready',
    async (queue) => {
      const lobby = await createLobby({ queue })
      const { send, path, read } = lobby
      for (const token of [ALICE, BOB]) await send(token, `PUT ${path}/lobby`, { ready: true }).expect(200)
      await expectNoControl(lobby, 'alice', 'bob')
      await expectNoControl(lobby, 'bob', 'alice')

      const waiting = await read()
      expect(waiting).toMatchObject({ status: 'lobby', private: true, teams: [['alice'], ['bob']] })
      expect(waiting).not.toHaveProperty('host')

      const { body: started } = await send(OPERATOR, `POST ${path}/start`).expect(200)
      expect(started.status).toBe('running')
      expect(started).not.toHaveProperty('host')
    },
  )

  it('[LOBBY-2710] gets no host when an operator replaces its first player', async () => {
    const lobby = await createLobby()
    const { send, path, code } = lobby
    await send(OPERATOR, `POST ${path}/leave`, { user_id: 'alice' }).expect(200)
    await send(OPERATOR, ticket('mallory'), { lobby: code }).expect(201)
    await expectNoControl(lobby, 'bob', 'mallory')
  })

  it('[LOBBY-2710] gets no host when a player interrupts its start', async () => {
    const allocate = async () => ({ kind: 'starting' }) as const
    const lobby = await createLobby({ queue: 'hosted' }, { allocator: { allocate } })
    const { send, path, code, read } = lobby
    await send(OPERATOR, `POST ${path}/start`).expect(200)
    await send(BOB, `POST ${path}/leave`).expect(200)
    await send(BOB, ticket('bob'), { lobby: code }).expect(201)

    expect(await read()).toMatchObject({ status: 'lobby', start_error: 'member_left' })
    await expectNoControl(lobby, 'alice', 'bob')
  })

  it('[LOBBY-2710] has a rematch with a host', async () => {
    const { send, path, matchId, read } = await createLobby()
    await send(OPERATOR, `POST ${path}/start`).expect(200)
    await send(OPERATOR, `POST ${path}/end`, {}).expect(200)
    expect(await read()).not.toHaveProperty('host')

    const { body } = await send(BOB, ticket('bob'), { rematch_of: matchId }).expect(201)
    expect(body.match).toMatchObject({ status: 'lobby', host: 'bob' })
  })
})

describe('the host field of a ticket', () => {
  it.each([
    ['a player', 'protected', ALICE, 403],
    ['a game server', 'protected', GAME_SERVER, 403],
    ['a read-only operator', 'protected', READER, 403],
    ['a caller without a token', 'open', undefined, 403],
    ['an operator', 'open', OPERATOR, 201],
  ] as const)('[LOBBY-2711] is checked for %s (%s cluster)', async (_who, cluster, token, status) => {
    await matchServer(cluster).send(token, ticket('alice'), HOSTLESS).expect(status)
  })

  it.each([
    { queue: 'duel' },
    { lobby: 'K7Q2-9XMA' },
    { rematch_of: '5d0c7a52-3f0e-4c1b-9a57-2f6d8e4b1c90' },
  ])('[LOBBY-2711] is invalid together with %j', async (fields) => {
    const { send } = startServer()
    await send(OPERATOR, ticket('alice'), { ...fields, host: false }).expect(400, /only if lobby is/)
  })

  it('[LOBBY-2711] has no effect if it is true', async () => {
    const { read } = await createLobby({ host: true })
    expect((await read()).host).toBe('alice')
  })

  it('[LOBBY-2711] cannot be changed by a retry', async () => {
    const { send, matchId, read } = await createLobby({ number: 1 })
    const retry = (token: string, host: boolean | undefined) =>
      send(token, ticket('alice'), { ...HOSTLESS, number: 1, host })

    expect((await retry(OPERATOR, false).expect(201)).body.match.match_id).toBe(matchId)
    await retry(OPERATOR, true).expect(409, /ticket_number_used/)
    await retry(ALICE, undefined).expect(409, /ticket_number_used/)
    expect(await read()).not.toHaveProperty('host')
  })
})

describe('the settings from an operator', () => {
  it.each([false, true])('[LOBBY-2712] clear every ready, and are safe to retry (host: %s)', async (host) => {
    const { send, path, read } = await createLobby({ host })
    const setSettings = (settings: string) => send(OPERATOR, `PUT ${path}/lobby`, { settings })
    for (const token of [ALICE, BOB]) await send(token, `PUT ${path}/lobby`, { ready: true }).expect(200)

    await setSettings('blitz').expect(200)
    expect(await read()).toMatchObject({ settings: 'blitz', settings_version: 1, ready: [] })

    await send(OPERATOR, `POST ${path}/start`).expect(200)
    await setSettings('blitz').expect(200)
    await setSettings('bullet').expect(409, /lobby_closed/)
  })

  it('[LOBBY-2712] need a token that can write, and cannot be mixed with a member’s fields', async () => {
    const { send, path, read } = await createLobby()
    for (const token of [READER, GAME_SERVER])
      await send(token, `PUT ${path}/lobby`, { settings: 'blitz' }).expect(403)
    await send(OPERATOR, `PUT ${path}/lobby`, { settings: 'blitz', user_id: 'alice' }).expect(403)
    for (const field of [{ ready: true }, { profile: 'Ann' }, { version: 1 }])
      await send(OPERATOR, `PUT ${path}/lobby`, { settings: 'blitz', ...field }).expect(400, /user_id/)
    expect((await read()).settings).toBeNull()
  })

  it('[LOBBY-2712] are rejected in a rematch and in a waiting lobby', async () => {
    const { send, advance, startMatch } = startServer()
    const { body: ended } = await send(OPERATOR, `POST ${await startMatch()}/end`, {}).expect(200)
    await send(ALICE, ticket('alice'), { rematch_of: ended.match_id }).expect(201)
    await send(MALLORY, ticket('mallory'), { queue: 'daily' }).expect(201)
    await advance(6_000)

    for (const userId of ['alice', 'mallory']) {
      const { match } = (await send(OPERATOR, `GET /game/players/${userId}/ticket`).expect(200)).body
      expect(match.status).toBe('lobby')
      await send(OPERATOR, `PUT /game/matches/${match.match_id}/lobby`, { settings: 'blitz' }).expect(403)
    }
  })
})

it('[LOBBY-2710] the guide’s tournament recipe gives no player control of the lobby', async () => {
  const sections = readFileSync(GUIDE, 'utf8').split(/^## /m)
  const recipe = sections.find((section) => section.startsWith('Create a match from your backend')) ?? ''
  const { cup } = JSON.parse(/^```json\n(.*?)^```/ms.exec(recipe)?.[1] ?? '')
  // With shared state, a player could end the match with any result.
  expect(cup).toHaveProperty('rules')
  const queues = testQueues({ name: 'cup', ticketsBy: cup.tickets_by, allowsLobbies: cup.lobbies })
  const { send } = startServer({ queues })

  let match = { match_id: '', code: '' }
  for (const [, line = '', body = ''] of recipe.matchAll(/^((?:PUT|POST) \S+) +(.+)$/gm)) {
    // The players attack before each request that follows the lobby's creation.
    if (match.code) {
      await expectNoControl({ send, path: `/game/matches/${match.match_id}` }, 'ann', 'bob')
      await send(MALLORY, ticket('mallory'), { lobby: match.code }).expect(403)
    }
    const response = await send(
      OPERATOR,
      line.replace('5d0c…', match.match_id),
      body.replace('K7Q2-9XMA', match.code),
    )
    expect(response.ok).toBe(true)
    match = response.body.match ?? response.body
  }

  expect(match).toMatchObject({ status: 'running', teams: [['ann'], ['bob']], settings: { minutes: 5 } })
})
