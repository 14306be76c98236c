import { randomUUID } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { INITIAL_COOLDOWN_MS } from '#src/backend/regions/dispatch/breakers.ts'
import { CONFIG } from '#support/backend/composed-main.ts'
import { eventually } from '#support/eventually.ts'
import { FaultyRegions } from './faulty-regions.ts'
import {
  type Behavior,
  type ForwardedStart,
  JSON_TYPE,
  PROBLEM_TYPE,
  rawResponse,
  respondWith,
} from './stub-region.ts'

/** Must match the circuit breaker's threshold. */
const FAILURES_UNTIL_OPEN = 5

let fleet: FaultyRegions

beforeAll(async () => {
  fleet = await FaultyRegions.start()
})

afterAll(() => fleet.close())

let users = 0
function newUser(): string {
  users += 1
  return `user-${users}`
}

const sessionOf = ({ userId, sessionId = randomUUID() }: ForwardedStart, overrides: object = {}) => ({
  session_id: sessionId,
  user_id: userId,
  region: 'eu',
  started_at: '2026-01-01T00:00:00.000Z',
  status: 'active',
  ...overrides,
})
const problem = (status: number, overrides: object = {}) => ({
  type: 'urn:gamemesh:problem:conflict',
  title: 'Conflict',
  status,
  detail: 'no',
  code: 'conflict',
  request_id: 'region-1',
  ...overrides,
})
const raw =
  (...pieces: (string | Buffer)[]): Behavior =>
  (_start, socket) => {
    for (const piece of pieces) socket.write(piece)
  }
const endless =
  (head: string, piece: string): Behavior =>
  (_start, socket) => {
    socket.write(head)
    const more = () => {
      while (!socket.destroyed && socket.write(piece));
      if (!socket.destroyed) socket.once('drain', more)
    }
    more()
  }
const valid = rawResponse(201, JSON_TYPE, JSON.stringify(sessionOf({ userId: 'x' } as ForwardedStart)))

describe('a start request fails over to the next region', () => {
  it.each<[string, string, Behavior]>([
    ['closes the connection without a response', 'unreachable', (_start, socket) => void socket.end()],
    [
      'resets the connection without a response',
      'unreachable',
      (_start, socket) => void socket.resetAndDestroy(),
    ],
    ['never answers', 'timeout', () => {}],
    ['stalls in the headers', 'timeout', raw(valid.slice(0, 30))],
    ['stalls in the body', 'timeout', raw(valid.slice(0, -20))],
    ['sends 102 Processing repeatedly', 'timeout', raw('HTTP/1.1 102 Processing\r\n\r\n'.repeat(50))],
    [
      'closes the connection in the middle of the body',
      'unreachable',
      (_start, socket) => void socket.end(valid.slice(0, -20)),
    ],
    [
      'resets the connection in the middle of the body',
      'unreachable',
      (_start, socket) => {
        socket.write(valid.slice(0, -20), () => socket.resetAndDestroy())
      },
    ],
    ['does not speak HTTP', 'unreachable', raw('SSH-2.0-OpenSSH_9.2\r\n')],
    ['sends random bytes', 'unreachable', raw(Buffer.from([0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3]))],
    [
      'switches to another protocol',
      'unreachable',
      raw('HTTP/1.1 101 X\r\nupgrade: x\r\nconnection: upgrade\r\n\r\n'),
    ],
    ['sends an invalid status', 'unreachable', respondWith('9999', '{}')],
    [
      'sends two Content-Length headers',
      'unreachable',
      raw('HTTP/1.1 200 X\r\ncontent-length: 2\r\ncontent-length: 5\r\n\r\n{}'),
    ],
    ['sends endless headers', 'unreachable', endless('HTTP/1.1 200 X\r\n', `x: ${'y'.repeat(1000)}\r\n`)],
    ['sends an endless body', 'unreachable', endless('HTTP/1.1 200 X\r\n\r\n', ' '.repeat(65_536))],
    ['announces a huge body', 'unreachable', respondWith(201, JSON.stringify('x'.repeat(1_000_000)))],
    ['sends malformed JSON', 'invalid_response', respondWith(201, '{"session_id":')],
    [
      'sends compressed JSON',
      'invalid_response',
      (start, socket) => {
        const body = gzipSync(JSON.stringify(sessionOf(start)))
        socket.write(
          rawResponse(
            201,
            { ...JSON_TYPE, 'content-encoding': 'gzip', 'content-length': String(body.length) },
            '',
          ),
        )
        socket.end(body)
      },
    ],
    ['sends an empty body', 'invalid_response', respondWith(200, '')],
    ['sends an array', 'invalid_response', respondWith(200, () => [])],
    [
      'sends HTML with 200',
      'invalid_response',
      respondWith(200, '<p>Welcome</p>', { 'content-type': 'text/html' }),
    ],
    [
      'labels its JSON as text',
      'invalid_response',
      respondWith(201, sessionOf, { 'content-type': 'text/plain' }),
    ],
    ['omits the Content-Type', 'invalid_response', respondWith(201, sessionOf, {})],
    [
      "sends another user's session",
      'invalid_response',
      respondWith(200, (start) => sessionOf(start, { user_id: 'other' })),
    ],
    [
      'creates the session with another ID',
      'invalid_response',
      respondWith(201, (start) => sessionOf(start, { session_id: randomUUID() })),
    ],
    [
      'sends an invalid session ID',
      'invalid_response',
      respondWith(201, (start) => sessionOf(start, { session_id: '../../etc' })),
    ],
    [
      'omits a field',
      'invalid_response',
      respondWith(201, (start) => sessionOf(start, { status: undefined })),
    ],
    [
      'rejects the start in plain text',
      'invalid_response',
      respondWith(409, 'conflict', { 'content-type': 'text/plain' }),
    ],
    [
      'sends an inconsistent rejection',
      'invalid_response',
      respondWith(409, () => problem(400), PROBLEM_TYPE),
    ],
    ['is full', 'full', respondWith(429, () => problem(429), PROBLEM_TYPE)],
    ...[202, 204, 206, 302, 304, 401, 403, 404, 413, 500, 502, 503, 599].map(
      (status): [string, string, Behavior] => [
        `answers ${status}`,
        'rejected',
        respondWith(status, status === 204 || status === 304 ? '' : sessionOf, {
          ...JSON_TYPE,
          location: 'http://127.0.0.1:1/',
        }),
      ],
    ),
  ])('[FWD-4] when the first region %s (%s)', async (_, reason, behavior) => {
    const stub = await fleet.stub(behavior)
    const user = newUser()
    const { status, body } = await (reason === 'timeout'
      ? fleet.startAndTimeOut(stub, user)
      : fleet.start({ user_id: user, region: stub.region }))
    expect({ status, body }).toMatchObject({
      status: 201,
      body: { user_id: user, region: 'eu', status: 'active' },
    })
    expect(stub.requests).toHaveLength(1)
    expect(body['session_id']).toBe(stub.requests[0]?.sessionId)
    expect(await fleet.sessionsOf(user)).toEqual([body])
    const labels = { to_region: stub.region, result: reason }
    expect(await fleet.metric('gamemesh_forwarded_starts_total', labels)).toBe(1)
    await stub.close()
  })

  it('[FWD-4] when the first region is unreachable', async () => {
    const stub = await fleet.stub(() => {})
    await stub.close()
    const user = newUser()
    // The stub's port is now closed, and no other test will listen on it.
    expect(await fleet.start({ user_id: user, region: stub.region })).toMatchObject({
      status: 201,
      body: { region: 'eu' },
    })
    expect(await fleet.sessionsOf(user)).toHaveLength(1)
  })

  it('[FWD-4] within its deadline when several regions fail in a row', async () => {
    const stubs = await Promise.all(
      ['a', 'b', 'c', 'd'].map((instance) => fleet.stub(() => {}, 'silent', instance)),
    )
    const user = newUser()
    const response = fleet.start({ user_id: user, region: 'silent' })

    for (let attempt = 1; attempt <= stubs.length; attempt++) {
      await eventually(
        'main tries another server',
        () => stubs.flatMap(({ requests }) => requests).length === attempt,
      )
      await fleet.main.advance(CONFIG.requestTimeoutMs / 2 ** attempt)
    }
    expect(await response).toMatchObject({ status: 201, body: { region: 'eu' } })
    expect(await fleet.sessionsOf(user)).toHaveLength(1)
  })
})

describe('the main server', () => {
  it.each([
    ['7', '7'],
    ['soon', null],
    ['Wed, 21 Oct 2026 07:28:00 GMT', null],
  ])(
    "[FWD-8] relays a region's rejection with its Retry-After (%s), but no other headers",
    async (sent, passed) => {
      const headers = { ...PROBLEM_TYPE, 'retry-after': sent, 'set-cookie': 'a=b', server: 'region' }
      const stub = await fleet.stub(respondWith(409, () => problem(409), headers))
      const response = await fleet.start(
        { user_id: newUser(), region: stub.region },
        { 'x-request-id': 'caller-7', traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01` },
      )
      expect(response).toMatchObject({ status: 409, body: problem(409) })
      expect(response.headers.get('retry-after')).toBe(passed)
      expect(response.headers.get('x-request-id')).toBe('caller-7')
      expect(response.headers.get('content-type')).toBe('application/problem+json; charset=utf-8')
      for (const name of ['set-cookie', 'server']) expect(response.headers.get(name)).toBeNull()
      expect(stub.requests[0]?.headers).toMatchObject({
        'x-request-id': 'caller-7',
        'gamemesh-forwarded': 'main',
      })
      expect(stub.requests[0]?.headers['traceparent']).toContain('a'.repeat(32))
    },
  )
})

describe("a region's circuit breaker", () => {
  const changes = (region: string, state: string) =>
    fleet.metric('gamemesh_breaker_changes_total', { to_region: region, state })

  const left = (region: string) => fleet.metric('gamemesh_breakers_open', { to_region: region })

  it('[FWD-5] opens after failures, allows one trial request after a cooldown, and closes if the trial succeeds', async () => {
    const stub = await fleet.stub(respondWith(500, 'broken'))
    const request = () => fleet.start({ user_id: newUser(), region: stub.region })
    for (let index = 0; index < FAILURES_UNTIL_OPEN; index++)
      expect((await request()).body['region']).toBe('eu')
    expect(await changes(stub.region, 'open')).toBe(1)
    expect(await left(stub.region)).toBe(1)
    const requestMany = async () => {
      const responses = await Promise.all(Array.from({ length: 20 }, request))
      expect(new Set(responses.map(({ status }) => status))).toEqual(new Set([201]))
    }
    await requestMany()
    expect(stub.requests).toHaveLength(FAILURES_UNTIL_OPEN)

    await fleet.main.advance(INITIAL_COOLDOWN_MS)
    await requestMany()
    expect(stub.requests).toHaveLength(FAILURES_UNTIL_OPEN + 1)
    expect([await changes(stub.region, 'half-open'), await changes(stub.region, 'open')]).toEqual([1, 2])

    stub.behavior = respondWith(201, sessionOf)
    await fleet.main.advance(2 * INITIAL_COOLDOWN_MS)
    await request()
    expect(await changes(stub.region, 'closed')).toBe(1)
    expect(await left(stub.region)).toBe(0)
    const before = stub.requests.length
    await request()
    expect(stub.requests).toHaveLength(before + 1)
  })

  it("[FWD-5] does not affect the region's other servers", async () => {
    const stub = await fleet.stub(respondWith(500, 'broken'))
    const other = await fleet.stub(respondWith(201, sessionOf), stub.region, 'i1')
    for (let index = 0; index < FAILURES_UNTIL_OPEN * 2; index++)
      expect((await fleet.start({ user_id: newUser(), region: stub.region })).status).toBe(201)
    expect(await changes(stub.region, 'open')).toBeGreaterThan(0)
    expect(other.requests).toHaveLength(FAILURES_UNTIL_OPEN * 2)
  })

  it('[FWD-5] does not open when the region is full or rejects a start request', async () => {
    for (const behavior of [respondWith(429, ''), respondWith(409, () => problem(409), PROBLEM_TYPE)]) {
      const stub = await fleet.stub(behavior)
      for (let index = 0; index < FAILURES_UNTIL_OPEN * 2; index++)
        await fleet.start({ user_id: newUser(), region: stub.region })
      expect(stub.requests).toHaveLength(FAILURES_UNTIL_OPEN * 2)
      expect(await changes(stub.region, 'open')).toBe(0)
    }
  })
})
