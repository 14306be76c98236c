import assert from 'node:assert/strict'
import { createHmac, randomUUID } from 'node:crypto'
import { on } from 'node:events'
import { join } from 'node:path'
import { WebSocket } from 'ws'
import type { z } from 'zod'
import { withFolderValues } from '#src/backend/storage/embedded/data-folder.ts'
import { ClusterCredentials } from '#src/backend/auth/cluster-credentials.ts'
import { generateSecret } from '#src/backend/startup/open-access.ts'
import { ClusterSecret } from '#src/backend/regions/cluster-secret.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import type { ClientMessage } from '#src/backend/live/protocol.ts'
import { regionList, type registerRequest } from '#src/backend/schemas/region.ts'
import { encodeCursor } from '#src/backend/schemas/session-list.ts'
import type { startRequest } from '#src/backend/schemas/session.ts'
import { runGamemesh } from '../e2e/gamemesh-process.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../ports.ts'
import { createEmbedded, expectRoundTrip, exportFrom } from './aftermath/transfer.ts'
import type { Suite, Target } from './harness.ts'
import { toJson, toParameter, toParameters, toQuery } from './mutations.ts'
import { Processes, type Send } from './processes.ts'
import {
  assertSamePlayer,
  bodyOf,
  type Exact,
  isAccepted,
  parseExactly,
  type Response,
} from './properties.ts'

const PLAYER_KEY = 'the secret of the login service 01'
const bearer = (token: string) => ({ authorization: `Bearer ${token}` })

/** Whatever the servers have accepted must survive an export and an import. */
async function checkTransfer(folder: string): Promise<void> {
  await using cleanup = new AsyncDisposableStack()
  const file = await exportFrom({ env: { STORAGE: 'embedded', DATA_DIR: join(folder, 'data') } }, cleanup)
  await expectRoundTrip(file, createEmbedded(cleanup))
}

/** A protected cluster of main and eu. Requests use an operator token unless they specify another token. */
async function startBackend() {
  const processes = new Processes(checkTransfer)
  const port = await freePorts(2)
  const common = {
    STORAGE: 'embedded',
    HOST: '127.0.0.1',
    LOG_LEVEL: 'warn',
    // A timeout on a busy machine would look like a failure.
    REQUEST_TIMEOUT_SECONDS: '60',
    PLAYER_KEY,
    GUESTS: 'true',
    TRUST_PROXY: '1',
  }
  const issue = async (...args: string[]) =>
    (
      await runGamemesh(['token', ...args], { folder: processes.folder, environment: common }).finished
    ).stdout.trim()
  const operator = await issue('fuzz')
  const secret = await withFolderValues(join(processes.folder, 'data'), silentLogger, (values) =>
    ClusterSecret.open(values, generateSecret(), systemRuntime(), silentLogger),
  )
  const forward = new ClusterCredentials(secret).issue('forward', 'eu')
  const serve = (at: number, more = {}) =>
    processes.start(at, ['serve'], { ...common, PORT: String(at), ...more }, bearer(operator))
  const main = await serve(port)
  const eu = await serve(port + 1, { REGION: 'eu', MAIN_SERVER_URL: `http://127.0.0.1:${port}` })
  await eventually('eu registers', async () => bodyOf(await main('GET /api/regions')).regions[0])
  const fromMain = { ...bearer(forward), 'gamemesh-forwarded': 'main' }
  return Object.assign(processes, { port, operator, main, eu, fromMain })
}

type Backend = Awaited<ReturnType<typeof startBackend>>

const LOCATION = { latitude: 52.5, longitude: 13.4 }
export const PLAYER = { score: 7, metadata: { items: [1] } }

const startBody = (id: string) =>
  ({ user_id: id, region: 'eu', latencies_ms: { eu: 24 }, location: LOCATION }) satisfies Required<
    z.input<typeof startRequest>
  >

const forwardHeaders = (id: string) => ({
  'x-request-id': id,
  'gamemesh-session-id': randomUUID(),
  'gamemesh-earlier-attempts': '1',
  'gamemesh-deadline-ms': '60000',
  'client-location': '52.5,13.4',
  traceparent: `00-${'1'.repeat(32)}-${'1'.repeat(16)}-01`,
})

function playerToken(header: unknown, claims: unknown): string {
  const signed = [header, claims].map((part) => Buffer.from(toJson(part)).toString('base64url')).join('.')
  return `${signed}.${createHmac('sha256', PLAYER_KEY).update(signed).digest('base64url')}`
}

const TOKEN_HEADER = { alg: 'HS256', typ: 'JWT', kid: 'one' }
const createClaims = (id: string) => ({ sub: id, exp: 4_000_000_000, nbf: 1, aud: 'game' })

async function newSession(server: Send, id: string): Promise<string> {
  return bodyOf(await server('POST /game/start', toJson({ user_id: id }))).session_id
}

/** Checks that an acknowledged session reads back with the fields of the response and of `expected`. */
async function isStored(reader: Send, response: Response, expected = (): object => ({})): Promise<boolean> {
  if (!isAccepted(response)) return false
  const acknowledged = bodyOf(response)
  const stored = bodyOf(await reader(`GET /game/sessions/${acknowledged.session_id}`))
  assert.deepEqual(stored, { ...stored, ...acknowledged, ...expected() })
  return true
}

/** A forwarded start may time out if the mutation gave it a short deadline. */
function hasTimedOut({ status }: Response, headers: Exact): boolean {
  return status === 503 && Number(headers['gamemesh-deadline-ms']) < 5000
}

function start(
  writer: 'main' | 'eu',
  reader: 'main' | 'eu',
  createSample: (id: string) => object,
): Target<Backend> {
  return async (backend, mutate, id) => {
    const body = toJson(mutate(createSample(id)))
    const response = await backend[writer]('POST /game/start', body)
    return isStored(backend[reader], response, () => ({ user_id: JSON.parse(body).user_id }))
  }
}

const MAX_ERROR_LENGTH = 512

/** Sends the messages. Resolves with true after a reply of type `reply`, or with false if the server rejects them. */
async function exchange(url: string, headers: Record<string, string>, messages: string[], reply: string) {
  const socket = new WebSocket(url, { headers })
  let close = ''
  socket.on('open', () => messages.forEach((message) => socket.send(message)))
  socket.on('close', (code, reason) => (close = `${code} ${reason.toString()}`))
  try {
    for await (const [data] of on(socket, 'message', { close: ['close'] })) {
      const { type, code } = JSON.parse(String(data))
      if (code === 'unsupported_message' || code === 'invalid_message') {
        assert(String(data).length < MAX_ERROR_LENGTH, 'the error is too long')
        return false
      }
      if (type === reply) return true
    }
  } finally {
    socket.terminate()
  }
  // Excludes 1011, which reports an exception, and 4429, which would stop inputs from reaching the parser.
  assert.match(close, /^440[0134] +\S/)
  return false
}

/** Each input comes from a new player, so that no limit on players or sockets applies. */
function liveMessage(
  createSample: (token: string, id: string) => { readonly type: string },
): Target<Backend> {
  return async ({ port, eu, main }, mutate, id) => {
    const token = playerToken(TOKEN_HEADER, createClaims(id))
    const sample = createSample(token, id)
    const message = toJson(mutate(sample))
    const url = `ws://127.0.0.1:${port + 1}/game/sessions/${await newSession(eu, id)}/live`
    const headers = sample.type === 'token' ? {} : bearer(token)
    const sent = JSON.parse(message)
    const isTooFarAhead = typeof sent?.write === 'number' && sent.write > Date.now() + 86_400_000
    const scoreReply = isTooFarAhead ? 'error' : 'saved'
    const reply = sent?.type === 'score' && 'write' in sent ? scoreReply : 'pong'
    if (!(await exchange(url, headers, [message, '{"type":"ping"}'], reply))) return false
    if (reply === 'saved' && sent.write > 0)
      assertSamePlayer(bodyOf(await main(`GET /game/players/${id}`)), parseExactly(message))
    return true
  }
}

/** The type check fails if a message type has no sample. Those that need a match have their targets in `matches.ts`. */
const liveMessages: Record<
  `live ${Exclude<ClientMessage['type'], 'move' | 'watch_matches'>}`,
  Target<Backend>
> = {
  'live token': liveMessage((token) => ({ type: 'token', token })),
  'live score': liveMessage(() => ({ type: 'score', ...PLAYER, write: 1 })),
  'live watch': liveMessage((_token, id) => ({ type: 'watch', players: [id] })),
  'live ping': liveMessage(() => ({ type: 'ping' })),
}

export const backend: Suite<Backend> = {
  name: 'backend',
  start: startBackend,
  targets: {
    'POST /game/start': start('main', 'eu', startBody),
    'POST /game/start at a region': start('eu', 'main', (id) => ({ user_id: id, region: 'eu' })),
    async 'POST /game/start, forwarded'({ main, eu, fromMain }, mutate, id) {
      const fields = toParameters(mutate(forwardHeaders(id))).filter(([name]) => /^[\w%-]+$/.test(name))
      const headers = Object.fromEntries(fields)
      const response = await eu('POST /game/start', toJson({ user_id: id }), { ...headers, ...fromMain })
      return !hasTimedOut(response, headers) && isStored(main, response, () => ({ user_id: id }))
    },
    'POST /api/placement/explain': async ({ main }, mutate, id) =>
      isAccepted(await main('POST /api/placement/explain', toJson(mutate(startBody(id))))),
    async 'POST /game/exit'({ main, eu }, mutate, id) {
      const body = toJson(mutate({ session_id: await newSession(eu, id) }))
      return isStored(main, await eu('POST /game/exit', body), () => ({ status: 'exited' }))
    },
    async 'POST /game/sessions/:session_id/relocate'({ main, eu }, mutate, id) {
      const body = toJson(mutate({ region: 'main' }))
      const response = await main(`POST /game/sessions/${await newSession(eu, id)}/relocate`, body)
      return isStored(eu, response, () => ({ region: JSON.parse(body).region }))
    },
    async 'POST /game/sessions/:session_id/heartbeat'({ main, eu }, mutate, id) {
      const [[, session] = []] = toParameters(mutate({ session_id: await newSession(eu, id) }))
      return isStored(main, await eu(`POST /game/sessions/${session}/heartbeat`))
    },
    async 'POST /api/regions/:region/drain'({ main }, mutate) {
      // Draining eu would relocate the sessions of other targets.
      const asia = { region: 'asia', base_url: 'http://127.0.0.1:1', draining: true }
      bodyOf(await main('POST /api/regions/register', toJson(asia)))
      const [[, region] = []] = toParameters(mutate({ region: 'asia' }))
      const response = await main(`POST /api/regions/${region}/drain`)
      return isAccepted(response) && isAccepted(await main(`DELETE /api/regions/${region}/drain`))
    },
    async 'GET /game/sessions'({ eu }, mutate, id) {
      const cursor = encodeCursor({ startedAtMs: 1, sessionId: randomUUID() })
      const query = toQuery(mutate({ user_id: id, status: 'active', limit: 5, cursor }))
      return isAccepted(await eu(`GET /game/sessions?${query}`))
    },
    'GET /game/players': async ({ eu }, mutate) =>
      isAccepted(await eu(`GET /game/players?${toQuery(mutate({ limit: 2 }))}`)),
    'GET /api/scores': async ({ eu }, mutate) =>
      isAccepted(await eu(`GET /api/scores?${toQuery(mutate({ cursor: 'YW5u' }))}`)),
    async 'PUT /game/players/:player_id'({ main, eu }, mutate, id) {
      const body = toJson(mutate({ ...PLAYER, protected_metadata: { coins: [1] } }))
      if (!isAccepted(await main(`PUT /game/players/${id}`, body))) return false
      const [stored, sent] = [bodyOf(await eu(`GET /game/players/${id}`)), parseExactly(body)]
      assertSamePlayer(stored, 'score' in sent ? sent : { ...sent, score: stored.score })
      assert.deepEqual(stored.protected_metadata ?? {}, sent.protected_metadata ?? {})
      return true
    },
    async 'DELETE /game/players/:player_id'({ main, eu }, mutate, id) {
      const path = `/game/players/${toParameter(mutate(id))}`
      await main(`PUT ${path}`, toJson(PLAYER))
      if (!isAccepted(await eu(`DELETE ${path}`))) return false
      assert.equal((await main(`GET ${path}`)).status, 404)
      return true
    },
    async 'the id of a player'({ main, eu }, mutate, id) {
      const path = `/game/players/${toParameter(mutate(id))}`
      const response = await main(`PUT ${path}`, toJson(PLAYER))
      if (!isAccepted(response)) return isAccepted(await eu(`GET ${path}`))
      assert.equal((await eu(`GET ${path}`)).body, response.body)
      return true
    },
    async 'DELETE /api/users/:user_id'({ main, eu }, mutate, id) {
      const user = toParameter(mutate(id))
      await main(`PUT /game/players/${user}`, toJson(PLAYER))
      if (!isAccepted(await eu(`DELETE /api/users/${user}`))) return false
      assert.equal((await main(`GET /game/players/${user}`)).status, 404)
      return true
    },
    async 'POST /api/regions/register'({ main }, mutate, id) {
      // Port 1 rejects connections, and a draining server gets no starts from the other targets.
      const sample: Required<z.input<typeof registerRequest>> = {
        region: 'us',
        instance: 'one',
        base_url: `http://127.0.0.1:1/${id}`,
        player_url: 'http://127.0.0.1:1',
        interval_seconds: 30,
        capacity: 10,
        active_sessions: 1,
        counted_at: 1,
        draining: true,
        location: LOCATION,
      }
      const body = toJson(mutate(sample))
      if (!isAccepted(await main('POST /api/regions/register', body))) return false
      const { region, instance = 'default', base_url, capacity, location } = parseExactly(body)
      const { regions } = regionList.parse(bodyOf(await main('GET /api/regions')))
      const stored = regions.find((one) => one.region === region && one.instance === instance)
      assert.deepEqual(
        [stored?.base_url, stored?.capacity, stored?.location?.latitude, stored?.location?.longitude],
        [base_url, capacity, location?.latitude, location?.longitude],
      )
      return true
    },
    async 'the header of a player token'({ eu }, mutate, id) {
      const token = playerToken(mutate(TOKEN_HEADER), createClaims(id))
      return isAccepted(await eu(`GET /game/sessions?user_id=${id}`, undefined, bearer(token)))
    },
    async 'the claims of a player token'({ eu }, mutate, id) {
      const token = playerToken(TOKEN_HEADER, mutate(createClaims(id)))
      return isAccepted(await eu(`GET /game/sessions?user_id=${id}`, undefined, bearer(token)))
    },
    async 'POST /game/guests'({ main, eu }, mutate, id) {
      const claims = mutate({ ...createClaims(`guest-${id}`), gamemesh_guest: true })
      const response = await eu('POST /game/guests', undefined, bearer(playerToken(TOKEN_HEADER, claims)))
      if (!isAccepted(response)) return false

      const { sub, gamemesh_guest } = JSON.parse(toJson(claims))
      const renewed = bodyOf(await main('POST /game/guests', undefined, bearer(bodyOf(response).token)))
      assert.deepEqual([renewed.user_id, gamemesh_guest], [sub, true])
      return true
    },
    ...liveMessages,
    async 'console socket'({ port, operator }, mutate) {
      const message = toJson(mutate({ token: operator, views: false }))
      const messages = [message, toJson({ token: operator })]
      if (!(await exchange(`ws://127.0.0.1:${port}/api/console`, {}, messages, 'cluster'))) return false
      // An invalid message must close the socket instead of being ignored.
      const { token = operator, views = false } = JSON.parse(message)
      assert.deepEqual([message[0], token, typeof views], ['{', operator, 'boolean'])
      return true
    },
  },
}
