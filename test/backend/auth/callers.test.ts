import { readFileSync } from 'node:fs'
import { describe, expect, it } from '@jest/globals'
import { createSigner } from 'fast-jwt'
import { contentOf, rowOfServer, type SignedServer } from '../../../src/backend/regions/server-registry.ts'
import { clusterCredentials } from '../../support/cluster-credentials.ts'
import { regionServer } from '../../support/region-server.ts'
import { MESH_OF_ONE } from '../../support/servers-of-one-store.ts'
import { JSON_HEADERS, post, send, SESSION_ID } from '../api/fixture.ts'
import { Client } from '../live/feeds-fixture.ts'
import { newMain } from '../composed-main.ts'

const KEY = 'the secret of the login service 01'
const main = newMain({}, KEY)
const proofs = clusterCredentials()
const exp = Math.floor(main.nowMs() / 1000) + 600
const player = (claims: object, key = KEY) =>
  createSigner({ key, algorithm: 'HS256', noTimestamp: true })({ sub: 'alice', exp, ...claims })
const unsigned = ['{"alg":"none"}', `{"sub":"alice","exp":${exp}}`, '']
  .map((part) => Buffer.from(part).toString('base64url'))
  .join('.')

/** Each kind of caller: what it sends, and what it counts as. */
const CALLERS: ReadonlyArray<readonly [who: string, token: string | undefined, kind: string | undefined]> = [
  ['nobody', undefined, undefined],
  ['garbage', 'garbage', undefined],
  ['an expired player', player({ exp: exp - 3_600 }), undefined],
  ['a player signed by another service', player({}, 'the secret of another service 0123'), undefined],
  ['an unsigned player', unsigned, undefined],
  ['an operator of another cluster', clusterCredentials('another').prove('operator', 'eve'), undefined],
  ['main of another region', proofs.prove('forward', 'us'), undefined],
  ['a player', player({}), 'player'],
  ['a region', proofs.prove('register', 'eu'), 'region'],
  ['main', proofs.prove('forward', 'main'), 'main'],
  ['an operator', proofs.prove('operator', 'bob'), 'operator'],
  ['a reading operator', proofs.prove('reader', 'bob'), 'reader'],
]

interface Operation {
  readonly method: string
  readonly path: string
  readonly callers: readonly string[] | undefined
}

const { json } = await send(main.application, 'GET', '/openapi.json')
const { paths } = json as { paths: Record<string, Record<string, { 'x-callers'?: string[] }>> }
const described = Object.entries(paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, operation]) => [path, method, operation] as const),
)
const operations: Operation[] = described.map(([path, method, operation]) => ({
  method: method.toUpperCase(),
  path: path.replace('{session_id}', '550e8400-e29b-41d4-a716-446655440000').replace('{player_id}', 'alice'),
  callers: operation['x-callers'],
}))

/** The answer to a caller that gets past the check differs by route; only the refusals of the check count here. */
function expectedRejection({ method, callers }: Operation, kind: string | undefined): number | undefined {
  if (!callers) return undefined
  if (kind === undefined) return 401
  if (kind === 'reader') return callers.includes('operator') && method === 'GET' ? undefined : 403
  return callers.includes(kind) ? undefined : 403
}

describe('every route of a protected server', () => {
  it('[ACC-14] is described with its callers', () => {
    expect(operations.length).toBeGreaterThan(8)
    expect(operations.filter(({ callers }) => !callers).map(({ path }) => path)).toEqual([
      '/game/regions',
      '/health',
      '/ready',
      '/metrics',
      '/openapi.json',
    ])
  })

  it('[ACC-14] stands with its callers in docs/access.md', () => {
    const page = readFileSync(new URL('../../../docs/access.md', import.meta.url), 'utf8')
    const rows = described.map(([path, method, operation]) => {
      const callers = operation['x-callers']?.join(', ') ?? 'everyone'
      return `| \`${method.toUpperCase()} ${path}\` | ${callers} |`
    })
    expect(page).toContain(`|---|---|\n${rows.join('\n')}\n\n`)
  })

  it.each(CALLERS)('[ACC-9] accepts or refuses %s as it is described', async (_who, token, kind) => {
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
    for (const operation of operations) {
      const { method, path } = operation
      const body = method === 'GET' ? {} : { headers: { ...JSON_HEADERS, ...headers }, body: '{}' }
      const response = await send(main.application, method, path, { headers, ...body })
      const rejection = [401, 403].includes(response.status) ? response.status : undefined
      expect([method, path, rejection]).toEqual([method, path, expectedRejection(operation, kind)])
    }
  })

  it.each(CALLERS)(
    '[CON-4] of the console, which is not described, accepts or refuses %s',
    async (_who, token, kind) => {
      const sent: unknown[] = []
      const { application } = newMain({}, KEY, {
        demo: {
          state: {
            down: [],
            players: [],
            answers: 0,
            unanswered: 0,
            lost: 0,
            moved: 0,
            longestPauseMs: 0,
            answerTimes: [],
          },
          onEvent: () => {},
          send: (command) => void sent.push(command),
        },
      })
      const headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
      const rejection = kind === undefined ? 401 : 403
      const pressed = await post(application, '/api/demo', { do: 'kill', region: 'eu' }, headers)
      expect([pressed.status, sent.length]).toEqual(kind === 'operator' ? [200, 1] : [rejection, 0])
      // A WebSocket without a token is let in, to send it as its first message.
      const isAllowed = token === undefined || ['operator', 'reader', 'region'].includes(kind ?? '')
      const opened = await send(application, 'GET', '/api/console', { headers, isUpgrade: true })
      expect(opened.status).toBe(isAllowed ? 101 : rejection)
    },
  )
})

describe('a player', () => {
  const headers = { authorization: `Bearer ${player({})}` }
  const other = { authorization: `Bearer ${player({ sub: 'mallory' })}` }

  it('[ACC-9] starts, reads and ends only own sessions', async () => {
    const started = await post(main.application, '/game/start', { user_id: 'alice' }, headers)
    expect(started.status).toBe(201)
    const { session_id: id } = started.json as { session_id: string }
    expect((await post(main.application, '/game/start', { user_id: 'alice' }, other)).status).toBe(403)
    expect((await send(main.application, 'GET', `/game/sessions/${id}`, { headers: other })).status).toBe(404)
    expect((await post(main.application, `/game/sessions/${id}/heartbeat`, {}, other)).status).toBe(404)
    expect((await post(main.application, '/game/exit', { session_id: id }, other)).status).toBe(404)
    expect(
      (await send(main.application, 'GET', '/game/sessions?user_id=alice', { headers: other })).status,
    ).toBe(403)
    const region = '/game/sessions?region=main&status=active'
    expect((await send(main.application, 'GET', region, { headers })).status).toBe(403)
    expect((await send(main.application, 'GET', `/game/sessions/${id}`, { headers })).status).toBe(200)
    expect((await post(main.application, '/game/exit', { session_id: id }, headers)).status).toBe(200)
  })

  it('[ACC-10] cannot choose the id of a session by the headers with which main does', async () => {
    const { application } = newMain({}, KEY)
    const forwarded = { 'gamemesh-forwarded': 'main', 'gamemesh-session-id': SESSION_ID }
    const own = await post(application, '/game/start', { user_id: 'alice' }, { ...forwarded, ...headers })
    expect(own.status).toBe(201)
    expect(own.json['session_id']).not.toBe(SESSION_ID)
    const fromMain = { ...forwarded, authorization: `Bearer ${proofs.prove('forward', 'main')}` }
    const placed = await post(application, '/game/start', { user_id: 'bob' }, fromMain)
    expect([placed.status, placed.json['session_id']]).toEqual([201, SESSION_ID])
  })

  it('[HTTP-45] has a limited number of requests a second, and operators have not', async () => {
    const sendAs = (authorization: string) =>
      Promise.all(
        Array.from({ length: 110 }, () =>
          send(main.application, 'GET', '/game/players/carol', { headers: { authorization } }),
        ),
      )
    const refused = (await sendAs(`Bearer ${player({ sub: 'carol' })}`)).filter(
      ({ status }) => status !== 404,
    )
    expect(refused).toHaveLength(10)
    expect(refused[0]).toMatchObject({ status: 429, json: { code: 'rate_limited' } })
    expect(refused[0]?.headers['retry-after']).toBe('1')
    const answers = await sendAs(`Bearer ${proofs.prove('operator', 'bob')}`)
    expect(answers.every(({ status }) => status === 404)).toBe(true)
  })

  it.each([
    ['the leaderboard', 'GET', '/game/players', '', 4],
    ['the top ten', 'GET', '/game/players?limit=10', '', 33],
    ['a list of sessions', 'GET', '/game/sessions?user_id=alice', '', 9],
    ['a body of 9 KiB', 'PUT', '/game/players/alice', '{"score":1}'.padEnd(9 * 1024), 10],
  ])('[HTTP-45] pays more for %s', async (_what, method, target, body, expected) => {
    const { application } = newMain({}, KEY)
    const request = { headers: { ...JSON_HEADERS, ...headers }, body }
    let accepted = 0
    while (accepted < 100 && (await send(application, method, target, request)).status === 200) accepted += 1
    expect(accepted).toBe(expected)
  })

  it('[HTTP-45] has one rate limit for requests and socket messages', async () => {
    const { application } = newMain({}, KEY)
    const started = await post(application, '/game/start', { user_id: 'alice' }, headers)
    const target = `/game/sessions/${String(started.json['session_id'])}/live`
    const readBody = async () => new Uint8Array()
    const { accept } = await application.handle({ method: 'GET', target, headers, isUpgrade: true, readBody })
    const client = new Client()
    client.listener = accept?.(client)
    for (let sent = 0; sent < 4; sent++) client.say({ type: 'watch', players: 'all' })
    expect(client.closed).toBeUndefined()
    expect((await send(application, 'GET', '/game/players', { headers })).status).toBe(429)
  })
})

describe('a region', () => {
  it.each([
    ['a protected', KEY],
    ['an open', undefined],
  ])('[ACC-9] registers no other region at %s main', async (_which, key) => {
    const { application } = newMain({}, key)
    const headers = { authorization: `Bearer ${proofs.prove('register', 'eu')}` }
    const register = (region: string) =>
      post(application, '/api/regions/register', { region, base_url: 'http://localhost:1' }, headers)
    expect(await register('us')).toMatchObject({ status: 403, json: { code: 'forbidden' } })
    expect((await register('eu')).status).toBe(200)
    expect((await send(application, 'GET', '/game/regions')).json).toEqual({ regions: [{ region: 'eu' }] })
  })
})

describe('a server that has not proved itself', () => {
  it('[ACC-11] is named to players only in a region without one that has', async () => {
    const { application } = newMain()
    for (const region of ['asia', 'eu', 'us']) {
      const unauthenticated = {
        region,
        instance: '0',
        base_url: 'http://x:1',
        player_url: 'https://stranger.example',
      }
      expect((await post(application, '/api/regions/register', unauthenticated)).status).toBe(200)
    }
    for (const authenticated of [{ region: 'eu', player_url: 'https://eu.example' }, { region: 'us' }]) {
      const headers = { authorization: `Bearer ${proofs.prove('register', authenticated.region)}` }
      await post(
        application,
        '/api/regions/register',
        { ...authenticated, base_url: 'http://localhost:1' },
        headers,
      )
    }
    expect((await send(application, 'GET', '/game/regions')).json).toEqual({
      regions: [
        { region: 'asia', url: 'https://stranger.example' },
        { region: 'eu', url: 'https://eu.example' },
        { region: 'us' },
      ],
    })
  })

  it.each([
    ['counts for an open main', undefined, ['asia', 'eu']],
    ['does not count for a protected main', KEY, ['eu']],
  ])('[ACC-11] and is still in the book %s', async (_what, key, regions) => {
    const servers = [regionServer('asia', { isProven: false }), regionServer('eu')].map(
      (server): SignedServer => ({
        name: `${server.region}/default`,
        facts: { ...server, role: 'regional' },
        registered: { at: 'main', atMs: 0 },
      }),
    )
    const server = newMain({}, key, {
      registry: {
        read: async () => contentOf(servers.map(rowOfServer)),
        sign: async () => {},
        put: async () => {},
      },
      openMesh: async () => MESH_OF_ONE,
    })
    server.start()
    await server.advance(1_000)
    const listed = await send(server.application, 'GET', '/game/regions')
    expect(listed.json).toEqual({ regions: regions.map((region) => ({ region })) })
  })
})

describe('an open cluster', () => {
  it.each([
    ['127.0.0.1', undefined, 404],
    ['0.0.0.0', undefined, 401],
    ['0.0.0.0', proofs.prove('reader', 'bob'), 403],
    ['0.0.0.0', proofs.prove('operator', 'bob'), 404],
  ])('[ACC-20] lets operators move sessions at %s with the token %s: %d', async (host, token, status) => {
    const { application } = newMain({ host })
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
    const path = '/game/sessions/550e8400-e29b-41d4-a716-446655440000/move'
    expect((await post(application, path, { region: 'main' }, headers)).status).toBe(status)
  })
})

describe('an operator', () => {
  it('[ACC-19] is named in the log line of each change', async () => {
    const headers = { authorization: `Bearer ${proofs.prove('operator', 'bob')}` }
    await post(
      main.application,
      '/api/regions/register',
      { region: 'asia', base_url: 'http://localhost:1' },
      headers,
    )
    expect(main.lines.at(-1)).toMatchObject({ level: 'info', path: '/api/regions/register', operator: 'bob' })
  })
})
