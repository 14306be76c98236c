import { beforeEach, describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { ActiveSessionExistsError } from '#src/backend/sessions/errors.ts'
import { sessionIdForKey } from '#src/backend/sessions/session.ts'
import {
  activeSession,
  endedSession,
  fixture,
  type Fixture,
  post,
  SESSION_ID,
} from '#support/backend/api-fixture.ts'

let main: Fixture
beforeEach(() => {
  main = fixture()
})

describe('POST /game/start', () => {
  it('[HTTP-1] responds with 201 and exactly five keys, in order, when it creates the session', async () => {
    const response = await post(main.app, '/game/start', { user_id: 'user123' })
    expect(response.status).toBe(201)
    expect(response.text).toBe(
      `{"session_id":"${String(response.body.session_id)}","user_id":"user123","region":"eu",` +
        '"started_at":"2024-01-15T10:30:00.000Z","status":"active"}',
    )
    expect(response.headers['content-type']).toBe('application/json; charset=utf-8')
  })

  it.each(['repeated', 'resumed'] as const)(
    '[HTTP-1] responds with 200 when the session is %s',
    async (outcome) => {
      main.fakes.handleStart = async () => ({ kind: 'session', result: { outcome, session: activeSession } })
      expect((await post(main.app, '/game/start', { user_id: 'user123' })).status).toBe(200)
    },
  )

  it('[HTTP-1] returns the current status if the request is retried after its session has ended', async () => {
    const session = endedSession('exited')
    main.fakes.handleStart = async () => ({ kind: 'session', result: { outcome: 'repeated', session } })
    const { status, body } = await post(main.app, '/game/start', { user_id: 'user123' })
    expect(status).toBe(200)
    expect(Object.keys(body)).toEqual(['session_id', 'user_id', 'region', 'started_at', 'status'])
    expect(body.status).toBe('exited')
  })

  it.each(['', null])(
    '[PLC-1560] treats the region %j as no preference, and does not forward it',
    async (region) => {
      expect((await post(main.app, '/game/start', { user_id: 'u', region })).status).toBe(201)
      const [call] = main.fakes.starts
      expect(call?.request).not.toHaveProperty('preferredRegion')
      expect(JSON.stringify(call?.request.forwardedBody)).toBe('{"user_id":"u"}')
    },
  )

  it('forwards the preferred region and drops unknown fields', async () => {
    await post(main.app, '/game/start', {
      user_id: 'u',
      region: 'us',
      admin: true,
      session_id: SESSION_ID,
    })
    const [call] = main.fakes.starts
    expect(call?.forwarded).toBe(false)
    expect(call?.request).toEqual({
      userId: 'u',
      preferredRegion: 'us',
      forwardedBody: { user_id: 'u', region: 'us' },
      sessionId: call?.request.sessionId,
      idFrom: 'here',
      mayRepeat: false,
    })
  })

  it('[PLC-7] accepts latencies and a location from the player, or a location from a proxy', async () => {
    const start = (body: object, header: string) =>
      post(main.app, '/game/start', { user_id: 'u', ...body }, { 'client-location': header })
    const location = { latitude: -33.9, longitude: 151.2 }
    await start({ latencies_ms: { eu: 24, constructor: 0.5 }, location }, '52.5,13.4')
    await start({}, '52.5,13.4')
    for (const malformed of ['', ',', 'Berlin', '52.5', '91,0', '0,-181', '1,2,3'])
      expect((await start({}, malformed)).status).toBe(201)
    const [measured, located, ...others] = main.fakes.starts.map((call) => call.request)
    expect([...(measured?.latenciesMs ?? [])]).toEqual([
      ['eu', 24],
      ['constructor', 0.5],
    ])
    expect(measured?.location).toEqual(location)
    expect(located?.location).toEqual({ latitude: 52.5, longitude: 13.4 })
    for (const other of others) expect(other).not.toHaveProperty('location')
  })

  it.each([
    ['latencies_ms', { EU: 1 }],
    ['latencies_ms', { eu: -1 }],
    ['latencies_ms', { eu: '24' }],
    ['latencies_ms', { eu: 1e300 }],
    ['latencies_ms', [24]],
    ['latencies_ms', Object.fromEntries(Array.from({ length: 33 }, (_, index) => [`r${index}`, index]))],
    ['location', '52.5,13.4'],
    ['location', { latitude: 91, longitude: 0 }],
  ])('[PLC-7] rejects %s = %j', async (field, value) => {
    const response = await post(main.app, '/game/start', { user_id: 'u', [field]: value })
    expect([response.status, response.body.code]).toEqual([400, 'invalid_request'])
    expect(main.fakes.starts).toEqual([])
  })

  it('[HTTP-2] derives the session ID from the user and the Idempotency-Key, even in a forwarded request', async () => {
    const key = { 'idempotency-key': 'try-1' }
    await post(main.app, '/game/start', { user_id: 'u' }, key)
    await post(
      main.app,
      '/game/start',
      { user_id: 'u' },
      { ...key, 'gamemesh-forwarded': 'main', 'gamemesh-session-id': SESSION_ID },
    )
    const expected = {
      sessionId: sessionIdForKey('u', 'try-1'),
      idFrom: 'here',
      mayRepeat: true,
      idempotencyKey: 'try-1',
      forwardedBody: { user_id: 'u' },
    }
    expect(main.fakes.starts.map((call) => call.request)).toEqual([
      { userId: 'u', ...expected },
      { userId: 'u', ...expected },
    ])
  })

  it.each(['', 'two words', 'naïve', 'x'.repeat(256), 'a, b'])(
    '[HTTP-2] rejects the Idempotency-Key %j',
    async (key) => {
      const response = await post(main.app, '/game/start', { user_id: 'u' }, { 'idempotency-key': key })
      expect([response.status, response.body.code]).toEqual([400, 'invalid_request'])
      expect(main.fakes.starts).toEqual([])
    },
  )

  it('[HTTP-2] uses gamemesh-session-id only in a forwarded request', async () => {
    const id = { 'gamemesh-session-id': SESSION_ID }
    await post(main.app, '/game/start', { user_id: 'u' }, { ...id, 'gamemesh-forwarded': 'main' })
    await post(main.app, '/game/start', { user_id: 'u' }, id)
    const [forwarded, direct] = main.fakes.starts
    expect(forwarded?.forwarded).toBe(true)
    expect(forwarded?.request).toEqual({
      userId: 'u',
      sessionId: SESSION_ID,
      forwardedBody: { user_id: 'u' },
      idFrom: 'elsewhere',
      mayRepeat: false,
    })
    expect(direct?.request.sessionId).not.toBe(SESSION_ID)
    expect(direct?.request.idFrom).toBe('here')
  })

  it('[HTTP-2] uses gamemesh-earlier-attempts only in a forwarded request', async () => {
    const earlier = { 'gamemesh-session-id': SESSION_ID, 'gamemesh-earlier-attempts': '1' }
    await post(main.app, '/game/start', { user_id: 'u' }, { ...earlier, 'gamemesh-forwarded': 'main' })
    await post(main.app, '/game/start', { user_id: 'u' }, earlier)
    expect(main.fakes.starts.map((call) => call.request.mayRepeat)).toEqual([true, false])
  })

  it('[SES-22] names the active session when the policy rejects the request', async () => {
    main.fakes.handleStart = () => Promise.reject(new ActiveSessionExistsError(activeSession))
    const response = await post(main.app, '/game/start', { user_id: 'u' })
    expect(response).toMatchObject({
      status: 409,
      body: { code: 'active_session_exists', session_id: SESSION_ID, region: activeSession.region },
    })
  })

  it.each([
    ['not a UUID', 'x'],
    ["the ID derived from another user's key", sessionIdForKey('victim', 'their-key')],
    ['a version 7 UUID', '019e17a5-8f3c-7cc0-98c4-dc0c0c07398f'],
    ['a UUID of another variant', '550e8400-e29b-41d4-c716-446655440000'],
    ['an uppercase UUID', SESSION_ID.toUpperCase()],
    ['two UUIDs', `${SESSION_ID}, ${SESSION_ID}`],
  ])('[HTTP-2] rejects a forwarded request whose session ID is %s', async (_what, id) => {
    const headers = { 'gamemesh-forwarded': 'main', 'gamemesh-session-id': id }
    const response = await post(main.app, '/game/start', { user_id: 'u' }, headers)
    expect([response.status, response.body.code]).toEqual([400, 'invalid_request'])
    expect(main.fakes.starts).toEqual([])
  })

  it("relays a region's rejection with its content type and Retry-After", async () => {
    const body = { code: 'session_id_taken' }
    main.fakes.handleStart = async () => ({
      kind: 'relayed',
      response: { status: 409, body, contentType: 'application/problem+json', retryAfter: '7' },
    })
    const response = await post(main.app, '/game/start', { user_id: 'u' })
    expect(response).toMatchObject({ status: 409, body })
    expect(response.headers).toMatchObject({
      'content-type': 'application/problem+json; charset=utf-8',
      'retry-after': '7',
    })
  })

  it.each([
    ['no user_id', {}],
    ['an empty user_id', { user_id: '' }],
    ['a space as user_id', { user_id: ' ' }],
    ['whitespace as user_id', { user_id: '\u00a0\u2003 ' }],
    ['a user_id of 129 characters', { user_id: 'x'.repeat(129) }],
    ['a user_id of 129 surrogate pairs', { user_id: '\u{1f600}'.repeat(129) }],
    ['a number as user_id', { user_id: 1 }],
    ['null as user_id', { user_id: null }],
    ['an array as user_id', { user_id: ['u'] }],
    ['NUL in user_id', { user_id: 'a\0b' }],
    ['a line break in user_id', { user_id: 'a\nb' }],
    ['half a surrogate pair in user_id', { user_id: 'a\ud800b' }],
    ['an uppercase region', { user_id: 'u', region: 'EU' }],
    ['a blank region', { user_id: 'u', region: ' ' }],
    ['a region of 33 characters', { user_id: 'u', region: 'x'.repeat(33) }],
    ['a region that is not a string', { user_id: 'u', region: {} }],
    ['user_id only on the prototype', JSON.parse('{"__proto__":{"user_id":"u"}}')],
  ])('[HTTP-2] rejects %s and names the field', async (_what, body) => {
    const response = await post(main.app, '/game/start', body)
    expect([response.status, response.body.code]).toEqual([400, 'invalid_request'])
    expect(response.body.errors).toEqual([
      { path: expect.stringMatching(/^(user_id|region)$/), message: expect.any(String) },
    ])
    expect(main.fakes.starts).toEqual([])
  })

  it.each([
    'x'.repeat(128),
    ' bob ',
    'пользователь',
    '🎮'.repeat(64),
    "'; DROP TABLE sessions; --",
    '__proto__',
  ])('[HTTP-2] accepts the user_id %j', async (userId) => {
    const response = await post(main.app, '/game/start', { user_id: userId })
    expect([response.status, response.body.user_id]).toEqual([201, userId])
  })

  it('reads a UTF-8 body and the headers, and ignores the query', async () => {
    const response = await request(main.app)
      .post('/game/start?x=1')
      .set({ 'X-Request-ID': 'r-1', 'Idempotency-Key': 'k' })
      .send({ user_id: 'пользователь' })
    expect([response.status, response.body.user_id]).toEqual([201, 'пользователь'])
    expect(response.headers['x-request-id']).toBe('r-1')
    expect(main.fakes.starts[0]?.request.idempotencyKey).toBe('k')
  })

  it('[HTTP-13] responds to OPTIONS without a body or a Content-Length', async () => {
    const response = await request(main.app).options('/game/start')
    expect([response.status, response.text, response.headers['allow']]).toEqual([204, '', 'POST, OPTIONS'])
    expect(response.headers).not.toHaveProperty('content-length')
  })

  it('[HTTP-24] rejects a form with 415', async () => {
    const response = await request(main.app).post('/game/start').type('form').send({ user_id: 'u' })
    expect([response.status, response.body.code]).toEqual([415, 'unsupported_media_type'])
  })
})
