import { beforeEach, describe, expect, it } from '@jest/globals'
import {
  activeSession,
  EXPIRED_ID,
  fixture,
  type Fixture,
  get,
  post,
  SESSION_ID,
} from '#support/backend/api-fixture.ts'

let main: Fixture
beforeEach(() => {
  main = fixture()
})

describe('POST /game/sessions/{session_id}/heartbeat', () => {
  const path = (sessionId: string) => `/game/sessions/${sessionId}/heartbeat`

  it('[SES-27] returns the session and its expiry time, with or without a body', async () => {
    for (const body of [undefined, {}]) {
      const response = await post(main.app, path(SESSION_ID.toUpperCase()), body)
      expect(response).toMatchObject({ status: 200, body: { session_id: SESSION_ID, status: 'active' } })
      expect(response.body.expires_at).toBe('2024-01-15T10:31:00.000Z')
    }
  })

  it.each([
    [EXPIRED_ID, 409, 'session_ended'],
    [SESSION_ID.replace(/0$/, '9'), 404, 'session_not_found'],
    ['x', 400, 'invalid_request'],
  ])('[SES-27] %s: %d %s', async (sessionId, status, code) => {
    const response = await post(main.app, path(sessionId), {})
    expect([response.status, response.body.code]).toEqual([status, code])
  })

  it('[HTTP-13] accepts only POST', async () => {
    const response = await get(main.app, path(SESSION_ID))
    expect([response.status, response.headers['allow']]).toEqual([405, 'POST, OPTIONS'])
  })
})

describe('POST /game/exit', () => {
  it.each([
    [SESSION_ID, 'exited'],
    [SESSION_ID.toUpperCase(), 'exited'],
    [EXPIRED_ID, 'expired'],
  ])('[HTTP-1] responds with exactly four keys for %s, which has %s', async (sessionId, status) => {
    const response = await post(main.app, '/game/exit', { session_id: sessionId })
    expect(response.status).toBe(200)
    expect(response.text).toBe(
      `{"session_id":"${sessionId.toLowerCase()}","user_id":"user123",` +
        `"exited_at":"2024-01-15T10:35:00.000Z","status":"${status}"}`,
    )
  })

  it('[HTTP-1] responds with 404 for a session that does not exist', async () => {
    const response = await post(main.app, '/game/exit', { session_id: SESSION_ID.replace(/0$/, '9') })
    expect([response.status, response.body.code]).toEqual([404, 'session_not_found'])
  })

  it.each([{}, { session_id: '' }, { session_id: 'x' }, { session_id: 5 }, { session_id: null }])(
    '[HTTP-1] responds with 400 for the malformed body %j',
    async (body) => {
      expect((await post(main.app, '/game/exit', body)).status).toBe(400)
    },
  )
})

describe('GET /game/sessions/{session_id}', () => {
  it('[HTTP-1] returns an active session without exited_at', async () => {
    const { status, body } = await get(main.app, `/game/sessions/${SESSION_ID}`)
    expect(status).toBe(200)
    expect(body).toEqual({
      session_id: SESSION_ID,
      user_id: 'user123',
      region: 'eu',
      started_at: '2024-01-15T10:30:00.000Z',
      status: 'active',
    })
  })

  it('[HTTP-1] returns an ended session with exited_at', async () => {
    const { body } = await get(main.app, `/game/sessions/${EXPIRED_ID.toUpperCase()}`)
    expect(body).toMatchObject({ status: 'expired', exited_at: '2024-01-15T10:35:00.000Z' })
  })

  it.each([
    ['nonsense', 400],
    ['%00', 400],
    ['%2e%2e%2fhealth', 400],
    [SESSION_ID.replace(/0$/, '9'), 404],
    ['', 404],
  ])('responds to the ID %j with %d', async (id, status) => {
    expect((await get(main.app, `/game/sessions/${id}`)).status).toBe(status)
  })
})

describe('POST /game/sessions/{session_id}/relocate', () => {
  const path = (sessionId: string) => `/game/sessions/${sessionId}/relocate`

  it('[SES-31] relocates the session and returns it with its relocations', async () => {
    const { status, body } = await post(main.app, path(SESSION_ID), { region: 'us' })
    expect(status).toBe(200)
    expect(body).toEqual({
      session_id: SESSION_ID,
      user_id: 'user123',
      region: 'us',
      started_at: '2024-01-15T10:30:00.000Z',
      status: 'active',
      epoch: 1,
      relocations: [{ from: 'eu', to: 'us', relocated_at: '2024-01-15T10:35:00.000Z' }],
    })
  })

  it.each([
    [EXPIRED_ID, { region: 'us' }, 409, 'session_ended'],
    [SESSION_ID.replace(/0$/, '9'), { region: 'us' }, 404, 'session_not_found'],
    [SESSION_ID, { region: 'U S' }, 400, 'invalid_request'],
    [SESSION_ID, {}, 400, 'invalid_request'],
  ])('[SES-31] %s to %j: %d %s', async (sessionId, body, status, code) => {
    const response = await post(main.app, path(sessionId), body)
    expect([response.status, response.body.code]).toEqual([status, code])
  })
})

function cursorAt(startedAt: string): string {
  return Buffer.from(`${startedAt}.${SESSION_ID}`).toString('base64url')
}

describe('GET /game/sessions', () => {
  const list = (query: string) => get(main.app, `/game/sessions?${query}`)

  it('[HTTP-2] lists a user’s sessions, with a cursor for the next page', async () => {
    const first = await list('user_id=user123&status=expired&limit=2')
    expect(first.status).toBe(200)
    expect(first.body.sessions).toHaveLength(2)
    await list(`user_id=user123&limit=2&cursor=${String(first.body.next_cursor)}`)
    expect(main.fakes.listQueries).toEqual([
      { userId: 'user123', status: 'expired', limit: 2 },
      {
        userId: 'user123',
        limit: 2,
        after: { startedAtMs: activeSession.startedAtMs, sessionId: EXPIRED_ID },
      },
    ])
  })

  it('[HTTP-2] lists a region’s active sessions for operators', async () => {
    const { body } = await list('region=eu&status=active')
    expect(main.fakes.listQueries).toEqual([{ region: 'eu', limit: 50 }])
    expect(Object.keys(body)).toEqual(['sessions'])
  })

  it.each(['0', '253402300799999'])(
    '[HTTP-2] accepts a cursor for the earliest and the latest start time: %s ms',
    async (ms) => {
      expect((await list(`user_id=a&cursor=${cursorAt(ms)}`)).status).toBe(200)
    },
  )

  it('decodes percent signs and plus signs in the query', async () => {
    await list('user_id=%F0%9F%8E%AE+%26')
    expect(main.fakes.listQueries).toEqual([{ userId: '🎮 &', limit: 50 }])
  })

  it.each([
    '',
    'user_id=',
    'user_id=a&region=eu&status=active',
    'region=eu',
    'region=eu&status=exited',
    'region=EU&status=active',
    'user_id=a&status=running',
    'user_id=a&limit=0',
    'user_id=a&limit=201',
    'user_id=a&limit=-1',
    'user_id=a&limit=1.5',
    'user_id=a&limit=1e2',
    'user_id=a&limit=',
    'user_id=a&limit=1&limit=2',
    'user_id=a&user_id=b',
    'user_id=a&user_id=b&user_id=c',
    'user_id[]=a',
    'user_id=a&cursor=garbage',
    'user_id=a&cursor=',
    `user_id=a&cursor=${'A'.repeat(1000)}`,
    `user_id=a&cursor=${cursorAt('1e3')}`,
    `user_id=a&cursor=${cursorAt('-1')}`,
    `region=eu&status=active&cursor=${cursorAt('-9007199254740991')}`,
    `user_id=a&cursor=${cursorAt('253402300800000')}`,
    `region=eu&status=active&cursor=${cursorAt('9007199254740991')}`,
    'user_id=%',
    'user_id=%zz',
    'user_id=%C3%28',
    'user_id=%ED%A0%80',
    'user_id=a%00b',
    '__proto__=a',
  ])('[HTTP-2] rejects the query %j', async (query) => {
    const response = await list(query)
    expect([response.status, response.body.code]).toEqual([400, 'invalid_request'])
    expect(main.fakes.listQueries).toEqual([])
  })
})
