// Fails the store at each call of every request that can write, and checks that the response tells the truth.
import { afterEach, describe, expect, it, jest } from '@jest/globals'
import { COMMON_OPERATIONS, MAIN_OPERATIONS } from '#src/backend/api/openapi/operations.ts'
import { RegionHealth } from '#src/backend/regions/failover/region-health.ts'
import { LimitError } from '#src/backend/admission/admission.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { RequestRejectedError } from '#src/platform/http/problems.ts'
import { fixture, get, SESSION_ID } from '#support/backend/api-fixture.ts'
import { ALICE, BOB, OPERATOR } from '#support/backend/match-fixture.ts'
import { FailingStoreServer, type Outcome } from './failing-store-server.ts'

/** Sets up a server, and returns the function that sends the request under test. */
type Prepare = (server: FailingStoreServer) => Promise<() => Promise<Outcome>>

const TICKET = '/game/players/alice/ticket'
const MOVE = { move: 1, state_version: 1, update_id: 'a' }
/** No request makes this many store calls. */
const MAX_CALLS = 30

/** A request that needs no setup. */
const request =
  (token: string | undefined, line: string, body?: object): Prepare =>
  async (server) =>
  () =>
    server.send(token, line, body)

/** Runs `setUp` before a request. */
const after =
  (setUp: (server: FailingStoreServer) => Promise<unknown>, prepare: Prepare): Prepare =>
  async (server) => {
    await setUp(server)
    return prepare(server)
  }

/** A request such as `POST end` for a new match of alice and bob. */
const inMatch =
  (queue: string, token: string, line: string, body: object = {}): Prepare =>
  async (server) => {
    const path = await server.startMatch(queue)
    return () => server.send(token, line.replace(' ', ` ${path}/`), body)
  }

/** The same for a lobby that bob hosts and alice has joined. */
const inLobby =
  (token: string, line: string, body: object = {}): Prepare =>
  async (server) => {
    const { code, match_id } = await server.createLobby('rules')
    await server.send(ALICE, `PUT ${TICKET}`, { lobby: code })
    return () => server.send(token, line.replace(' ', ` /game/matches/${match_id}/`), body)
  }

const joinLobby =
  (queue: string): Prepare =>
  async (server) => {
    const { code } = await server.createLobby(queue)
    return () => server.send(ALICE, `PUT ${TICKET}`, { lobby: code, number: 1 })
  }

const acceptRematch: Prepare = async (server) => {
  const path = await server.startMatch('duel')
  const { body } = await server.send(ALICE, `POST ${path}/end`, {})
  return () => server.send(ALICE, `PUT ${TICKET}`, { rematch_of: body['match_id'] })
}

const fromGameServer =
  (queue: string, action: string, body?: object): Prepare =>
  async (server) => {
    const path = await server.startMatch(queue)
    const [allocation] = server.allocations
    return () => server.send(allocation?.server_token, `POST ${path}/${action}`, body)
  }

const startInFailedRegion = (server: FailingStoreServer) => {
  jest.spyOn(RegionHealth.prototype, 'isUnavailable').mockImplementation((region) => region === 'eu')
  return server.storeSession('eu')
}
const startInEu = (server: FailingStoreServer) => server.storeSession('eu')
const saveScore = (server: FailingStoreServer) => server.send(ALICE, 'PUT /game/players/alice', { score: 1 })
const start = request(ALICE, 'POST /game/start', { user_id: 'alice' })

/** The kinds of request for each route. */
const ROUTES: Record<string, Record<string, Prepare>> = {
  'POST /game/start': { 'a new session': start, 'a failover': after(startInFailedRegion, start) },
  'POST /game/exit': {
    'an exit': async (server) => {
      const id = await server.storeSession('main')
      return () => server.send(ALICE, 'POST /game/exit', { session_id: id })
    },
  },
  'POST /game/sessions/{session_id}/heartbeat': {
    'a heartbeat': async (server) => {
      const id = await server.storeSession('main')
      return () => server.send(ALICE, `POST /game/sessions/${id}/heartbeat`)
    },
  },
  'POST /game/sessions/{session_id}/relocate': {
    'a relocation': async (server) => {
      const id = await server.storeSession('eu')
      return () => server.send(OPERATOR, `POST /game/sessions/${id}/relocate`, { region: 'main' })
    },
  },
  'PUT /game/players/{player_id}': {
    'a score': request(ALICE, 'PUT /game/players/alice', { score: 1 }),
    'a score on a socket': async (server) => {
      const client = await server.connect()
      return () => server.sendOnSocket(client, { type: 'score', score: 1, write: server.nowMs() })
    },
    'protected metadata': request(OPERATOR, 'PUT /game/players/alice', { protected_metadata: { gold: 5 } }),
    both: request(OPERATOR, 'PUT /game/players/alice', { score: 1, protected_metadata: { gold: 5 } }),
  },
  'DELETE /game/players/{player_id}': {
    'a removal': after(saveScore, request(OPERATOR, 'DELETE /game/players/alice')),
  },
  'DELETE /api/users/{user_id}': {
    'an erasure': after(
      async (server) => {
        await server.storeSession('main')
        await saveScore(server)
        await server.startMatch('rules')
      },
      request(OPERATOR, 'DELETE /api/users/alice'),
    ),
  },
  'PUT /game/players/{player_id}/ticket': {
    'a ticket': request(ALICE, `PUT ${TICKET}`, { queue: 'duel', number: 1 }),
    'an asynchronous ticket': request(ALICE, `PUT ${TICKET}`, { queue: 'daily', number: 1 }),
    'a new lobby': request(ALICE, `PUT ${TICKET}`, { queue: 'duel', lobby: 'new', number: 1 }),
    'a seat in a lobby': joinLobby('rules'),
    'a seat in an asynchronous lobby': joinLobby('daily'),
    'a rematch': acceptRematch,
  },
  'DELETE /game/players/{player_id}/ticket': {
    'a waiting ticket': after(
      (server) => server.send(ALICE, `PUT ${TICKET}`, { queue: 'duel' }),
      request(ALICE, `DELETE ${TICKET}`),
    ),
    'a claimed ticket': after((server) => server.startMatch('placing'), request(ALICE, `DELETE ${TICKET}`)),
  },
  'POST /game/matches/{match_id}/moves': {
    'a move': inMatch('rules', ALICE, 'POST moves', MOVE),
    'a winning move': inMatch('rules', ALICE, 'POST moves', { ...MOVE, move: { outcome: { result: 1 } } }),
    'an asynchronous move': inMatch('daily', ALICE, 'POST moves', {
      ...MOVE,
      move: { outcome: { turn: ['bob'] } },
    }),
    'a move on a socket': async (server) => {
      const client = await server.connect()
      const matchId = (await server.startMatch('rules')).split('/').at(-1)
      return () => server.sendOnSocket(client, { type: 'move', match_id: matchId, ...MOVE })
    },
  },
  'PUT /game/matches/{match_id}/state': {
    'an update': inMatch('duel', ALICE, 'PUT state', { state: 1, state_version: 0, update_id: 'a' }),
  },
  'POST /game/matches/{match_id}/end': { 'an end': inMatch('duel', ALICE, 'POST end') },
  'POST /game/matches/{match_id}/leave': { 'a leave': inMatch('rules', ALICE, 'POST leave') },
  'PUT /game/matches/{match_id}/backfill': {
    'an opening': inMatch('duel', OPERATOR, 'PUT backfill', { open: true }),
  },
  'POST /game/matches/{match_id}/unreachable': {
    'a report': inMatch('hosted', OPERATOR, 'POST unreachable', { epoch: 1 }),
  },
  'PUT /game/matches/{match_id}/lobby': { 'a ready player': inLobby(ALICE, 'PUT lobby', { ready: true }) },
  'POST /game/matches/{match_id}/start': { 'a start': inLobby(BOB, 'POST start') },
  'POST /game/matches/{match_id}/ready': {
    'a ready server': fromGameServer('placing', 'ready', { server: {} }),
  },
  'POST /game/matches/{match_id}/heartbeat': { 'a heartbeat': fromGameServer('hosted', 'heartbeat') },
  'POST /api/regions/{region}/drain': {
    'a drain': after(startInEu, request(OPERATOR, 'POST /api/regions/eu/drain')),
  },
  'DELETE /api/regions/{region}/drain': {
    'the end of a drain': after(startInEu, request(OPERATOR, 'DELETE /api/regions/eu/drain')),
  },
  'DELETE /api/regions/{region}': {
    'a removal': after(startInEu, request(OPERATOR, 'DELETE /api/regions/eu')),
  },
}

/** These sign a token, register a server in memory, only read, and relay a message. */
const ROUTES_WITHOUT_WRITES = [
  'POST /game/guests',
  'POST /api/regions/register',
  'POST /api/placement/explain',
  'POST /game/matches/{match_id}/chat',
]

afterEach(() => void jest.restoreAllMocks())

it('[HTTP-2800] the table has every route that can write', () => {
  const routes = [...COMMON_OPERATIONS, ...MAIN_OPERATIONS]
    .filter(({ method }) => method !== 'get')
    .map(({ method, path }) => `${method.toUpperCase()} ${path}`)

  expect([...Object.keys(ROUTES), ...ROUTES_WITHOUT_WRITES].sort()).toEqual(routes.sort())
})

describe.each(Object.entries(ROUTES))('%s', (_route, kinds) => {
  it.each(Object.entries(kinds))(
    '[HTTP-2800] %s reports an unknown outcome if the store fails after a write',
    async (_kind, prepare) => {
      for (let workingCalls = 0; workingCalls < MAX_CALLS; workingCalls++) {
        const server = await FailingStoreServer.start()
        const send = await prepare(server)
        const before = await server.readStore()
        server.failAfter(workingCalls, new StoreUnavailableError('no host is available'))

        const { status, body } = await send()

        if (status < 300) return expect(workingCalls).toBeGreaterThan(0)
        expect(status).toBe(503)
        if (body['code'] !== 'outcome_unknown') expect(await server.readStore()).toEqual(before)
      }
      throw new Error('The request never succeeded.')
    },
  )
})

describe('a request that has changed nothing keeps its code', () => {
  const unavailable = new StoreUnavailableError('no host is available')

  it('[HTTP-2801] if its first write fails', async () => {
    const server = await FailingStoreServer.start()
    server.failAt('compareAndSet', unavailable)

    const { body } = await server.send(ALICE, `PUT ${TICKET}`, { queue: 'duel', lobby: 'new' })

    expect(body['code']).toBe('store_unavailable')
  })

  it('[HTTP-2801] if its write has conflicted', async () => {
    const server = await FailingStoreServer.start()
    jest.spyOn(server.matches, 'compareAndSet').mockResolvedValueOnce(false).mockRejectedValue(unavailable)

    const { body } = await server.send(ALICE, `PUT ${TICKET}`, { queue: 'duel' })

    expect(body['code']).toBe('store_unavailable')
  })

  it('[HTTP-2801] if it only reads, and has stored what was due anyway', async () => {
    const { app, fakes } = fixture()
    fakes.sessions.find = async (_id, { deadline }) => {
      deadline.hasWritten = true
      throw unavailable
    }

    const { body } = await get(app, `/game/sessions/${SESSION_ID}`)

    expect(body.code).toBe('store_unavailable')
  })

  it('[HTTP-2801] if it has only found a session that it could not relocate', async () => {
    const server = await FailingStoreServer.start()
    const send = await after(startInFailedRegion, start)(server)
    server.failAt('relocate', new LimitError('overloaded', 'write_conflicts'))

    expect((await send()).body['code']).toBe('overloaded')
  })
})

it('[HTTP-2800] a request that a limit rejects after a write reports that limit, and logs no warning', async () => {
  const server = await FailingStoreServer.start()
  server.failAt('write', new LimitError('overloaded', 'write_conflicts'))

  const { body } = await server.send(OPERATOR, 'PUT /game/players/alice', {
    score: 1,
    protected_metadata: {},
  })

  expect(body).toMatchObject({ code: 'outcome_unknown', limit: 'write_conflicts' })
  expect(body['detail']).not.toMatch(/nothing was changed/i)
  expect(server.lines.filter(({ message }) => message === 'request failed')).toEqual([])
})

it("[HTTP-2800] a change in a match's queue counts as a write of its request, and a read does not", async () => {
  const server = await FailingStoreServer.start()
  const matchId = (await server.startMatch('duel')).replace('/game/matches/', '')
  const { matches, runtime } = server.appDeps
  const context = { requestId: 'a', log: silentLogger, deadline: runtime.deadline(5_000) }

  await matches.get(matchId, { kind: 'operator' }, context)
  expect(context.deadline.hasWritten).toBe(false)

  await matches.end(matchId, { kind: 'operator' }, 'null', context)
  expect(context.deadline.hasWritten).toBe(true)
})

it('[HTTP-2800] a stopping server keeps its code after a write, so that the client tries another server', async () => {
  const server = await FailingStoreServer.start()
  server.failAt('write', new RequestRejectedError('shutting_down', 'the server is stopping'))

  const { body } = await server.send(OPERATOR, 'PUT /game/players/alice', {
    score: 1,
    protected_metadata: {},
  })

  expect(body['code']).toBe('shutting_down')
})
