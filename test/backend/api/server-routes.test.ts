import { beforeEach, describe, expect, it } from '@jest/globals'
import { Validator } from '@seriousme/openapi-schema-validator'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { isRegionName } from '../../../src/backend/regions/region.ts'
import { EXPIRED_ID, fixture, post, send, SESSION_ID, type Answer, type Fixture } from './fixture.ts'

let main: Fixture
beforeEach(() => {
  main = fixture()
})

const get = (target: string) => send(main.application, 'GET', target)

describe('GET /health', () => {
  it('[HTTP-28] answers exactly {"status":"ok"}, whatever the store does', async () => {
    main.parts.checks = { store: 'gone' }
    const answer = await get('/health')
    expect([answer.status, answer.body]).toEqual([200, '{"status":"ok"}'])
  })
})

describe('GET /ready', () => {
  it('[HTTP-29] answers 200 when everything is there', async () => {
    const answer = await get('/ready')
    expect([answer.status, answer.json]).toEqual([200, { status: 'ready', checks: { store: 'ok' } }])
  })

  it('[HTTP-29] answers 503 with Retry-After and names what is missing', async () => {
    main.parts.checks = { store: 'no contact point answers', stopping: 'ok' }
    const answer = await get('/ready')
    expect(answer.status).toBe(503)
    expect(answer.headers['retry-after']).toBe('1')
    expect(answer.json).toEqual({ status: 'unready', checks: main.parts.checks })
  })
})

describe('GET /metrics', () => {
  it('answers in the format that the source names', async () => {
    const answer = await get('/metrics')
    expect([answer.status, answer.headers['content-type'], answer.body]).toEqual([
      200,
      'text/plain; version=0.0.4',
      'up 1\n',
    ])
  })
})

describe('pages', () => {
  it.each(['/', '/docs'])(
    '[HTTP-30] %s loads nothing from elsewhere and runs no inline script',
    async (path) => {
      const page = await get(path)
      expect(page.headers['content-security-policy']).toMatch(/^default-src 'none'; /)
      expect(page.headers['content-security-policy']).not.toContain("script-src 'self' 'unsafe")
      expect(page.body).not.toMatch(/https?:|(src|href)="\/\/|<script(?![^>]* src=)/)
      expect(page.body).toContain('<html lang="en">')
      expect(page.body).toContain('<title>')
    },
  )
})

describe('GET /openapi.json', () => {
  it.each(['main', 'regional'] as const)('[HTTP-31] is valid OpenAPI 3.1 on a %s server', async (role) => {
    const { body } = await send(fixture(role).application, 'GET', '/openapi.json')
    const result = await new Validator().validate(JSON.parse(body) as Record<string, unknown>)
    expect(result).toMatchObject({ valid: true })
  })

  it('[HTTP-31] describes every route but the pages', async () => {
    const { json } = await get('/openapi.json')
    expect(Object.keys(json['paths'] as object).sort()).toEqual([
      '/api/placement/explain',
      '/api/regions',
      '/api/regions/register',
      '/api/regions/{region}/drain',
      '/api/servers',
      '/game/exit',
      '/game/players',
      '/game/players/{player_id}',
      '/game/regions',
      '/game/sessions',
      '/game/sessions/{session_id}',
      '/game/sessions/{session_id}/heartbeat',
      '/game/sessions/{session_id}/live',
      '/game/sessions/{session_id}/move',
      '/game/start',
      '/health',
      '/metrics',
      '/openapi.json',
      '/ready',
    ])
  })

  it('[HTTP-31] the pattern for region names is the rule itself', async () => {
    const { json } = await get('/openapi.json')
    const pattern = new RegExp(String(at(json, 'components', 'schemas', 'RegionName', 'pattern')))
    for (const name of ['eu', 'a-1', '-', 'x'.repeat(32), '', 'x'.repeat(33), 'EU', 'a b', 'ü', 'eu\n']) {
      expect(pattern.test(name)).toBe(isRegionName(name))
    }
  })

  it('[HTTP-43] its patterns are read alike by all common dialects of regular expressions', async () => {
    const { body } = await get('/openapi.json')
    const patterns: string[] = []
    JSON.parse(body, (key, value: unknown) => {
      if (key === 'pattern' && typeof value === 'string') patterns.push(value)
      return value
    })
    expect(patterns.length).toBeGreaterThan(4)
    for (const pattern of patterns) {
      // No (?…), and of the escapes only those of two hexadecimal digits and of punctuation.
      expect(pattern).not.toMatch(/\(\?|\\(?!x[0-9a-f]{2}|[^\w\s])/)
      expect(new RegExp(pattern, 'u').source).toBe(new RegExp(pattern).source)
    }
  })

  it.each([
    ['http://localhost:8083', true],
    ['HTTPS://Asia.game.example', true],
    ['http://10.0.0.7:80/', true],
    ['http://[2001:db8::7]:8080/back-end/v1', true],
    ['asia:8083', false],
    ['ftp://asia', false],
    ['http://', false],
    ['http://:8083', false],
    ['http://user:secret@asia', false],
    ['http://asia/?a=b', false],
    ['http://asia#top', false],
    ['http://asia/a b', false],
    ['http://asia:0', false],
    ['http://-asia', false],
    ['http://169.254.169.254/latest', false],
    ['http://0.0.0.0:8083', false],
    ['http://239.1.2.3', false],
  ])(
    '[HTTP-43] what the description says of the base_url %j is what the server does: %s',
    async (url, isTaken) => {
      const { json } = await get('/openapi.json')
      const described = at(
        json,
        'components',
        'schemas',
        'RegisterRequest',
        'properties',
        'base_url',
      ) as object
      expect(new Ajv2020({ formats: { uri: true } }).validate(described, url)).toBe(isTaken)
      const answer = await post(main.application, '/api/regions/register', { region: 'asia', base_url: url })
      expect(answer.status).toBe(isTaken ? 200 : 400)
    },
  )

  it('[HTTP-43] what it says of user ids is what the server does', async () => {
    const { json } = await get('/openapi.json')
    const described = at(json, 'components', 'schemas', 'StartRequest', 'properties', 'user_id', 'pattern')
    for (const id of ['u', ' u ', 'я', '\u{1f600}', '', ' ', '  ', 'a\nb', '\x7f', 'a\x85']) {
      const { status } = await post(main.application, '/game/start', { user_id: id })
      expect([id, new RegExp(String(described)).test(id)]).toEqual([id, status === 201])
    }
  })

  it('[HTTP-31] each answer fits the schema that the document gives for its status', async () => {
    const { json: document } = await get('/openapi.json')
    const { application } = main
    const register = {
      region: 'asia',
      base_url: 'http://localhost:8083',
      location: { latitude: 1, longitude: 2 },
    }
    const exchanges: Array<[string, string, Answer]> = [
      ['/game/start', 'post', await post(application, '/game/start', { user_id: 'u' })],
      ['/game/start', 'post', await post(application, '/game/start', {})],
      ['/game/exit', 'post', await post(application, '/game/exit', { session_id: SESSION_ID })],
      [
        '/game/exit',
        'post',
        await post(application, '/game/exit', { session_id: SESSION_ID.replace('5', '6') }),
      ],
      [
        '/game/sessions/{session_id}/heartbeat',
        'post',
        await post(application, `/game/sessions/${SESSION_ID}/heartbeat`, {}),
      ],
      [
        '/game/sessions/{session_id}/heartbeat',
        'post',
        await post(application, `/game/sessions/${EXPIRED_ID}/heartbeat`, {}),
      ],
      [
        '/game/sessions/{session_id}/move',
        'post',
        await post(application, `/game/sessions/${SESSION_ID}/move`, { region: 'us' }),
      ],
      ['/game/sessions/{session_id}', 'get', await get(`/game/sessions/${SESSION_ID}`)],
      ['/game/sessions', 'get', await get('/game/sessions?user_id=u')],
      ['/game/sessions', 'get', await get('/game/sessions')],
      ['/api/regions/register', 'post', await post(application, '/api/regions/register', register)],
      ['/api/regions', 'get', await get('/api/regions')],
      ['/api/placement/explain', 'post', await post(application, '/api/placement/explain', { user_id: 'u' })],
      ['/health', 'get', await get('/health')],
      ['/ready', 'get', await get('/ready')],
    ]
    const ajv = new Ajv2020({ strict: false, formats: { 'date-time': true, uuid: true, uri: true } })
    ajv.addSchema(document, 'openapi')
    for (const [path, method, answer] of exchanges) {
      const type = answer.headers['content-type'] ?? ''
      const pointer = ['paths', path, method, 'responses', String(answer.status), 'content', type, 'schema']
      const escaped = pointer.map((key) =>
        encodeURIComponent(key.replaceAll('~', '~0').replaceAll('/', '~1')),
      )
      const valid = ajv.validate({ $ref: `openapi#/${escaped.join('/')}` }, answer.json)
      expect([path, answer.status, valid, ajv.errors]).toEqual([path, answer.status, true, null])
    }
  })
})

function at(value: unknown, ...keys: string[]): unknown {
  let found = value
  for (const key of keys) found = (found as Record<string, unknown>)[key]
  return found
}
