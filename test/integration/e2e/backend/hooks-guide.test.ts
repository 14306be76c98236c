// Runs the code of docs/build/hooks.md.
import { randomUUID } from 'node:crypto'
import { stripTypeScriptTypes } from 'node:module'
import { afterAll, afterEach, beforeAll, expect, it, jest } from '@jest/globals'
import supertest from 'supertest'
import { loadConfig, type ServerOptions } from '#src/backend/index.ts'
import { connect, loginAsGuest } from '#src/client/index.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { readProjectFile } from '#support/project-files.ts'
import { SECRET_RULES } from '#support/queues.ts'

const AsyncFunction = (async () => {}).constructor
const DUEL = { teams: 2, team_size: 1, rules: SECRET_RULES, timeout_seconds: 3_600 }
const MATCH_QUEUES = {
  duel: DUEL,
  werewolf: { ...DUEL, chat: true },
  pairs: { ...DUEL, team_size: 2 },
  daily: { ...DUEL, async: true },
}
const cluster = new InProcessCluster(
  { MATCH_QUEUES, PLAYER_KEY: randomUUID(), GUESTS: 'true' },
  { expectsErrors: true },
)
const banned = new Set<string>()
const bans = { add: (id: string) => banned.add(id), has: jest.fn(async (id: string) => banned.has(id)) }
const reports = { save: jest.fn() }
const sleep = jest.fn(async (_ms: number) => {})
const createError = (status: number, message: string) =>
  Object.assign(new Error(message), { status, expose: true })
let url: string
let operator: ReturnType<typeof supertest.agent>

function guideCode(containing: string): string {
  const blocks = readProjectFile('docs/build/hooks.md').matchAll(/^```ts\n(.*?)^```/gms)
  const code = blocks.map(([, block = '']) => block).find((block) => block.includes(containing))
  if (!code) throw new Error(`the guide has no code with "${containing}"`)
  return code
}

function runGuide(containing: string, variables: object): Promise<void> {
  const code = stripTypeScriptTypes(guideCode(containing).replaceAll(/^import .*/gm, ''))
  return AsyncFunction(...Object.keys(variables), code)(...Object.values(variables))
}

beforeAll(async () => {
  const programs: ServerOptions[] = []
  const serve = (options: ServerOptions) => programs.push(options)
  await runGuide('bans.has', { serve, bans, sleep, createError })
  await runGuide('reports.save', { serve, reports })

  const routes: ServerOptions['routes'] = async (...args) => {
    for (const program of programs) await program.routes?.(...args)
  }
  ;({ url } = await cluster.addServer({}, { ...programs[0], routes }))
  operator = supertest.agent(url).auth(await cluster.operatorToken(), { type: 'bearer' })
})

afterEach(() => void jest.restoreAllMocks())

afterAll(() => cluster.close())

/** The ID needs escaping in a path and in a query. */
const newUserId = () => `a/b&c?${randomUUID()}`
const playerPath = (userId: string) => `/game/players/${encodeURIComponent(userId)}`
const ban = (userId: string) => operator.put(`/api/bans/${encodeURIComponent(userId)}`)
const putTicket = (userId: string, body: object) => operator.put(`${playerPath(userId)}/ticket`).send(body)
const getTicket = async (userId: string) => (await operator.get(`${playerPath(userId)}/ticket`)).body
const getMatch = async (matchId: string) => (await operator.get(`/game/matches/${matchId}`)).body

async function enterLobby(userId: string, queue: string, lobby = 'new') {
  return (await putTicket(userId, { queue, lobby }).expect(201)).body.match
}

async function startMatch(queue: string, userId: string): Promise<string> {
  const { code, match_id } = await enterLobby(newUserId(), queue)
  await enterLobby(userId, queue, code)
  if (queue !== 'daily') await operator.post(`/game/matches/${match_id}/start`).send({}).expect(200)
  return match_id
}

it('[DOC-2880] a ban ends the session of a player who has no ticket, and rejects new ones', async () => {
  const cheater = newUserId()
  const start = () => operator.post('/game/start').send({ user_id: cheater })
  const { session_id } = (await start().expect(201)).body

  await ban(cheater).expect(204)

  expect((await operator.get(`/game/sessions/${session_id}`)).body).toMatchObject({ status: 'exited' })
  await start().expect(403)
  await putTicket(cheater, { queue: 'duel' }).expect(403)
})

it('[DOC-2880] a ban cancels a waiting ticket, and its party is not matched', async () => {
  const [cheater, friend, pool] = [newUserId(), newUserId(), randomUUID()]
  const party = [cheater, friend]
  for (const userId of party) await putTicket(userId, { queue: 'pairs', pool, party }).expect(201)

  await ban(cheater).expect(204)
  expect(await getTicket(cheater)).toMatchObject({ status: 'canceled' })

  const others = Array.from({ length: 4 }, newUserId)
  for (const userId of others) await putTicket(userId, { queue: 'pairs', pool }).expect(201)
  const { teams } = await eventually('the match', async () => {
    const [first] = await Promise.all([...others, friend].map(getTicket))
    return first.match
  })
  expect(teams.flat().toSorted()).toEqual(others.toSorted())
})

it('[DOC-2880] a ban removes the player from live and asynchronous matches and lobbies', async () => {
  const cheater = newUserId()
  const lobby = await enterLobby(cheater, 'daily')
  const matchIds = [await startMatch('daily', cheater), await startMatch('duel', cheater)]

  await ban(cheater).expect(204)

  for (const matchId of matchIds)
    expect(await getMatch(matchId)).toMatchObject({
      left: [cheater],
      state: { events: ['start', `leave ${cheater}`] },
    })
  expect((await getMatch(lobby.match_id)).teams.flat()).toEqual([])
})

it.each(['duel', 'daily'])('[DOC-2880] a ban frees a seat in another player’s %s lobby', async (queue) => {
  const [host, cheater] = [newUserId(), newUserId()]
  const { body } = await putTicket(host, { queue, lobby: 'new', host: false }).expect(201)
  await enterLobby(cheater, queue, body.match.code)

  await ban(cheater).expect(204)

  expect((await getMatch(body.match.match_id)).teams.flat()).toEqual([host])
})

it('[DOC-2880] a ban skips a match that has ended, and withdraws the player’s offer of a rematch', async () => {
  const cheater = newUserId()
  const matchId = await startMatch('duel', cheater)
  await operator.post(`/game/matches/${matchId}/end`).send({}).expect(200)
  const { body } = await putTicket(cheater, { rematch_of: matchId }).expect(201)

  await ban(cheater).expect(204)

  expect((await getMatch(body.match.match_id)).teams.flat()).toEqual([])
})

it('[DOC-3334] a ban rejects the player’s chat in a match that has ended', async () => {
  const cheater = newUserId()
  const matchId = await startMatch('werewolf', cheater)
  await operator.post(`/game/matches/${matchId}/end`).send({}).expect(200)
  const chat = () => operator.post(`/game/matches/${matchId}/chat`).send({ user_id: cheater, text: 'Hi' })
  await chat().expect(204)

  await ban(cheater).expect(204)

  expect((await chat().expect(403)).body).toMatchObject({
    code: 'rejected',
    detail: 'This account is banned.',
  })
})

it('[DOC-2880] a ban cancels a ticket that passed the hook before the ban, and was stored after it', async () => {
  const cheater = newUserId()
  const [checked, released] = [Promise.withResolvers<void>(), Promise.withResolvers<boolean>()]
  bans.has.mockImplementationOnce(() => {
    checked.resolve()
    return released.promise
  })
  const ticket = Promise.resolve(putTicket(cheater, { queue: 'duel', pool: randomUUID() }))
  await checked.promise
  sleep.mockImplementationOnce(async () => {
    released.resolve(false)
    await ticket
  })

  await ban(cheater).expect(204)

  expect(sleep.mock.lastCall?.[0]).toBeGreaterThan(loadConfig({ STORAGE: 'embedded' }).requestTimeoutMs)
  expect((await ticket).status).toBe(201)
  expect(await getTicket(cheater)).toMatchObject({ status: 'canceled' })
})

it('[DOC-2880] a ban that fails halfway reports an error, and a repeat completes it', async () => {
  const cheater = newUserId()
  const matchId = await startMatch('duel', cheater)
  const realFetch = fetch
  jest.spyOn(globalThis, 'fetch').mockImplementation(async (target, options) => {
    if (!(target as string).endsWith('/leave')) return realFetch(target, options)
    return Response.json({ code: 'overloaded' }, { status: 503 })
  })

  await ban(cheater).expect(500)
  await putTicket(cheater, { queue: 'daily' }).expect(403)

  jest.restoreAllMocks()
  await ban(cheater).expect(204)
  expect(await getMatch(matchId)).toMatchObject({ left: [cheater] })
})

it('[MATCH-105] the custom server example removes a player with the guide’s code', () => {
  const code = guideCode('bans.has')
  expect(readProjectFile('examples/custom-server/main.ts')).toContain(
    code.slice(code.indexOf('async function removePlayer')),
  )
})

it('[DOC-3335] the guide’s beforeChat replaces links, and rejects chat while the game runs', async () => {
  const serve = jest.fn<(options: ServerOptions) => void>()
  await runGuide('werewolf', { serve, createError })
  const message = {
    userId: 'ann',
    matchId: randomUUID(),
    queue: 'werewolf',
    text: 'See https://example.com now',
  }
  const send = (status: 'lobby' | 'running') =>
    serve.mock.lastCall?.[0].beforeChat?.({ ...message, status, signal: AbortSignal.any([]) })

  expect(send('lobby')).toBe('See [link] now')
  expect(() => send('running')).toThrow('You can chat after the game.')
})

it('[DOC-2881] a page calls a custom route as a guest', async () => {
  const guest = await loginAsGuest(url)
  const session = await (await connect(url, { token: guest.token })).start(guest.userId)
  try {
    await runGuide('guest.token', { serverUrl: url, guest, session })
  } finally {
    await session.exit()
  }

  expect(reports.save.mock.calls).toEqual([
    [expect.objectContaining({ userId: guest.userId }), { reason: 'lag' }],
  ])
})
