import assert from 'node:assert/strict'
import type { z } from 'zod'
import { lobbyListResponse } from '#src/backend/schemas/lobby-list.ts'
import type { chatRequest, moveMessage, ticketRequest } from '#src/backend/schemas/match-requests.ts'
import {
  logPageResponse,
  matchListResponse,
  matchResponse,
  ticketResponse,
} from '#src/backend/schemas/match.ts'
import { spectatedMatchResponse } from '#src/backend/schemas/spectator.ts'
import {
  lobbyKey,
  type PageRequest,
  type Report,
} from '#src/backend/matchmaking/lobby-list/lobby-directory.ts'
import type { Offer } from '#src/backend/matchmaking/ticket.ts'
import { ASYNC_POLICY } from '#src/backend/matches/policy.ts'
import type { Match, PendingTask } from '#src/backend/matches/match.ts'
import { parseMatchMessage } from '#src/backend/matches/routing/match-message.ts'
import { pendingTask } from '#src/backend/matches/tasks/task.ts'
import { readRow } from '#src/backend/matches/versioned-rows.ts'
import { tryParseJson } from '#src/base/exact-json.ts'
import { withDeadline } from '#src/base/runtime-port.ts'
import { PROBLEM_TYPE } from '#src/platform/http/headers.ts'
import type { SocketListener } from '#src/platform/http/sockets.ts'
import { serveInMemory } from '../simulation/world/sim-http.ts'
import { bearer, JSON_HEADERS, type LogLine, upgrade } from '../backend/api-fixture.ts'
import { matchServer, OPERATOR, QUEUES } from '../backend/match-fixture.ts'
import { vacancy } from '../backend/matcher-samples.ts'
import { directRules } from '../direct-rules.ts'
import { manualRuntime } from '../manual-runtime.ts'
import { testQueues } from '../memory-matches.ts'
import * as secretRules from '../secret-rules.ts'
import type { Suite, Target } from './harness.ts'
import { toJson, toQuery } from './mutations.ts'
import { bodyOf, ENGINE_ERROR, type Exact, isAccepted, parseExactly } from './properties.ts'

/** Long enough for an offer to reach the matcher and for a round to run. */
const MATCH_DELAY_MS = 300
/** Long enough for a server to check each match that it follows. */
const FOLLOW_TICK_MS = 500
/** Long enough for the poll of a waiting ticket that seats it in its pool's waiting lobby. */
const WAITING_LOBBY_DELAY_MS = 2 * ASYNC_POLICY.waitingLobbyAfterMs
/** Long enough for a server to report its listed lobbies. */
const REPORT_DELAY_MS = 300
/** A position in the list of lobbies that precedes every real one. */
const FIRST_POSITION = '000000000000001.K7Q2-9XMA'

interface UnusedMatch {
  readonly userId: string
  readonly path: string
  readonly view: Exact
}

/**
 * A server in virtual time. The targets need hundreds of matches, and a real process would wait for a matching round
 * each time.
 */
async function startServer() {
  const moreQueues = testQueues(
    { name: 'daily', isAsync: true, rules: directRules(secretRules) },
    { name: 'talk', hasChat: true },
  )
  const server = matchServer('protected', {
    queues: new Map([...QUEUES, ...moreQueues]),
    onTask: () => 'done',
  })
  const { advance, app, lines } = server
  await advance(0)

  function request(line: string, body = '', token = OPERATOR) {
    const [method = '', target = ''] = line.split(' ')
    return serveInMemory(app).handle({
      method,
      target,
      headers: { ...JSON_HEADERS, ...bearer(token) },
      body,
    })
  }
  const enter = async (userId: string, queue: string, pool: string) =>
    bodyOf(await request(`PUT ${ticketPath(userId)}`, toJson({ queue, pool })))
  const readTicket = async (userId: string) =>
    ticketResponse.parse(bodyOf(await request(`GET ${ticketPath(userId)}`)))
  async function readMatch(userId: string): Promise<UnusedMatch> {
    const path = `/game/matches/${(await readTicket(userId)).match?.match_id}`
    return { userId, path, view: bodyOf(await request(`GET ${path}`)) }
  }

  return {
    ...server,
    request,
    enter,
    readTicket,
    listMatches: async (userId: string) =>
      matchListResponse.parse(bodyOf(await request(`GET /game/players/${userId}/matches`))).matches,
    readStored: (matchId: string) =>
      withDeadline(manualRuntime().runtime, 1_000, (deadline) =>
        readRow<Match>(server.store, 'matches', matchId, 'serial', deadline),
      ),
    /** The match that the next input uses. It is replaced once an input has changed it. */
    unusedMatch: undefined as UnusedMatch | undefined,
    async newMatch(userId: string, queue: string): Promise<UnusedMatch> {
      for (const id of [userId, `${userId}-opponent`]) await enter(id, queue, userId)
      await advance(MATCH_DELAY_MS)
      return readMatch(userId)
    },
    /** Returns a lobby in the queue `trios` that has a host and `guests` other members. */
    async newLobby(userId: string, guests: number): Promise<UnusedMatch> {
      const { match } = bodyOf(
        await request(`PUT ${ticketPath(userId)}`, toJson({ queue: 'trios', lobby: 'new' })),
      )
      for (let guest = 0; guest < guests; guest++)
        await request(`PUT ${ticketPath(`${userId}-${guest}`)}`, toJson({ lobby: match.code }))
      return readMatch(userId)
    },
    check() {
      const isBug = (line: LogLine) => line.level === 'error' || ENGINE_ERROR.test(JSON.stringify(line))
      assert.deepEqual(lines.splice(0).filter(isBug), [])
    },
    // Nothing runs unless virtual time advances.
    stop: async () => {},
  }
}

type Server = Awaited<ReturnType<typeof startServer>>

const ticketPath = (userId: string) => `/game/players/${userId}/ticket`

/** Returns a match whose second state has a turn, a summary, and one log entry for everyone and for each player. */
async function newLoggedMatch(server: Server, userId: string): Promise<UnusedMatch> {
  const match = await server.newMatch(userId, 'secrets')
  const log = [{ data: 'public' }, ...match.view.teams.map((to: string[]) => ({ data: to[0], to }))]
  const move = { outcome: { log, turn: [userId], summary: { scores: [1, 0] } } }
  bodyOf(
    await server.request(`POST ${match.path}/moves`, toJson({ move, state_version: 1, user_id: userId })),
  )
  return match
}

/** Returns an asynchronous match, and starts another one for the player `<userId>-stranger`. */
async function newMatchAmongStrangers(server: Server, userId: string): Promise<UnusedMatch> {
  await server.newMatch(`${userId}-stranger`, 'daily')
  return server.newMatch(userId, 'daily')
}

/**
 * Sends a body to an unused match in the queue, or to a full lobby.
 * `verify` checks an accepted body, and a rejected body must change nothing.
 */
function matchWrite(
  [method, action]: [string, string],
  queue: string,
  createSample: (id: string) => object,
  verify: (stored: Exact, sent: Exact) => void,
): Target<Server> {
  return async (server, mutate, id) => {
    const { userId, path, view } = (server.unusedMatch ??= await (queue === 'lobby'
      ? server.newLobby(id, 5)
      : server.newMatch(id, queue)))
    const body = toJson(mutate(createSample(userId)))
    const isApplied = isAccepted(await server.request(`${method} ${path}/${action}`, body))
    const stored = bodyOf(await server.request(`GET ${path}`))
    if (!isApplied) {
      assert.deepEqual(stored, view)
      return false
    }
    server.unusedMatch = undefined
    verify(matchResponse.parse(stored), parseExactly(body))
    return true
  }
}

/** Sends a body as the game server of a running match. No body may change the match. */
function hostRequest(action: string, createSample: (match: Exact) => object): Target<Server> {
  return async (server, mutate, id) => {
    const { path, view } = (server.unusedMatch ??= await server.newMatch(id, 'hosted'))
    const token = server.allocations.findLast(({ match_id }) => path.endsWith(match_id))?.server_token
    // The token's rate limit needs time to refill.
    await server.advance(20)
    const response = await server.request(`POST ${path}/${action}`, toJson(mutate(createSample(view))), token)
    assert.deepEqual(bodyOf(await server.request(`GET ${path}`)), view)
    return isAccepted(response)
  }
}

/** Requests a list while the player is connected. Returns its codes, or undefined if the query is rejected. */
async function listWhileConnected(server: Server, userId: string, query: string) {
  const { app, request, advance } = server
  const session = bodyOf(await request('POST /game/start', toJson({ user_id: userId })))
  const { accept } = await upgrade(app, `/game/sessions/${session.session_id}/live`, bearer(OPERATOR))
  const listener: SocketListener | undefined = accept?.({
    isOpen: true,
    unsentBytes: 0,
    send() {},
    close() {},
    terminate() {},
    ping: () => listener?.pong(),
  })

  await advance(REPORT_DELAY_MS)
  const response = await request(`GET /game/lobbies?${query}`)
  listener?.closed()
  if (!isAccepted(response)) return undefined
  return lobbyListResponse.parse(bodyOf(response)).lobbies.map(({ code }) => code)
}

/** Returns a server's first report, which has one lobby in a pool of its own. */
function lobbyReport(id: string): Report {
  const key = lobbyKey({ queue: 'trios', pool: id }, FIRST_POSITION)
  return { source: id, number: 1, changes: [{ key, json: '{"players":1}' }] }
}

/**
 * Sends a message on a new socket of the player. Returns the messages that follow it, and the close code and reason.
 */
function sendOnSocket(server: Server, userId: string, message: string) {
  return watchSocket(server, userId, (listener) => listener?.message(message))
}

/** Opens a socket for the player. Returns the messages that follow `act`, and the close code and reason. */
async function watchSocket(
  { app, request, advance }: Server,
  userId: string,
  act: (listener: SocketListener | undefined) => unknown,
) {
  const session = bodyOf(await request('POST /game/start', toJson({ user_id: userId })))
  const { accept } = await upgrade(app, `/game/sessions/${session.session_id}/live`, bearer(OPERATOR))
  const received: Exact[] = []
  let close = ''
  const listener = accept?.({
    isOpen: true,
    unsentBytes: 0,
    send: (text) => received.push(parseExactly(text)),
    close: (code, reason) => (close = `${code} ${reason}`),
    terminate() {},
    ping() {},
  })

  await advance(0)
  received.length = 0
  await act(listener)
  await advance(0)
  listener?.closed()
  return { received, close }
}

const targets: Record<string, Target<Server>> = {
  async 'PUT /game/players/:player_id/ticket'({ request, readTicket, advance }, mutate, id) {
    const sample: Required<
      Omit<z.input<typeof ticketRequest>, 'lobby' | 'host' | 'listed' | 'team' | 'rematch_of'>
    > = {
      queue: 'trios',
      number: 1,
      skill: 1500,
      pool: id,
      party: [id, 'friend'],
      latencies_ms: { main: 24 },
      data: { hero: 'mage' },
      profile: { name: 'Ann' },
    }
    const body = toJson(mutate(sample))
    if (!isAccepted(await request(`PUT ${ticketPath(id)}`, body))) return false
    await advance(MATCH_DELAY_MS)
    const { queue, pool } = await readTicket(id)
    const sent = parseExactly(body)
    assert.deepEqual([queue, pool], [sent.queue, sent.pool ?? ''])
    // A request with a number must be recognized as a retry.
    assert.equal(isAccepted(await request(`PUT ${ticketPath(id)}`, body)), 'number' in sent)
    return true
  },
  async 'GET /game/matches/:match_id'(server, mutate, id) {
    const { userId, path } = (server.unusedMatch ??= await server.newMatch(id, 'duel'))
    return isAccepted(await server.request(`GET ${path}?${toQuery(mutate({ view: userId }))}`))
  },
  async 'GET /game/matches/:match_id/log'(server, mutate, id) {
    const { userId, path } = (server.unusedMatch ??= await newLoggedMatch(server, id))
    const query = toQuery(mutate({ after: 1, user_id: userId }))
    const response = await server.request(`GET ${path}/log?${query}`)
    if (!isAccepted(response)) return false

    const sent = new URLSearchParams(query)
    const readers = sent.has('user_id') ? sent.getAll('user_id') : [userId, `${userId}-opponent`]
    assert.deepEqual(
      new Set(logPageResponse.parse(bodyOf(response)).entries.map(({ data }) => data)),
      new Set(Number(sent.get('after')) < 2 ? ['public', ...readers] : []),
    )
    return true
  },
  async 'GET /game/matches/:match_id/public'(server, mutate, id) {
    const { view } = (server.unusedMatch ??= await server.newMatch(id, 'secrets'))
    const input = toQuery(mutate({ id: view.match_id })).replace('id=', '')
    const response = await server.request(`GET /game/matches/${input}/public`)
    if (!isAccepted(response)) return false
    assert.equal(spectatedMatchResponse.parse(bodyOf(response)).state, 'start')
    return true
  },
  async 'GET /api/lobby-codes/:code'({ request }, mutate) {
    const input = toQuery(mutate({ code: 'K7Q2-9XMA' })).replace('code=', '')
    return isAccepted(await request(`GET /api/lobby-codes/${input}`))
  },
  async 'a ticket for a lobby'(server, mutate, id) {
    const { path, view } = (server.unusedMatch ??= await server.newLobby(`${id}-host`, 0))
    const body = toJson(
      mutate({
        queue: 'trios',
        lobby: view.code,
        team: 1,
        number: 1,
        data: { hero: 'mage' },
        profile: { name: 'Ann' },
      }),
    )
    const isCreated = isAccepted(await server.request(`PUT ${ticketPath(id)}`, body))
    const stored = bodyOf(await server.request(`GET ${path}`))
    const sent = isCreated ? parseExactly(body) : {}
    if (sent.lobby === undefined || sent.lobby === 'new') assert.deepEqual(stored, view)
    else {
      server.unusedMatch = undefined
      assert.ok(matchResponse.parse(stored).teams[sent.team ?? 1]?.includes(id))
    }
    return isCreated
  },
  async 'a ticket for a lobby without a host'({ request, readTicket }, mutate, id) {
    const body = toJson(mutate({ queue: 'trios', lobby: 'new', host: false }))
    if (!isAccepted(await request(`PUT ${ticketPath(id)}`, body))) return false

    const { match } = await readTicket(id)
    const { lobby, host } = parseExactly(body)
    assert.equal(match?.host, lobby === 'new' && host !== false ? id : undefined)
    return true
  },
  async 'a ticket for a listed lobby'(server, mutate, id) {
    const body = toJson(
      mutate({ queue: 'trios', pool: id, lobby: 'new', listed: true, profile: { name: 'Ann' } }),
    )
    if (!isAccepted(await server.request(`PUT ${ticketPath(id)}`, body))) return false

    const { queue, pool, match } = await server.readTicket(id)
    const codes = (await listWhileConnected(server, id, toQuery({ queue, pool }))) ?? assert.fail()
    assert.equal(codes.includes(match?.code ?? ''), parseExactly(body).listed === true)
    return true
  },
  async 'GET /game/lobbies'(server, mutate, id) {
    const ticket = { queue: 'trios', pool: id, lobby: 'new', listed: true }
    const { match } = bodyOf(await server.request(`PUT ${ticketPath(id)}`, toJson(ticket)))
    const cursor = Buffer.from(FIRST_POSITION).toString('base64url')
    const query = toQuery(mutate({ queue: 'trios', pool: id, cursor }))

    const codes = await listWhileConnected(server, id, query)
    if (codes) assert.deepEqual(codes, new URLSearchParams(query).get('pool') === id ? [match.code] : [])
    return codes !== undefined
  },
  async 'a report of listed lobbies'({ request, meshEvents }, mutate, id) {
    const first = lobbyReport(id)
    meshEvents().onLobbiesQuery?.(first)
    const added = {
      key: lobbyKey({ queue: 'trios', pool: id }, '000000000000002.K7Q2-9XMB'),
      json: '{"players":2}',
    }
    const removed = first.changes.map(({ key }) => ({ key }))
    const sample: Required<Report> = { source: id, number: 2, previous: 1, changes: [...removed, added] }

    const report = mutate(sample)
    const response = meshEvents().onLobbiesQuery?.(tryParseJson(toJson(report)))
    const { lobbies } = bodyOf(await request(`GET /game/lobbies?queue=trios&pool=${id}`))
    const isApplied = Object(response).isApplied === true
    if (!isApplied || report === sample) assert.deepEqual(lobbies, [{ players: isApplied ? 2 : 1 }])
    return isApplied
  },
  async 'a query for a page of lobbies'({ meshEvents }, mutate, id) {
    meshEvents().onLobbiesQuery?.(lobbyReport(id))
    const sample: Required<PageRequest> = { queue: 'trios', pool: id, after: '0' }
    const sent: Exact = tryParseJson(toJson(mutate(sample)))

    const { entries } = Object(meshEvents().onLobbiesQuery?.(sent))
    if (!entries) return false
    const isFound = sent.queue === 'trios' && sent.pool === id && (sent.after ?? '') < FIRST_POSITION
    assert.deepEqual(entries, isFound ? ['{"players":1}'] : [])
    return true
  },
  async 'a ticket in an asynchronous queue'({ request, listMatches, advance }, mutate, id) {
    const body = toJson(mutate({ queue: 'daily', number: 1, pool: id, party: [id], data: 'mage' }))
    const isCreated = isAccepted(await request(`PUT ${ticketPath(id)}`, body))
    if (isCreated) await advance(WAITING_LOBBY_DELAY_MS)

    const seats = (await listMatches(id)).map((match) => [match.queue, match.ticket_number])
    assert.deepEqual(seats, isCreated ? [['daily', 1]] : [])
    return isCreated
  },
  async 'a ticket for an asynchronous lobby in which the player has a seat'(
    { request, listMatches },
    mutate,
    id,
  ) {
    const { match } = bodyOf(await request(`PUT ${ticketPath(id)}`, toJson({ queue: 'daily', lobby: 'new' })))
    const before = await listMatches(id)

    const body = toJson(mutate({ queue: 'daily', lobby: match.code, team: 1, number: 2 }))
    const isCreated = isAccepted(await request(`PUT ${ticketPath(id)}`, body))
    assert.deepEqual(
      (await listMatches(id)).filter(({ match_id }) => match_id === match.match_id),
      before,
    )
    return isCreated
  },
  async 'a ticket for a rematch'(server, mutate, id) {
    const { userId, path, view } = (server.unusedMatch ??= await server.newMatch(id, 'duel'))
    await server.request(`POST ${path}/end`, '{}')

    const body = toJson(mutate({ rematch_of: view.match_id, number: 2 }))
    const isCreated = isAccepted(await server.request(`PUT ${ticketPath(userId)}`, body))
    assert.equal((await server.readTicket(userId)).match?.rematch_of, isCreated ? view.match_id : undefined)
    if (isCreated) server.unusedMatch = undefined
    return isCreated
  },
  async 'DELETE /game/players/:player_id/ticket'({ request, enter, readTicket }, mutate, id) {
    await enter(id, 'duel', id)
    const isCanceled = isAccepted(await request(`DELETE ${ticketPath(id)}?${toQuery(mutate({ number: 1 }))}`))
    assert.equal((await readTicket(id)).status, isCanceled ? 'canceled' : 'waiting')
    return isCanceled
  },
  'PUT /game/matches/:match_id/state': matchWrite(
    ['PUT', 'state'],
    'duel',
    () => ({ state_version: 0, state: { board: ['X'] }, update_id: 'one' }),
    (stored, sent) => assert.deepEqual([stored.state_version, stored.state], [1, sent.state]),
  ),
  'POST /game/matches/:match_id/end': matchWrite(
    ['POST', 'end'],
    'duel',
    (id) => ({ result: { winner: id } }),
    (stored, sent) => assert.deepEqual([stored.status, stored.result], ['ended', sent.result ?? null]),
  ),
  'POST /game/matches/:match_id/leave': matchWrite(
    ['POST', 'leave'],
    'duel',
    (id) => ({ user_id: id }),
    (stored, sent) => assert.deepEqual(stored.left, [sent.user_id]),
  ),
  'PUT /game/matches/:match_id/lobby': matchWrite(
    ['PUT', 'lobby'],
    'lobby',
    (id) => ({
      ready: true,
      profile: { name: 'Ann' },
      settings: { minutes: 5 },
      settings_version: 0,
      version: 1,
      user_id: id,
    }),
    (stored, sent) =>
      assert.deepEqual(
        [stored.ready, stored.profiles[0]?.profile ?? null, stored.settings],
        [sent.ready ? [sent.user_id] : [], sent.profile ?? null, sent.settings ?? null],
      ),
  ),
  'the settings of a lobby from an operator': matchWrite(
    ['PUT', 'lobby'],
    'lobby',
    () => ({ settings: { minutes: 5 } }),
    (stored, sent) => assert.deepEqual(stored.settings, sent.settings),
  ),
  'POST /game/matches/:match_id/start': matchWrite(
    ['POST', 'start'],
    'lobby',
    (id) => ({ user_id: id }),
    (stored) => assert.equal(stored.status, 'running'),
  ),
  'POST /game/matches/:match_id/moves': matchWrite(
    ['POST', 'moves'],
    'secrets',
    (id) => ({ move: { card: ['7♣'] }, state_version: 1, update_id: 'one', user_id: id }),
    (stored, sent) => assert.deepEqual(stored.state.events, ['start', `move ${sent.user_id}`]),
  ),
  async 'live move'(server, mutate, id) {
    const { userId, path, view } = (server.unusedMatch ??= await server.newMatch(id, 'secrets'))
    const sample: Required<z.input<typeof moveMessage>> = {
      type: 'move',
      match_id: view.match_id,
      update_id: 'one',
      state_version: 1,
      move: { card: ['7♣'] },
    }
    const message = toJson(mutate(sample))
    const { received, close } = await sendOnSocket(server, userId, message)
    const responses = received.filter(({ type }) => type.startsWith('move_'))
    const stored = bodyOf(await server.request(`GET ${path}`))

    const [{ type, problem } = {}] = responses
    const hasResponse = type || received.some((response) => response.type === 'error')
    assert.match(close, hasResponse ? /^$/ : /^4400 \S/)
    if (type)
      assert.deepEqual(
        responses.map(({ update_id }) => update_id),
        [JSON.parse(message).update_id],
      )
    if (type === 'move_applied') {
      server.unusedMatch = undefined
      assert.deepEqual(stored.state.events, ['start', `move ${userId}`])
      return true
    }

    const headers = { 'content-type': PROBLEM_TYPE }
    if (type) assert(!isAccepted({ status: problem.status, headers, body: toJson(problem) }))
    assert.deepEqual(stored, view)
    return false
  },
  async 'POST /game/matches/:match_id/chat'(server, mutate, id) {
    const { userId, path, view } = (server.unusedMatch ??= await server.newMatch(id, 'talk'))
    const sample: Required<z.input<typeof chatRequest>> = { text: 'gg', user_id: userId }
    const body = toJson(mutate(sample))

    let isSent = false
    const { received } = await watchSocket(server, `${userId}-opponent`, async () => {
      isSent = isAccepted(await server.request(`POST ${path}/chat`, body))
    })
    assert.deepEqual(
      received.filter(({ type }) => type === 'chat'),
      isSent ? [{ type: 'chat', match_id: view.match_id, ...parseExactly(body) }] : [],
    )
    return isSent
  },
  async 'a batch of chat'(server, mutate, id) {
    const { userId, view } = (server.unusedMatch ??= await server.newMatch(id, 'talk'))
    const delivery = { matchId: view.match_id, userId: `${userId}-opponent`, text: 'gg', to: [userId] }
    const json = toJson(mutate({ deliveries: [delivery] }))

    const { received, close } = await watchSocket(server, userId, () =>
      server.meshEvents().onMessage('chat', json),
    )
    const messages = received.filter(({ type }) => type === 'chat')
    assert.equal(close, '')
    for (const { match_id, user_id, text } of messages)
      assert.deepEqual([match_id, typeof user_id, typeof text], [view.match_id, 'string', 'string'])
    return messages.length > 0
  },
  async 'live watch_matches'(server, mutate, id) {
    const { userId, view } = (server.unusedMatch ??= await newMatchAmongStrangers(server, id))
    const [strangers] = await server.listMatches(`${userId}-stranger`)
    const message = toJson(
      mutate({ type: 'watch_matches', ids: [view.match_id, strangers?.match_id], list: true }),
    )
    const { received, close } = await sendOnSocket(server, userId, message)

    assert.match(close, /^$|^4400 \S/)
    const wasApplied = close === '' && !received.some(({ type }) => type === 'error')
    const isWatched = wasApplied && JSON.parse(message).ids?.includes(view.match_id)
    assert.deepEqual(
      received.filter(({ type }) => type === 'match').map(({ match }) => match.match_id),
      isWatched ? [view.match_id] : [],
    )
    return wasApplied
  },
  async 'live handshake'({ app, request }, mutate, id) {
    const session = bodyOf(await request('POST /game/start', toJson({ user_id: id })))
    const query = toQuery(mutate({ after: 1, nearest: 'us,eu', client: 'csharp', client_version: '0.1.0' }))
    const response = await upgrade(
      app,
      `/game/sessions/${session.session_id}/live?${query}`,
      bearer(OPERATOR),
    )
    if (response.status === 101) return true

    assert(!isAccepted(response))
    for (const { path } of JSON.parse(response.body).errors ?? []) assert.match(path, /^(after|nearest)$/)
    return false
  },
  'PUT /game/matches/:match_id/backfill': matchWrite(
    ['PUT', 'backfill'],
    'duel',
    () => ({ open: true }),
    (stored, sent) => assert.equal(stored.backfill, sent.open),
  ),
  'POST /game/matches/:match_id/unreachable': matchWrite(
    ['POST', 'unreachable'],
    'hosted',
    (id) => ({ epoch: 1, user_id: id }),
    (stored, sent) => assert.equal(stored.epoch, sent.epoch === 1 && !('user_id' in sent) ? 2 : 1),
  ),
  'POST /game/matches/:match_id/ready': hostRequest('ready', ({ server }) => ({ server })),
  async 'a batch of offers'({ request, enter, readTicket, advance, meshEvents }, mutate, id) {
    // The real ticket waits in another queue, so only the mutated offer can match the opponent.
    const { version } = await enter(id, 'duel', id)
    const offer: Offer = {
      userId: id,
      version,
      number: 1,
      createdAtMs: 0,
      expiresAtMs: 4e12,
      request: {
        queue: 'ranked',
        skill: 0,
        pool: id,
        party: { key: id, size: 1 },
        latenciesMs: { main: 24 },
        dataJson: '1',
        profileJson: '2',
      },
      trace: { traceparent: `00-${'1'.repeat(32)}-${'1'.repeat(16)}-01` },
    }
    meshEvents().onMessage('offers', toJson(mutate([{ offer, isWithdrawn: false }])))
    await enter(`${id}-opponent`, 'ranked', id)
    await advance(MATCH_DELAY_MS)
    bodyOf(await request(`GET ${ticketPath(id)}`))
    return (await readTicket(`${id}-opponent`)).status === 'matched'
  },
  async 'a match row from another server'(server, mutate, id) {
    const { request, readStored, advance, meshEvents } = server
    const { path, view } = await server.newMatch(id, 'secrets')
    const row = await readStored(view.match_id)

    const json = toJson(mutate({ rows: [row], versions: [[id, [1, 1]]] }))
    meshEvents().onMessage('matches', json)
    await advance(FOLLOW_TICK_MS)

    assert.deepEqual(await readStored(view.match_id), row)
    assert.ok(isAccepted(await request(`POST ${path}/end`, toJson({ result: null }))))
    return parseMatchMessage(json, () => {}).rows.length > 0
  },
  async 'the log in a row from another server'(server, mutate, id) {
    const { path, view } = (server.unusedMatch ??= await newLoggedMatch(server, id))
    const { log, turn, summaryJson, ...row } = (await server.readStored(view.match_id)) ?? assert.fail()

    const json = toJson({ rows: [{ ...row, ...Object(mutate({ log, turn, summaryJson })) }], versions: [] })
    server.meshEvents().onMessage('matches', json)
    assert.equal(bodyOf(await server.request(`GET ${path}/log`)).entries.length, 3)
    return parseMatchMessage(json, () => {}).rows.length > 0
  },
  async 'the task in a row from another server'(server, mutate, id) {
    const { request, store, advance, meshEvents } = server
    const { path, view } = await server.newMatch(id, 'secrets')
    const stored = (await server.readStored(view.match_id)) ?? assert.fail()

    // The task is overdue, so this server computes a takeover from its fields.
    const run = { server: 'peer', startAtMs: 1, retryAtMs: 1 }
    const task: Required<PendingTask> = { id, json: '7', createdAtMs: 1, attempt: 1, run }
    const sample = { task, taskRunCount: 1, taskStartsMs: [1] }
    const fields = Object(mutate(sample))
    const version = stored.version + 1
    const json = toJson({ rows: [{ ...fields, ...stored, version }], versions: [] })

    // A server sends only rows that it has committed.
    const [row] = parseMatchMessage(json, () => {}).rows
    if (row)
      await withDeadline(manualRuntime().runtime, 1_000, (deadline) =>
        store.compareAndSet('matches', row.matchId, stored.version, { version, data: toJson(row) }, deadline),
      )
    meshEvents().onMessage('matches', json)
    await advance(FOLLOW_TICK_MS)

    const { state } = bodyOf(await request(`POST ${path}/end`, toJson({ result: null })))
    if (fields === sample) assert.deepEqual(state.events, ['start', 'answer'])
    // A task that is not JSON must fail like any other task.
    if (tryParseJson(pendingTask(row)?.json ?? '0') === undefined) {
      const errors = server.lines.splice(0).filter(({ level }) => level === 'error')
      for (const { message } of errors) assert.match(message, /^a task failed/)
    }
    return row !== undefined
  },
  async 'an offer of free seats'({ request, enter, readTicket, advance, meshEvents }, mutate, id) {
    // The match does not exist, so no offer may seat the ticket.
    const offer = vacancy(id, { pool: id, regions: ['main'], lowestSkill: 0, highestSkill: 0, excluded: [1] })
    meshEvents().onMessage('offers', toJson(mutate([{ offer, isWithdrawn: false }])))
    const { version } = await enter(id, 'duel', id)
    await advance(MATCH_DELAY_MS)
    const ticket = await readTicket(id)
    assert.equal(ticket.status, 'waiting')
    assert.ok(isAccepted(await request(`DELETE ${ticketPath(id)}`)))
    return ticket.version > version
  },
}

export const matches: Suite<Server> = { name: 'matches', isInProcess: true, start: startServer, targets }
