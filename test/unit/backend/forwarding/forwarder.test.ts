import { describe, expect, it } from '@jest/globals'
import { DeadlineExceededError } from '#src/base/errors.ts'
import { RegionUnreachableError } from '#src/backend/regions/errors.ts'
import { Forwarder } from '#src/backend/forwarding/forwarder.ts'
import type {
  IncomingResponse,
  OutgoingRequest,
  RegionClient,
  StartAttempt,
} from '#src/backend/regions/ports.ts'
import { clusterCredentials } from '#support/cluster-credentials.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { regionServer } from '#support/region-server.ts'
import { requestContext } from '#support/request-context.ts'

const SESSION_ID = '550e8400-e29b-41d4-a716-446655440000'

const eu = regionServer('eu', { baseUrl: 'http://eu:8081' })
const request: StartAttempt = {
  userId: 'ann',
  sessionId: SESSION_ID,
  idFrom: 'here',
  mayRepeat: false,
  forwardedBody: { user_id: 'ann', region: 'eu' },
  earlierAttempts: 0,
}
const session = {
  session_id: SESSION_ID,
  user_id: 'ann',
  region: 'eu',
  started_at: '2026-01-01T00:00:00.000Z',
  status: 'active',
}
const problem = {
  type: 'urn:gamemesh:problem:invalid_request',
  title: 'The request is not valid',
  status: 400,
  detail: 'user_id must be a string',
  code: 'invalid_request',
  request_id: 'test-request',
}

function json(status: number, body: unknown, headers: Record<string, string> = {}): IncomingResponse {
  const type = status >= 400 ? 'application/problem+json' : 'application/json'
  return {
    status,
    headers: { 'content-type': type, ...headers },
    body: typeof body === 'string' ? body : JSON.stringify(body),
  }
}

async function forward(reply: IncomingResponse | Error, change: Partial<StartAttempt> = {}, target = eu) {
  const { runtime } = manualRuntime()
  const sent: OutgoingRequest[] = []
  const client: RegionClient = {
    async send(outgoing) {
      sent.push(outgoing)
      if (reply instanceof Error) throw reply
      return reply
    },
    close: async () => {},
  }
  const forwarder = new Forwarder(client, 'main', clusterCredentials())
  const trace = { traceparent: '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01', tracestate: 'a=b' }
  const result = await forwarder.forwardStart(
    target,
    { ...request, ...change },
    { ...requestContext(runtime), trace },
  )
  return { result, outgoing: sent[0] }
}

describe('forwarding a start request', () => {
  it('[FWD-7] sends the request ID, trace context, session ID, remaining time and forwarding header', async () => {
    const { outgoing } = await forward(json(201, session))
    expect(outgoing?.url).toBe('http://eu:8081/game/start')
    expect(JSON.parse(outgoing?.body ?? '')).toEqual({ user_id: 'ann', region: 'eu' })
    expect(outgoing?.headers).toEqual({
      'content-type': 'application/json',
      authorization: `Bearer ${clusterCredentials().issue('forward', 'eu')}`,
      'x-request-id': 'test-request',
      'gamemesh-forwarded': 'main',
      'gamemesh-deadline-ms': '5000',
      'gamemesh-session-id': SESSION_ID,
      traceparent: '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01',
      tracestate: 'a=b',
    })
  })

  it('[ACC-11] does not send credentials to an unauthenticated server', async () => {
    const { result, outgoing } = await forward(json(201, session), {}, { ...eu, isAuthenticated: false })
    expect(result.kind).toBe('responded')
    expect(outgoing?.headers).not.toHaveProperty('authorization')
  })

  it("[FWD-7] sends the client's idempotency key instead of a session ID", async () => {
    const { outgoing } = await forward(json(201, session), { idempotencyKey: 'k1' })
    expect(outgoing?.headers['idempotency-key']).toBe('k1')
    expect(outgoing?.headers).not.toHaveProperty('gamemesh-session-id')
  })

  it.each([200, 201] as const)('[FWD-8] accepts a session with status %d', async (status) => {
    const { result } = await forward(json(status, session))
    expect(result).toEqual({
      kind: 'responded',
      response: { status, body: session, contentType: 'application/json' },
    })
  })

  it.each([
    [201, { ...session, added: { later: [1] } }],
    [400, { ...problem, added: 1, errors: [{ path: 'user_id', message: 'is new', added: 2 }] }],
  ])('[UPG-32] relays the unknown fields of a response with status %d', async (status, body) => {
    const { result } = await forward(json(status, body))
    expect(result).toMatchObject({ kind: 'responded', response: { status, body } })
  })

  it.each([400, 409] as const)(
    '[FWD-8] accepts a rejection with status %d, and relays Retry-After',
    async (status) => {
      const { result } = await forward(
        json(status, { ...problem, status }, { 'retry-after': '3', 'x-evil': 'yes' }),
      )
      expect(result).toEqual({
        kind: 'responded',
        response: {
          status,
          body: { ...problem, status },
          contentType: 'application/problem+json',
          retryAfter: '3',
        },
      })
    },
  )

  it.each([
    ['no JSON', json(201, 'garbage')],
    ['another type', { ...json(201, session), headers: { 'content-type': 'text/html' } }],
    ["another user's session", json(201, { ...session, user_id: 'bob' })],
    [
      'a session created with another ID',
      json(201, { ...session, session_id: SESSION_ID.replace('5', '6') }),
    ],
    ['a missing key', json(201, { ...session, region: undefined })],
    ['a deeply nested field', json(201, { ...session, deep: JSON.parse('['.repeat(40) + ']'.repeat(40)) })],
    ['a rejection that is not a problem document', json(409, { oops: true })],
    ['a problem document with a mismatched status', json(409, problem)],
  ])('[FWD-8] rejects %s and counts it as a failure', async (_name, response) => {
    const { result } = await forward(response)
    expect(result).toMatchObject({ kind: 'failed', reason: 'invalid_response', countsAsFailure: true })
  })

  it.each([302, 404, 421, 500, 502, 503])('[FWD-8] treats status %d as a failure', async (status) => {
    const { result } = await forward(json(status, problem))
    expect(result).toMatchObject({ kind: 'failed', reason: 'rejected', countsAsFailure: true })
    expect(result).toHaveProperty('detail', `responded with ${status}: ${JSON.stringify(problem)}`)
  })

  it.each([
    ['full', json(429, problem)],
    ['overloaded', json(503, { ...problem, status: 503, code: 'overloaded' })],
  ])('[FWD-8] does not count a region that is %s as a failure', async (_state, response) => {
    const { result } = await forward(response)
    expect(result).toMatchObject({ reason: 'full', countsAsFailure: false, mayHaveSucceeded: false })
  })

  it.each([
    ['newcomers', 'newcomers'],
    ['a name from a newer release', undefined],
    ['address_requests', undefined],
  ])('[LOAD-2390] reads the limit "%s" of an overloaded region as %s', async (limit, expected) => {
    const { result } = await forward(json(503, { ...problem, status: 503, code: 'overloaded', limit }))
    expect(result).toHaveProperty('limit', expected)
  })

  it('[FWD-8] distinguishes an unreachable region from a timeout', async () => {
    expect((await forward(new RegionUnreachableError('connection refused'))).result).toMatchObject({
      reason: 'unreachable',
    })
    expect((await forward(new DeadlineExceededError('slow'))).result).toMatchObject({ reason: 'timeout' })
  })
})
