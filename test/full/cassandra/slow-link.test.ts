// Guests repeat each large read and write about as often as their rate limits allow, at a region that is far from Cassandra.
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import http from 'node:http'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, beforeEach, expect, it } from '@jest/globals'
import { WebSocket } from 'ws'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import { MAX_OPEN_SEATS } from '#src/backend/matches/async/async-match.ts'
import { callApi } from '#support/call-api.ts'
import { emptyKeyspace, testHosts, type TestKeyspace } from '#support/cassandra/keyspaces.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import type { ServerProcess } from '#support/server-process.ts'
import { SlowLink } from '#support/slow-link.ts'

const PLAYER_KEY = 'the-player-key-of-the-slow-link-test'
const FLOOD_MS = 20_000
const SESSIONS_PER_LIST = 30
const MOVES_PER_LOG_PAGE = 34
/** Each character takes three bytes. */
const FULL_METADATA = { note: '€'.repeat(4_000) }
const RULES = `export const view = () => ({})
export const spectate = () => ({})
export const reduce = () => ({ state: { padding: '.'.repeat(16_000) }, log: [{ data: '.'.repeat(3_900) }] })`

interface Player {
  readonly userId: string
  readonly token: string
  readonly sessionId: string
  readonly matchId: string
}

interface Flood {
  readonly name: string
  readonly guestCount: number
  readonly intervalMs: number
  /** The HTTP status, error code or type of socket message which shows that the server did the work. Defaults to 200. */
  readonly outcome?: number | string
  readonly send: (guest: Player, socket: WebSocket) => unknown
}

const link = new SlowLink()
const matchIds: string[] = []
let matchCursor = 0
let keyspace: TestKeyspace
let cluster: ProcessCluster
let main: ServerProcess
let eu: ServerProcess
let operatorToken: string
let guests: Player[]
let honest: Player

beforeAll(async () => {
  keyspace = await emptyKeyspace()
  const MATCH_QUEUES = { solo: { teams: 1, team_size: 1, async: true, rules: './rules.js' } }
  const access = { PLAYER_KEY, GUESTS: 'true', SCORE_WRITERS: 'players' }
  cluster = new ProcessCluster({ ...keyspace.env, ...access, MATCH_QUEUES, SESSION_TTL_SECONDS: '3600' })
  writeFileSync(join(cluster.folder, 'rules.js'), RULES)
  main = await cluster.addServer()
  operatorToken = await cluster.operatorToken()

  honest = await createPlayer('ann', signPlayerToken(PLAYER_KEY, 'ann'))
  guests = await Promise.all(Array.from({ length: 100 }, (_, index) => createGuest(index < 25)))
  await Promise.all([...guests.slice(0, 12).map(fillList), ...guests.slice(0, 40).map(fillLog)])
  const CASSANDRA_HOSTS = await link.listen(testHosts()[0] ?? '')
  eu = await cluster.addRegion(main, 'eu', { CASSANDRA_HOSTS, CASSANDRA_TIMEOUT_SECONDS: '5' })
})
beforeEach(() => eu.waitUntilReady())
afterAll(async () => {
  await cluster.close()
  link[Symbol.dispose]()
  await keyspace.drop()
})

function callMain(line: string, json?: object, token?: string) {
  return eventually(`${line} succeeds`, async () => {
    const { status, text, body } = await callApi(main, line, json, token)
    if (status >= 400) throw new Error(text)
    return body
  })
}

async function createGuest(hasOldSessions: boolean): Promise<Player> {
  const { user_id: userId, token } = await callMain('POST /game/guests')
  if (hasOldSessions) await fillSessions(userId)
  return createPlayer(userId, token)
}

async function createPlayer(userId: string, token: string): Promise<Player> {
  const { session_id: sessionId } = await callMain('POST /game/start', { user_id: userId }, token)
  await callMain(`PUT /game/players/${userId}`, { protected_metadata: FULL_METADATA }, operatorToken)
  await callMain(`PUT /game/players/${userId}`, { score: 1, metadata: FULL_METADATA }, token)
  return { userId, token, sessionId, matchId: await startMatch(userId, 1) }
}

async function startMatch(userId: string, number: number): Promise<string> {
  const ticket = { queue: 'solo', lobby: 'new', number }
  const { match } = await callMain(`PUT /game/players/${userId}/ticket`, ticket, operatorToken)
  if (match.status === 'lobby')
    await callMain(`POST /game/matches/${match.match_id}/start`, {}, operatorToken)
  matchIds.push(match.match_id)
  return match.match_id
}

/** Cycles through all matches, so that requests cannot share a read. */
const nextMatchId = () => matchIds[matchCursor++ % matchIds.length] ?? ''

async function fillSessions(userId: string): Promise<void> {
  for (let count = 1; count < SESSIONS_PER_LIST; count++) {
    const { session_id: sessionId } = await callMain('POST /game/start', { user_id: userId }, operatorToken)
    await callMain('POST /game/exit', { session_id: sessionId }, operatorToken)
  }
}

async function fillList({ userId }: Player): Promise<void> {
  for (let number = 2; number <= MAX_OPEN_SEATS; number++) await startMatch(userId, number)
}

async function fillLog({ matchId, token }: Player): Promise<void> {
  for (let version = 0; version < MOVES_PER_LOG_PAGE; version++)
    await Promise.all([
      callMain(`POST /game/matches/${matchId}/moves`, { move: 1, state_version: version }, token),
      sleep(200),
    ])
}

async function openSocket({ sessionId, token }: Player, stack: DisposableStack): Promise<WebSocket> {
  const url = `${eu.url.replace('http', 'ws')}/game/sessions/${sessionId}/live`
  const socket = new WebSocket(url, { headers: { authorization: `Bearer ${token}` } })
  stack.defer(() => socket.terminate())
  await once(socket, 'message')
  return socket
}

/** Does not share its connections with `fetch`, which sends the honest requests. */
async function get(path: string, { token }: Player, signal?: AbortSignal): Promise<number> {
  const request = http.get(eu.url + path, { headers: { authorization: `Bearer ${token}` }, signal })
  // An abandoned request can also fail after its response has begun.
  request.on('error', () => {})
  const [response] = await once(request, 'response')
  await once(response.resume(), 'close')
  return response.statusCode
}

/** Abandons most requests. The others show that the server accepts them. */
const abandon = (path: string, player: Player, afterMs: number) =>
  get(path, player, Math.random() < 0.9 ? AbortSignal.timeout(afterMs) : undefined)

const move = async ({ matchId, token }: Player) =>
  (await callApi(eu, `POST /game/matches/${matchId}/moves`, { move: 1, state_version: 0 }, token)).status

/** The server reads all of the player's matches before it finds that there are too many. */
async function requestExtraMatch({ userId, token }: Player): Promise<string> {
  const ticket = { queue: 'solo', lobby: 'new', number: MAX_OPEN_SEATS + 1 }
  return (await callApi(eu, `PUT /game/players/${userId}/ticket`, ticket, token)).body.code
}

const sessionsPath = ({ userId }: Player) => `/game/sessions?user_id=${userId}&limit=${SESSIONS_PER_LIST}`

const watch = (socket: WebSocket, players: readonly Player[]) =>
  socket.send(JSON.stringify({ type: 'watch', players: players.map(({ userId }) => userId) }))

/** The server reads only the matches that are not open yet, so the first message closes them all. */
function reopenMatches(socket: WebSocket, ids: readonly string[]): void {
  socket.send(JSON.stringify({ type: 'watch_matches', ids: [] }))
  socket.send(JSON.stringify({ type: 'watch_matches', ids }))
}

const FLOODS: Flood[] = [
  {
    name: 'watch 100 players',
    guestCount: 12,
    intervalMs: 600,
    outcome: 'players',
    send: (_, socket) => watch(socket, guests),
  },
  {
    name: 'watch 100 players',
    guestCount: 100,
    intervalMs: 3_000,
    outcome: 'players',
    send: (_, socket) => watch(socket, guests),
  },
  {
    name: 'watch the leaderboard',
    guestCount: 12,
    intervalMs: 600,
    outcome: 'top',
    send: (_, socket) => socket.send(JSON.stringify({ type: 'watch', players: 'top' })),
  },
  {
    name: 'read the leaderboard',
    guestCount: 12,
    intervalMs: 600,
    send: (guest) => get('/game/players?limit=100', guest),
  },
  {
    name: 'read their metadata',
    guestCount: 100,
    intervalMs: 170,
    send: (guest) => get(`/game/players/${guest.userId}`, guest),
  },
  {
    name: 'list their matches',
    guestCount: 12,
    intervalMs: 450,
    send: (guest) => get(`/game/players/${guest.userId}/matches`, guest),
  },
  {
    name: 'watch 50 matches',
    guestCount: 100,
    intervalMs: 2_000,
    outcome: 'match',
    send: (guest, socket) =>
      reopenMatches(socket, [guest.matchId, ...Array.from({ length: MAX_OPEN_SEATS - 1 }, nextMatchId)]),
  },
  {
    name: 'spectate different matches',
    guestCount: 30,
    intervalMs: 200,
    send: (guest) => get(`/game/matches/${nextMatchId()}/public`, guest),
  },
  {
    name: 'read their match',
    guestCount: 100,
    intervalMs: 170,
    send: (guest) => get(`/game/matches/${guest.matchId}`, guest),
  },
  {
    name: "read other players' matches",
    guestCount: 100,
    intervalMs: 170,
    outcome: 404,
    send: (guest) => get(`/game/matches/${nextMatchId()}`, guest),
  },
  {
    name: 'poll their ticket',
    guestCount: 100,
    intervalMs: 170,
    send: (guest) => get(`/game/players/${guest.userId}/ticket`, guest),
  },
  {
    name: 'request one match too many',
    guestCount: 12,
    intervalMs: 220,
    outcome: 'too_many_matches',
    send: requestExtraMatch,
  },
  {
    name: 'list their sessions',
    guestCount: 25,
    intervalMs: 150,
    send: (guest) => get(sessionsPath(guest), guest),
  },
  {
    name: 'abandon lists of their sessions',
    guestCount: 25,
    intervalMs: 150,
    // After one round trip, the server has requested the sessions' rows.
    send: (guest) => abandon(sessionsPath(guest), guest, 250),
  },
  {
    name: 'read a log',
    guestCount: 40,
    intervalMs: 200,
    send: (guest) => get(`/game/matches/${guest.matchId}/log`, guest),
  },
  {
    name: 'abandon reads of a log',
    guestCount: 40,
    intervalMs: 200,
    send: (guest) => abandon(`/game/matches/${guest.matchId}/log`, guest, 1_000),
  },
  { name: 'write large states', guestCount: 100, intervalMs: 220, send: move },
]

/** Calls `action` at a fixed rate, without waiting for its results, and returns them. */
async function repeat<T>(intervalMs: number, signal: AbortSignal, action: () => T) {
  const results: Promise<Awaited<T> | string>[] = []
  while (!signal.aborted) {
    results.push(Promise.resolve(action()).catch(String))
    await sleep(intervalMs)
  }
  return Promise.all(results)
}

for (const { name, guestCount, intervalMs, outcome = 200, send } of FLOODS)
  it(`[LOAD-27] a distant server stays healthy and serves others while ${guestCount} guests ${name}`, async () => {
    using stack = new DisposableStack()
    const logStart = eu.log().length
    const stop = stack.adopt(new AbortController(), (controller) => controller.abort())
    const watcher = await openSocket(honest, stack)
    const outcomes: unknown[] = []
    const floods = guests.slice(0, guestCount).map(async (guest) => {
      const socket = await openSocket(guest, stack)
      socket.on('message', (data: Buffer) => outcomes.push(JSON.parse(data.toString()).type))
      outcomes.push(...(await repeat(intervalMs, stop.signal, () => send(guest, socket))))
      return socket.readyState
    })
    const readiness = repeat(500, stop.signal, async () => (await callApi(eu, 'GET /ready')).status)
    const expectNoAlarm = () =>
      expect(
        eu
          .log()
          .slice(logStart)
          .match(/.*(is unhealthy|clocks were paused).*/g),
      ).toBeNull()

    await sleep(FLOOD_MS)
    expectNoAlarm()

    // The flood lasts until the honest player has been served.
    const seen = new Set<string>()
    let hasMatch = false
    watcher.on('message', (data: Buffer) => {
      const { type, players = [] } = JSON.parse(data.toString())
      for (const { id } of players) seen.add(id)
      hasMatch ||= type === 'match'
    })
    watch(watcher, guests.slice(0, 20))
    await eventually('the watcher gets every score', () => seen.size === 20)
    reopenMatches(watcher, [honest.matchId])
    await eventually('the watcher gets the match', () => hasMatch)
    await eventually(
      'a spectator gets the match',
      async () =>
        (await callApi(eu, `GET /game/matches/${honest.matchId}/public`, undefined, honest.token)).status ===
        200,
    )
    await eventually('a move is applied', async () => (await move(honest)) === 200)
    stop.abort()

    expect(new Set(await Promise.all(floods))).toEqual(new Set([WebSocket.OPEN]))
    expect(new Set(outcomes)).toContain(outcome)
    expect(new Set(await readiness)).toEqual(new Set([200]))
    expectNoAlarm()
  })

it('[LOAD-27] a server is unhealthy while only the connections of its checks work', async () => {
  const dataConnections = new Set(link.clients)
  const count = dataConnections.size
  for (const client of dataConnections)
    client.on('data', (chunk: Buffer) => chunk.includes('readiness check') && dataConnections.delete(client))
  await eventually('both connections of the checks are known', async () => {
    await callApi(eu, 'GET /ready')
    return dataConnections.size === count - 2
  })

  link.acceptsConnections = false
  // The connections stay open, but nothing reaches Cassandra through them.
  for (const client of dataConnections) client.removeAllListeners('data')
  await eventually('eu is unhealthy', async () =>
    (await callApi(eu, 'GET /ready')).text.includes('unhealthy'),
  )

  link.acceptsConnections = true
  await eventually('a move is applied', async () => (await move(honest)) === 200)
})
