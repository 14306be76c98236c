// Guests repeat each large read and write about as often as their rate limits allow, at a region that is far from Cassandra.
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import http from 'node:http'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, beforeEach, expect, it } from '@jest/globals'
import { WebSocket } from 'ws'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import { callApi } from '#support/call-api.ts'
import { emptyKeyspace, testHosts, type TestKeyspace } from '#support/cassandra/keyspaces.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import type { ServerProcess } from '#support/server-process.ts'
import { SlowLink } from '#support/slow-link.ts'

const PLAYER_KEY = 'the-player-key-of-the-slow-link-test'
const FLOOD_MS = 20_000
const MATCHES_PER_LIST = 45
const MOVES_PER_LOG_PAGE = 34
/** Each character takes three bytes. */
const FULL_METADATA = { note: '€'.repeat(4_000) }
const RULES = `export const view = () => ({})
export const reduce = () => ({ state: { padding: '.'.repeat(16_000) }, log: [{ data: '.'.repeat(3_900) }] })`

interface Player {
  readonly userId: string
  readonly token: string
  readonly sessionId: string
  readonly matchPath: string
}

interface Flood {
  readonly name: string
  readonly guestCount: number
  readonly intervalMs: number
  readonly send: (guest: Player, socket: WebSocket) => unknown
}

const link = new SlowLink()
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
  guests = await Promise.all(Array.from({ length: 100 }, createGuest))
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

async function createGuest(): Promise<Player> {
  const { user_id: userId, token } = await callMain('POST /game/guests')
  return createPlayer(userId, token)
}

async function createPlayer(userId: string, token: string): Promise<Player> {
  const { session_id: sessionId } = await callMain('POST /game/start', { user_id: userId }, token)
  await callMain(`PUT /game/players/${userId}`, { protected_metadata: FULL_METADATA }, operatorToken)
  await callMain(`PUT /game/players/${userId}`, { score: 1, metadata: FULL_METADATA }, token)
  return { userId, token, sessionId, matchPath: await startMatch(userId, 1) }
}

async function startMatch(userId: string, number: number): Promise<string> {
  const ticket = { queue: 'solo', lobby: 'new', number }
  const { match } = await callMain(`PUT /game/players/${userId}/ticket`, ticket, operatorToken)
  const path = `/game/matches/${match.match_id}`
  if (match.status === 'lobby') await callMain(`POST ${path}/start`, {}, operatorToken)
  return path
}

async function fillList({ userId }: Player): Promise<void> {
  for (let number = 2; number <= MATCHES_PER_LIST; number++) await startMatch(userId, number)
}

async function fillLog({ matchPath, token }: Player): Promise<void> {
  for (let version = 0; version < MOVES_PER_LOG_PAGE; version++)
    await Promise.all([
      callMain(`POST ${matchPath}/moves`, { move: 1, state_version: version }, token),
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
async function get(path: string, { token }: Player, signal?: AbortSignal): Promise<void> {
  const request = http.get(eu.url + path, { headers: { authorization: `Bearer ${token}` }, signal })
  // An abandoned request can also fail after its response has begun.
  request.on('error', () => {})
  const [response] = await once(request, 'response')
  await once(response.resume(), 'close')
}

const move = ({ matchPath, token }: Player) =>
  callApi(eu, `POST ${matchPath}/moves`, { move: 1, state_version: 0 }, token)

const watch = (socket: WebSocket, players: readonly Player[]) =>
  socket.send(JSON.stringify({ type: 'watch', players: players.map(({ userId }) => userId) }))

const FLOODS: Flood[] = [
  { name: 'watch 100 players', guestCount: 12, intervalMs: 600, send: (_, socket) => watch(socket, guests) },
  {
    name: 'watch 100 players',
    guestCount: 100,
    intervalMs: 3_000,
    send: (_, socket) => watch(socket, guests),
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
    name: 'read a log',
    guestCount: 40,
    intervalMs: 200,
    send: (guest) => get(`${guest.matchPath}/log`, guest),
  },
  {
    name: 'abandon reads of a log',
    guestCount: 40,
    intervalMs: 200,
    send: (guest) => get(`${guest.matchPath}/log`, guest, AbortSignal.timeout(1_000)),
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

for (const { name, guestCount, intervalMs, send } of FLOODS)
  it(`[LOAD-27] a distant server stays healthy and serves others while ${guestCount} guests ${name}`, async () => {
    using stack = new DisposableStack()
    const logStart = eu.log().length
    const stop = stack.adopt(new AbortController(), (controller) => controller.abort())
    const watcher = await openSocket(honest, stack)
    const floods = guests.slice(0, guestCount).map(async (guest) => {
      const socket = await openSocket(guest, stack)
      await repeat(intervalMs, stop.signal, () => send(guest, socket))
      return socket.readyState
    })
    const readiness = repeat(500, stop.signal, async () => (await callApi(eu, 'GET /ready')).status)
    const expectNoAlarm = () =>
      expect(
        eu
          .log()
          .slice(logStart)
          .match(/is unhealthy.*|clocks were paused.*/g),
      ).toBeNull()

    await sleep(FLOOD_MS)
    expectNoAlarm()

    // The flood lasts until the honest player has been served.
    const seen = new Set<string>()
    watcher.on('message', (data: Buffer) => {
      for (const { id } of JSON.parse(data.toString()).players ?? []) seen.add(id)
    })
    watch(watcher, guests.slice(0, 20))
    await eventually('the watcher gets every score', () => seen.size === 20)
    await eventually('a move is applied', async () => (await move(honest)).status === 200)
    stop.abort()

    expect(new Set(await Promise.all(floods))).toEqual(new Set([WebSocket.OPEN]))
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
  await eventually('a move is applied', async () => (await move(honest)).status === 200)
})
