import { describe, expect, it, jest } from '@jest/globals'
import {
  allocationRequest,
  matchListResponse,
  matchResponse,
  stateProblem,
} from '#src/backend/schemas/match.ts'
import { serverToken } from '#src/backend/matches/hosting/tokens.ts'
import { parseWithEscapedKeys } from '#src/base/exact-json.ts'
import { httpRuntime, SESSION_ID } from '#support/backend/api-fixture.ts'
import {
  ALICE,
  BOB,
  GAME_SERVER,
  MALLORY,
  matchServer,
  OPERATOR,
  READER,
} from '#support/backend/match-fixture.ts'

/** A string that is exactly 16 KiB as JSON in UTF-8. */
const LARGEST_STATE = 'é'.repeat(8_191)
const FORGED_TOKEN = serverToken('a guess', SESSION_ID, 'another guess', 1)
const nestedArrays = (levels: number) => '['.repeat(levels) + ']'.repeat(levels)

async function runningMatch(queue: 'duel' | 'hosted', cluster: 'protected' | 'open' = 'protected') {
  const server = matchServer(cluster)
  const path = await server.startMatch(queue)
  return { ...server, path, hostToken: server.allocations[0]?.server_token }
}

describe('a state or result', () => {
  it.each([
    ['null', 'null'],
    ['false', 'false'],
    ['a __proto__ key', '{"__proto__":{"polluted":1},"constructor":{"toJSON":1}}'],
    ['escaped keys', String.raw`[{"cell":1,"\\":1},{"cell":2,"\n":2}]`],
    ['text that looks like a surrogate', String.raw`"\\ud800\u0000😀"`],
    ['the deepest nesting', nestedArrays(31)],
    ['16 KiB', JSON.stringify(LARGEST_STATE)],
  ])('[MATCH-40] reads back unchanged: %s', async (_what, json) => {
    const { send, path } = await runningMatch('duel')
    await send(ALICE, `PUT ${path}/state`, `{"state_version":0,"state":${json}}`).expect(200)
    await send(ALICE, `POST ${path}/end`, `{"result":${json}}`).expect(200)
    const { text } = await send(BOB, `GET ${path}`).expect(200)
    expect(text).toContain(`"state":${json}`)
    expect(text).toContain(`"result":${json}`)
    expect(matchResponse.parse(parseWithEscapedKeys(text))).toMatchObject({ state_version: 1 })
  })

  it.each([
    ['one byte over 16 KiB', JSON.stringify(`${LARGEST_STATE}x`), 413, '16385 bytes'],
    ['numbers that grow when they are stored', `[${'1e20,'.repeat(1_000)}0]`, 413, '22003 bytes'],
    ['a huge body', JSON.stringify('x'.repeat(30_000)), 413, 'at most 20480 bytes'],
    ['deep nesting', nestedArrays(32), 400, 'nested more than 32 levels'],
    ['nesting that could overflow the stack', nestedArrays(9_000), 400, 'nested more than 32 levels'],
    ['an infinite number', '1e400', 400, 'send it as a string'],
    ['an integer that would be rounded', '9007199254740993', 400, 'send it as a string'],
    ['a lone surrogate', String.raw`"\\\ud800"`, 400, 'lone surrogates'],
    ['a lone surrogate in a key', String.raw`{"\udc000":1}`, 400, 'lone surrogates'],
  ])('[MATCH-40] is rejected without changing the match: %s', async (_what, json, status, detail) => {
    const { send, path } = await runningMatch('duel')
    const { body: before } = await send(BOB, `GET ${path}`)
    const update = await send(ALICE, `PUT ${path}/state`, `{"state_version":0,"state":${json}}`)
    const end = await send(ALICE, `POST ${path}/end`, `{"result":${json}}`)
    for (const { body } of [update, end])
      expect(body).toMatchObject({ status, detail: expect.stringContaining(detail) })
    await send(BOB, `GET ${path}`).expect(200, before)
  })
})

describe('a state that another server wrote', () => {
  // V8 misreads an escaped key after it has parsed the key "\\" in the same position. See `parseWithEscapedKeys`.
  it('[MATCH-40] is returned with its escaped keys unchanged', async () => {
    const { send, path, store } = await runningMatch('duel')
    const [matchId, deadline] = [path.split('/').at(-1) ?? '', httpRuntime().runtime.deadline(1_000)]
    const { version = 0, data = '' } = (await store.read('matches', matchId, 'local', deadline)) ?? {}
    const state = String.raw`{"first":{"remote":1,"\\":1},"second":{"remote":2,"\n":2}}`
    const row = { version, data: JSON.stringify({ ...JSON.parse(data), stateJson: state }) }
    await store.compareAndSet('matches', matchId, version, row, deadline)
    expect((await send(ALICE, `GET ${path}`)).text).toContain(state)
  })
})

describe('PUT /game/matches/{match_id}/state', () => {
  it.each([
    ['state', { state: undefined }],
    ['state_version', { state_version: undefined }],
    ['state_version', { state_version: -1 }],
    ['update_id', { update_id: '' }],
    ['update_id', { update_id: 'x'.repeat(65) }],
  ])('[MATCH-40] rejects a missing or invalid %s: %j', async (field, fields) => {
    const update = { state_version: 0, state: 1, ...fields }
    const { body } = await matchServer().send(ALICE, `PUT /game/matches/${SESSION_ID}/state`, update)
    expect(body).toMatchObject({ status: 400, errors: [{ path: field }] })
  })

  it('[MATCH-42] includes the current state in a conflict, and accepts a retry', async () => {
    const { send, path } = await runningMatch('duel')
    const update = { state_version: 0, state: { turn: 1 }, update_id: 'first' }
    await send(ALICE, `PUT ${path}/state`, update).expect(200)
    await send(ALICE, `PUT ${path}/state`, update).expect(200)
    const { body } = await send(BOB, `PUT ${path}/state`, { state_version: 0, state: null }).expect(409)
    expect(stateProblem.parse(body)).toMatchObject({
      code: 'version_conflict',
      state_version: 1,
      state: { turn: 1 },
    })
  })

  it('[MATCH-47] allows the largest state within a player’s rate limit, even if every update is sent twice', async () => {
    const { send, advance, path } = await runningMatch('duel')
    for (let version = 0; version < 30; version++) {
      const update = { state_version: version, state: LARGEST_STATE, update_id: `update ${version}` }
      await send(ALICE, `PUT ${path}/state`, update).expect(200)
      await send(ALICE, `PUT ${path}/state`, update).expect(200)
      await advance(200)
    }
  })

  it('[MATCH-47] counts against a player’s rate limit', async () => {
    const { send, path } = await runningMatch('duel')
    const update = { state_version: 0, state: LARGEST_STATE, update_id: 'repeated' }
    for (let sent = 0; sent < 20; sent++) await send(ALICE, `PUT ${path}/state`, update).expect(200)
    await send(ALICE, 'GET /game/players/alice/ticket').expect(429)
  })
})

describe('access to matches', () => {
  it.each([
    ['a member', 'protected', ALICE, ['join_token']],
    ['a game server', 'protected', GAME_SERVER, ['state', 'epochs']],
    ['a read-only operator', 'protected', READER, ['state', 'epochs']],
    ['an anonymous caller', 'open', undefined, ['epochs']],
  ] as const)('[MATCH-45] shows %s only the fields for its role', async (_who, cluster, token, fields) => {
    const { send, path } = await runningMatch('hosted', cluster)
    const match = matchResponse.parse((await send(token, `GET ${path}`)).body)
    expect(['join_token', 'state', 'epochs'].filter((field) => field in match)).toEqual(fields)
  })

  // The statuses are for GET, state, end, unreachable and leave. The last two name alice.
  it.each([
    ['a member', 'duel', 'protected', ALICE, [200, 200, 200, 400, 200]],
    ['a member', 'hosted', 'protected', ALICE, [200, 403, 403, 200, 200]],
    ['another member', 'hosted', 'protected', BOB, [200, 403, 403, 403, 403]],
    ['another player', 'duel', 'protected', MALLORY, [404, 404, 404, 403, 404]],
    ['a game server', 'duel', 'protected', GAME_SERVER, [200, 403, 403, 400, 200]],
    ['a game server', 'duel', 'open', GAME_SERVER, [200, 403, 403, 400, 200]],
    ['an operator', 'hosted', 'protected', OPERATOR, [200, 200, 200, 200, 200]],
    ['a read-only operator', 'hosted', 'open', READER, [200, 403, 403, 403, 403]],
    ['an anonymous caller', 'duel', 'open', undefined, [200, 200, 200, 400, 200]],
    ['an anonymous caller', 'hosted', 'open', undefined, [200, 403, 403, 200, 200]],
  ] as const)(
    '[MATCH-45] applies to %s (%s queue, %s cluster)',
    async (_who, queue, cluster, token, expected) => {
      const { send, path } = await runningMatch(queue, cluster)
      const responses = [
        await send(token, `GET ${path}`),
        await send(token, `PUT ${path}/state`, { state_version: 0, state: 1 }),
        await send(token, `POST ${path}/end`),
        await send(token, `POST ${path}/unreachable`, { epoch: 1, user_id: 'alice' }),
        await send(token, `POST ${path}/leave`, { user_id: 'alice' }),
      ]
      expect(responses.map(({ status }) => status)).toEqual(expected)
    },
  )

  it('[MATCH-45] requires user_id in a leave request, unless the caller is a player', async () => {
    const { send, path } = await runningMatch('duel')
    const { body: problem } = await send(OPERATOR, `POST ${path}/leave`).expect(400)
    expect(problem.errors).toMatchObject([{ path: 'user_id' }])
    await send(MALLORY, `POST ${path}/leave`).expect(404)
    expect((await send(BOB, `POST ${path}/leave`)).body.left).toEqual(['bob'])
  })

  it('[MATCH-45] treats an anonymous report as a member’s report', async () => {
    const { send, advance, path, allocations } = await runningMatch('hosted', 'open')
    const report = (fields: object) => send(undefined, `POST ${path}/unreachable`, { epoch: 1, ...fields })
    await report({}).expect(400)
    await report({ user_id: 'mallory' }).expect(404)
    expect((await report({ user_id: 'alice' })).body.epoch).toBe(1)
    expect((await report({ user_id: 'bob' })).body.epoch).toBe(1)
    await send(OPERATOR, `POST ${path}/unreachable`, { epoch: 1 }).expect(200)
    await advance(0)
    const alice = allocations[1]?.teams.flat().find(({ user_id }) => user_id === 'alice')
    const { body } = await report({ user_id: 'alice' })
    expect(body).toMatchObject({ server: { port: 2 }, join_token: alice?.join_token })
  })

  it.each([
    ['an operator', OPERATOR],
    ['a fleet manager', GAME_SERVER],
  ])(
    '[MATCH-45] lets %s report on behalf of a member, or trigger a failover immediately',
    async (_who, token) => {
      const { send, path } = await runningMatch('hosted')
      const report = (fields: object) => send(token, `POST ${path}/unreachable`, { epoch: 1, ...fields })
      expect((await report({ user_id: 'alice' })).body).toMatchObject({ state: null, epoch: 1 })
      expect((await report({})).body).toMatchObject({ state: null, epoch: 2 })
    },
  )

  it('[MATCH-98] shows a player’s history to that player and to operators, without states or tokens', async () => {
    const { send, path } = await runningMatch('hosted')
    await send(MALLORY, 'GET /game/players/alice/matches').expect(403)
    for (const token of [ALICE, READER]) {
      const { body, text } = await send(token, 'GET /game/players/alice/matches').expect(200)
      expect(matchListResponse.parse(body).matches).toMatchObject([{ match_id: path.split('/').at(-1) }])
      expect(text).not.toMatch(/token|state/)
    }
  })
})

it('[MATCH-98] the log has one line each for a match’s start, failover and end, and request lines name the match', async () => {
  const { send, path, lines, advance } = await runningMatch('hosted')
  await send(OPERATOR, `POST ${path}/unreachable`, { epoch: 1 })
  await advance(0)
  await send(OPERATOR, `POST ${path}/end`)
  const messages = lines
    .filter((line) => path.endsWith(String(line['match_id'])))
    .map(({ message }) => message)
  expect(messages).toEqual(['match started', 'match is failing over', 'request', 'match ended', 'request'])
})

it('[MATCH-97] the allocator receives a ticket’s data, but the other players do not', async () => {
  const { send, advance, allocations } = matchServer()
  await send(ALICE, 'PUT /game/players/alice/ticket', { queue: 'hosted', data: { hero: 'mage' } })
  await send(BOB, 'PUT /game/players/bob/ticket', { queue: 'hosted' })
  await advance(1_000)
  const members = allocationRequest.parse(allocations[0]).teams.flat()
  expect(Object.fromEntries(members.map((member) => [member.user_id, member.data]))).toEqual({
    alice: { hero: 'mage' },
    bob: null,
  })
  expect((await send(BOB, 'GET /game/players/bob/ticket')).text).not.toContain('mage')
})

describe.each(['protected', 'open'] as const)('a server token (%s cluster)', (cluster) => {
  it('[MATCH-46] can read, save and end its own match', async () => {
    const { send, path, hostToken } = await runningMatch('hosted', cluster)
    await send(hostToken, `PUT ${path}/state`, { state_version: 0, state: 'saved' }).expect(200)
    expect((await send(hostToken, `GET ${path}`)).body.state).toBe('saved')
    const { body } = await send(hostToken, `POST ${path}/end`, { result: 'draw' })
    expect(matchResponse.parse(body)).toMatchObject({ status: 'ended', result: 'draw' })
  })

  it('[MATCH-46] gets 401 if it is forged or belongs to another match', async () => {
    const { send, path, hostToken } = await runningMatch('hosted', cluster)
    await send(FORGED_TOKEN, `POST ${path}/end`).expect(401).expect('www-authenticate', 'Bearer')
    await send(hostToken, `GET /game/matches/${SESSION_ID}`).expect(401)
  })

  it('[MATCH-46] learns nothing about the game server that replaced it', async () => {
    const { send, advance, path, hostToken, allocations } = await runningMatch('hosted', cluster)
    const save = { state_version: 0, state: 'old', update_id: 'first' }
    await send(hostToken, `PUT ${path}/state`, save).expect(200)
    await send(OPERATOR, `POST ${path}/unreachable`, { epoch: 1 }).expect(200)
    await advance(1_000)
    const successor = allocations[1]?.server_token
    await send(successor, `PUT ${path}/state`, { state_version: 1, state: 'hidden cards' }).expect(200)
    await send(hostToken, `GET ${path}`).expect(409)
    await send(successor, `POST ${path}/end`, { result: 'hidden result' }).expect(200)
    const retry = await send(hostToken, `PUT ${path}/state`, save).expect(200)
    expect(retry.text).not.toMatch(/hidden|port/)
  })

  it('[MATCH-46] cannot trigger a failover', async () => {
    const { send, path, hostToken } = await runningMatch('hosted', cluster)
    await send(hostToken, `POST ${path}/unreachable`, { epoch: 1 }).expect(cluster === 'open' ? 400 : 403)
  })

  it('[MATCH-46] can send heartbeats and remove a member', async () => {
    const { send, path, hostToken } = await runningMatch('hosted', cluster)
    await send(OPERATOR, `POST ${path}/heartbeat`).expect(403)
    await send(undefined, `POST ${path}/ready`, { server: 1 }).expect(401)
    await send(hostToken, `POST ${path}/leave`, { user_id: 'bob' }).expect(200)
    const { body } = await send(hostToken, `POST ${path}/heartbeat`).expect(200)
    expect(matchResponse.parse(body)).toMatchObject({ status: 'running', left: ['bob'] })
  })

  it('[MATCH-91] cannot report a missing or oversized server as ready', async () => {
    const { send, path, hostToken } = await runningMatch('hosted', cluster)
    for (const server of [undefined, null, 'я'.repeat(1_024)]) {
      const { body } = await send(hostToken, `POST ${path}/ready`, { server })
      expect(body).toMatchObject({ status: 400, errors: [{ path: 'server' }] })
    }
  })
})

it('[MATCH-47] forged server tokens cost no store read, and do not use up a real token’s rate limit', async () => {
  const { send, path, hostToken, store } = await runningMatch('hosted')
  const read = jest.spyOn(store, 'read')
  for (let guess = 0; guess < 150; guess++) await send(FORGED_TOKEN, `POST ${path}/end`, '{').expect(401)
  expect(read).not.toHaveBeenCalled()
  for (let count = 0; count < 100; count++) await send(hostToken, `GET ${path}`).expect(200)
  await send(hostToken, `GET ${path}`).expect(429)
})

it('[MATCH-269] a server token cannot read an ended match, even by retrying a write', async () => {
  const { send, startMatch, allocations } = matchServer()
  const path = await startMatch('hosted')
  const token = allocations[0]?.server_token
  const save = () => send(token, `PUT ${path}/state`, { state_version: 0, state: 'plans', update_id: 'a' })
  await save().expect(200)
  await send(OPERATOR, `POST ${path}/end`).expect(200)

  const responses = [
    await send(token, `GET ${path}`).expect(409),
    await save().expect(200),
    await send(token, `POST ${path}/end`).expect(200),
    await send(token, `PUT ${path}/state`, { state_version: 0, state: 1 }).expect(409),
    await send(token, `POST ${path}/leave`, { user_id: 'bob' }).expect(409),
  ]
  for (const { text } of responses) expect(text).not.toMatch(/plans|join_token/)
})

it('[RULES-5] a player’s illegal moves count toward a limit on attempts, which refills', async () => {
  const { send, startMatch, advance } = matchServer()
  const path = `POST ${await startMatch('secrets')}/moves`
  const illegal = { move: 'illegal', state_version: 0 }

  const codes = []
  for (let count = 0; count < 6; count++) codes.push((await send(ALICE, path, illegal)).body.code)
  expect(codes.slice(4)).toEqual(['illegal_move', 'rate_limited'])
  await send(BOB, path, { move: 1, state_version: 0 }).expect(200)

  await advance(200)
  await send(ALICE, path, { move: 1, state_version: 0 }).expect(200)
})
