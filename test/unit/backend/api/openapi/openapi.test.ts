import { beforeEach, describe, expect, it } from '@jest/globals'
import { Validator } from '@seriousme/openapi-schema-validator'
import { Ajv2020 } from 'ajv/dist/2020.js'
import type { Response } from 'supertest'
import { isRegionName } from '#src/backend/regions/region.ts'
import { EXPIRED_ID, fixture, type Fixture, get, post, SESSION_ID } from '#support/backend/api-fixture.ts'

let main: Fixture
beforeEach(() => {
  main = fixture()
})

describe('GET /openapi.json', () => {
  const validator = new Validator()

  it.each(['main', 'regional'] as const)('[HTTP-31] is valid OpenAPI 3.1 on a %s server', async (role) => {
    const { text } = await get(fixture(role).app, '/openapi.json')
    const result = await validator.validate(JSON.parse(text))
    expect(result).toMatchObject({ valid: true })
  })

  it('[HTTP-31] describes every route except the pages', async () => {
    const { body } = await get(main.app, '/openapi.json')
    expect(Object.keys(body.paths).sort()).toEqual([
      '/api/lobby-codes/{code}',
      '/api/placement/explain',
      '/api/queues',
      '/api/regions',
      '/api/regions/register',
      '/api/regions/status',
      '/api/regions/{region}',
      '/api/regions/{region}/drain',
      '/api/rules-failures',
      '/api/rules-failures/{match_id}/{bug_id}',
      '/api/scores',
      '/api/servers',
      '/api/users/{user_id}',
      '/game/exit',
      '/game/guests',
      '/game/lobbies',
      '/game/matches/{match_id}',
      '/game/matches/{match_id}/backfill',
      '/game/matches/{match_id}/chat',
      '/game/matches/{match_id}/end',
      '/game/matches/{match_id}/heartbeat',
      '/game/matches/{match_id}/leave',
      '/game/matches/{match_id}/lobby',
      '/game/matches/{match_id}/log',
      '/game/matches/{match_id}/moves',
      '/game/matches/{match_id}/public',
      '/game/matches/{match_id}/ready',
      '/game/matches/{match_id}/start',
      '/game/matches/{match_id}/state',
      '/game/matches/{match_id}/unreachable',
      '/game/players',
      '/game/players/{player_id}',
      '/game/players/{player_id}/matches',
      '/game/players/{player_id}/ticket',
      '/game/regions',
      '/game/sessions',
      '/game/sessions/{session_id}',
      '/game/sessions/{session_id}/heartbeat',
      '/game/sessions/{session_id}/live',
      '/game/sessions/{session_id}/relocate',
      '/game/start',
      '/health',
      '/metrics',
      '/openapi.json',
      '/ready',
    ])
  })

  it('omits the region registry on a regional server', async () => {
    const { status, text } = await get(fixture('regional').app, '/openapi.json')
    expect(status).toBe(200)
    expect(text.match(/\/api\/regions[^"]*/g)).toEqual(['/api/regions/status'])
  })

  it('[HTTP-31] has a pattern that matches exactly the valid region names', async () => {
    const { body } = await get(main.app, '/openapi.json')
    const pattern = new RegExp(String(at(body, 'components', 'schemas', 'RegionName', 'pattern')))
    for (const name of ['eu', 'a-1', '-', 'x'.repeat(32), '', 'x'.repeat(33), 'EU', 'a b', 'ü', 'eu\n']) {
      expect(pattern.test(name)).toBe(isRegionName(name))
    }
  })

  it('[HTTP-31] has patterns that mean the same in all common regular expression dialects', async () => {
    const { text } = await get(main.app, '/openapi.json')
    const patterns: string[] = []
    JSON.parse(text, (key, value: unknown) => {
      if (key === 'pattern' && typeof value === 'string') patterns.push(value)
      return value
    })
    expect(patterns.length).toBeGreaterThan(4)
    for (const pattern of patterns) {
      // Groups that start with `(?` are not portable. Neither are escapes other than `\xNN` and escaped punctuation.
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
  ])('[HTTP-31] agrees with the server on whether the base_url %j is valid: %s', async (url, isValid) => {
    const { body } = await get(main.app, '/openapi.json')
    const described = at(body, 'components', 'schemas', 'RegisterRequest', 'properties', 'base_url') as object
    expect(
      new Ajv2020({ formats: { uri: true }, validateSchema: false, meta: false }).validate(described, url),
    ).toBe(isValid)
    const response = await post(main.app, '/api/regions/register', { region: 'asia', base_url: url })
    expect(response.status).toBe(isValid ? 200 : 400)
  })

  it('[HTTP-31] agrees with the server on which user IDs are valid', async () => {
    const { body } = await get(main.app, '/openapi.json')
    const described = at(body, 'components', 'schemas', 'UserId', 'pattern')
    for (const id of ['u', ' u ', 'я', '\u{1f600}', '', ' ', '  ', 'a\nb', '\x7f', 'a\x85']) {
      const { status } = await post(main.app, '/game/start', { user_id: id })
      expect([id, new RegExp(String(described)).test(id)]).toEqual([id, status === 201])
    }
  })

  it('[HTTP-31] has a schema that matches each response', async () => {
    const { body: document } = await get(main.app, '/openapi.json')
    const { app } = main
    const register = {
      region: 'asia',
      base_url: 'http://localhost:8083',
      location: { latitude: 1, longitude: 2 },
    }
    const exchanges: Array<[string, string, Response]> = [
      ['/game/start', 'post', await post(app, '/game/start', { user_id: 'u' })],
      ['/game/start', 'post', await post(app, '/game/start', {})],
      ['/game/exit', 'post', await post(app, '/game/exit', { session_id: SESSION_ID })],
      ['/game/exit', 'post', await post(app, '/game/exit', { session_id: SESSION_ID.replace('5', '6') })],
      [
        '/game/sessions/{session_id}/heartbeat',
        'post',
        await post(app, `/game/sessions/${SESSION_ID}/heartbeat`, {}),
      ],
      [
        '/game/sessions/{session_id}/heartbeat',
        'post',
        await post(app, `/game/sessions/${EXPIRED_ID}/heartbeat`, {}),
      ],
      [
        '/game/sessions/{session_id}/relocate',
        'post',
        await post(app, `/game/sessions/${SESSION_ID}/relocate`, { region: 'us' }),
      ],
      ['/game/sessions/{session_id}', 'get', await get(main.app, `/game/sessions/${SESSION_ID}`)],
      ['/game/sessions', 'get', await get(main.app, '/game/sessions?user_id=u')],
      ['/game/sessions', 'get', await get(main.app, '/game/sessions')],
      ['/api/regions/register', 'post', await post(app, '/api/regions/register', register)],
      ['/api/regions', 'get', await get(main.app, '/api/regions')],
      ['/api/placement/explain', 'post', await post(app, '/api/placement/explain', { user_id: 'u' })],
      ['/health', 'get', await get(main.app, '/health')],
      ['/ready', 'get', await get(main.app, '/ready')],
    ]
    const ajv = new Ajv2020({ strict: false, formats: { 'date-time': true, uuid: true, uri: true } })
    ajv.addSchema(document, 'openapi')
    for (const [path, method, response] of exchanges) {
      const type = response.type
      const pointer = ['paths', path, method, 'responses', String(response.status), 'content', type, 'schema']
      const escaped = pointer.map((key) =>
        encodeURIComponent(key.replaceAll('~', '~0').replaceAll('/', '~1')),
      )
      const valid = ajv.validate({ $ref: `openapi#/${escaped.join('/')}` }, response.body)
      expect([path, response.status, valid, ajv.errors]).toEqual([path, response.status, true, null])
    }
  })
})

function at(value: unknown, ...keys: string[]): unknown {
  let found = value
  for (const key of keys) found = (found as Record<string, unknown>)[key]
  return found
}
