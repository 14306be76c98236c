import { beforeEach, describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { RegistrationRejectedError } from '#src/backend/regions/errors.ts'
import { regionServer } from '#support/region-server.ts'
import { fixture, type Fixture, get, post, REQUEST_TIMEOUT_MS } from '#support/backend/api-fixture.ts'

const PATH = '/api/regions/register'
let main: Fixture
beforeEach(() => {
  main = fixture()
})

describe('POST /api/regions/register', () => {
  it('[REG-1] requires only region and base_url', async () => {
    const response = await post(main.app, PATH, { region: 'asia', base_url: 'http://localhost:8083' })
    expect(response.status).toBe(200)
    expect(response.body).toEqual({
      region: 'asia',
      instance: 'default',
      base_url: 'http://localhost:8083',
      status: 'registered',
      authenticated: false,
      interval_seconds: 30,
    })
    expect(main.fakes.registrations).toEqual([
      {
        region: 'asia',
        instance: 'default',
        baseUrl: 'http://localhost:8083',
        intervalMs: 30_000,
        draining: false,
        isAuthenticated: false,
      },
    ])
  })

  it('[REG-1] accepts the optional fields', async () => {
    const location = { latitude: 50.1, longitude: 8.7 }
    await post(main.app, PATH, {
      region: 'eu',
      base_url: 'https://EU.example:443/game/',
      instance: 'eu-1.a_b',
      interval_seconds: 0.5,
      capacity: 100,
      active_sessions: 7,
      draining: true,
      location: { ...location, city: 'Frankfurt' },
    })
    expect(main.fakes.registrations).toEqual([
      {
        region: 'eu',
        instance: 'eu-1.a_b',
        baseUrl: 'https://eu.example/game',
        intervalMs: 500,
        capacity: 100,
        activeSessions: 7,
        draining: true,
        isAuthenticated: false,
        location,
      },
    ])
  })

  it('[REG-1] rejects a reserved region name with 400', async () => {
    main.fakes.regions.register = () => {
      throw new RegistrationRejectedError('region_name_reserved', 'no regional server can be named main')
    }
    const response = await post(main.app, PATH, { region: 'main', base_url: 'http://localhost:1' })
    expect([response.status, response.body.code]).toEqual([400, 'region_name_reserved'])
  })

  it.each([
    'localhost:8083',
    'ftp://localhost/',
    'file:///etc/passwd',
    'javascript:alert(1)',
    '//localhost:8083',
    'http:localhost',
    'http://',
    'http:///path',
    'http://user@localhost',
    'http://user:secret@localhost',
    'http://@localhost',
    'http://localhost?',
    'http://localhost/?a=1',
    'http://localhost#',
    'http://localhost/#a',
    'http://local host',
    'http://localhost\n',
    'http://loc\talhost',
    'http://localhost\\@evil',
    'http://[::1',
    'http://localhost:99999',
    'http://localhost:0',
    'http://.',
    'http://xn--',
    'http://localhost/\ud800',
    `http://localhost/${'x'.repeat(512)}`,
    '',
    7,
    null,
    ['http://localhost'],
  ])('[REG-1] rejects the base_url %j', async (baseUrl) => {
    const response = await post(main.app, PATH, { region: 'asia', base_url: baseUrl })
    expect([response.status, response.body.code]).toEqual([400, 'invalid_request'])
    expect(main.fakes.registrations).toEqual([])
  })

  it.each([
    'http://169.254.169.254',
    'http://0xa9fea9fe/latest',
    'http://[::ffff:169.254.169.254]',
    'http://[64:ff9b::169.254.169.254]',
    'http://[fe80::1]',
    'http://[fd00:ec2::254]',
    'http://100.100.100.200',
    'http://168.63.129.16',
    'http://0.0.0.0:8083',
    'http://0:8083',
    'http://[::]:8083',
    'http://224.0.0.1',
    'http://255.255.255.255',
    'http://[ff02::1]',
  ])('[FWD-29] rejects the address %s', async (baseUrl) => {
    const response = await post(main.app, PATH, { region: 'asia', base_url: baseUrl })
    expect(response).toMatchObject({ status: 400, body: { errors: [{ path: 'base_url' }] } })
    expect(main.fakes.registrations).toEqual([])
  })

  it.each([
    '127.0.0.1',
    '[::1]',
    '10.0.0.7',
    '192.168.1.5',
    '172.17.0.2',
    '100.64.0.1',
    '[fd12::7]',
    '203.0.113.9',
  ])('[FWD-29] accepts the loopback, private or public address %s', async (host) => {
    const response = await post(main.app, PATH, { region: 'asia', base_url: `http://${host}:8083` })
    expect(response.status).toBe(200)
  })

  it('warns once about each public HTTP address, and never about a private one', async () => {
    const register = (baseUrl: string) => post(main.app, PATH, { region: 'asia', base_url: baseUrl })
    const warned = () => main.lines.filter(({ level }) => level === 'warn').map((line) => line['base_url'])
    const publicUrls = ['http://203.0.113.9:8083', 'http://[2001:db8::7]', 'http://asia.game.example']
    for (const baseUrl of [...publicUrls, ...publicUrls]) await register(baseUrl)
    expect(warned()).toEqual(publicUrls)
    const hosts = ['localhost', '127.0.0.1', '[::1]', '10.0.0.7', '100.64.0.1', '[fd12::7]', 'gamemesh-asia']
    for (const host of [...hosts, 'asia.games.svc', 'asia.svc.cluster.local'])
      await register(`http://${host}:1`)
    await register('https://203.0.113.9')
    expect(warned()).toEqual(publicUrls)
    for (let index = 0; index < 200; index++) await register(`http://asia-${index}.example`)
    expect(warned()).toHaveLength(100)
  })

  it.each([
    ['region', undefined],
    ['region', 'Asia'],
    ['instance', ''],
    ['instance', 'a b'],
    ['instance', 'x'.repeat(65)],
    ['interval_seconds', 0],
    ['interval_seconds', -1],
    ['interval_seconds', 1e9],
    ['interval_seconds', '30'],
    ['capacity', -1],
    ['capacity', 1.5],
    ['capacity', 1e300],
    ['active_sessions', null],
    ['draining', 'yes'],
    ['location', {}],
    ['location', { latitude: 91, longitude: 0 }],
    ['location', { latitude: 0, longitude: -181 }],
  ])('[REG-1] rejects %s = %j', async (field, value) => {
    const body = { region: 'asia', base_url: 'http://localhost:8083', [field]: value }
    expect((await post(main.app, PATH, body)).status).toBe(400)
    expect(main.fakes.registrations).toEqual([])
  })
})

describe('GET /api/regions', () => {
  it('[REG-1] lists each registered server', async () => {
    await post(main.app, PATH, { region: 'asia', base_url: 'http://localhost:8083', capacity: 5 })
    const { status, body } = await get(main.app, '/api/regions')
    expect(status).toBe(200)
    expect(body).toEqual({
      regions: [
        {
          region: 'asia',
          instance: 'default',
          base_url: 'http://localhost:8083',
          status: 'available',
          last_seen: '2024-01-15T10:30:00.000Z',
          interval_seconds: 30,
          capacity: 5,
        },
      ],
    })
  })

  it('[REG-1] shows a server as draining once it stops accepting sessions', async () => {
    await post(main.app, PATH, { region: 'asia', base_url: 'http://localhost:8083', draining: true })
    const { body } = await get(main.app, '/api/regions')
    expect(body).toMatchObject({ regions: [{ status: 'draining' }] })
  })
})

describe('/api/regions/{region}/drain', () => {
  it('[DRAIN-1] drains and releases a region, and returns its number of active sessions', async () => {
    const { app, fakes } = fixture()
    const drained = await post(app, '/api/regions/eu/drain', {})
    expect([drained.status, drained.body]).toEqual([200, { region: 'eu', drained: true, active_sessions: 7 }])
    const released = await request(app).delete('/api/regions/eu/drain')
    expect(released.body).toEqual({ region: 'eu', drained: false, active_sessions: 7 })
    expect(fakes.drains).toEqual([
      ['eu', true],
      ['eu', false],
    ])
  })

  it('[HTTP-17] responds with outcome_unknown by the deadline when the store fails or hangs', async () => {
    const { app, fakes, advance } = fixture()
    fakes.drain = () => Promise.reject(new Error('the driver gave up'))
    const failed = post(app, '/api/regions/eu/drain', {})
    expect(await failed).toMatchObject({ status: 503, body: { code: 'outcome_unknown' } })
    fakes.drain = () => {
      void advance(REQUEST_TIMEOUT_MS)
      return new Promise(() => {})
    }
    const late = post(app, '/api/regions/eu/drain', {})
    expect(await late).toMatchObject({ status: 503, body: { code: 'outcome_unknown' } })
  })

  it('[DRAIN-1] rejects an invalid region name, and exists only on main', async () => {
    expect((await post(fixture().app, '/api/regions/E%20U/drain', {})).status).toBe(400)
    expect((await post(fixture('regional').app, '/api/regions/eu/drain', {})).status).toBe(404)
  })
})

describe('GET /game/regions', () => {
  it.each(['main', 'regional'] as const)(
    'lists the regions that accept sessions, on a %s server',
    async (role) => {
      const { app, fakes } = fixture(role)
      fakes.registrations.push(
        regionServer('eu', { playerUrl: 'https://eu.example' }),
        regionServer('us'),
        regionServer('asia', { draining: true }),
      )
      await get(app, '/game/regions').expect(200, {
        regions: [{ region: 'eu', url: 'https://eu.example' }, { region: 'us' }],
      })
    },
  )
})

describe('on a regional server', () => {
  it('the routes that register, list and drain servers do not exist', async () => {
    const { app } = fixture('regional')
    const registered = await post(app, PATH, { region: 'asia', base_url: 'http://localhost:8083' })
    const listed = await get(app, '/api/regions')
    expect([registered.status, listed.status]).toEqual([404, 404])
  })
})

describe('GET /api/regions/status', () => {
  it.each(['main', 'regional'] as const)(
    '[REG-8] lists regions with and without servers on a %s server',
    async (role) => {
      const servers = [
        regionServer('eu', { capacity: 10 }),
        regionServer('eu', { capacity: 20, draining: true }),
        regionServer('eu', { capacity: 40, liveness: 'unavailable' }),
        regionServer('us'),
      ]
      const { app, fakes } = fixture(role, { gameRegions: { list: () => servers } })
      fakes.knownRegions = ['asia', 'eu', 'main', 'us'].map((region) => ({
        region,
        isDrained: region === 'asia' || region === 'us',
        mayHaveSessions: false,
      }))
      const descriptor = { ...regionServer('main'), role: 'main' as const }
      fakes.members = [
        { name: 'a', address: '10.0.0.1:7946', status: 'alive', isSelf: false, descriptor },
        { name: 'b', address: '10.0.0.2:7946', status: 'dead', isSelf: false, descriptor },
      ]
      expect((await get(app, '/api/regions/status')).body.regions).toEqual([
        { region: 'asia', status: 'unavailable', drained: true, servers: 0, active_sessions: 0 },
        { region: 'eu', status: 'available', drained: false, servers: 2, active_sessions: 0, capacity: 30 },
        { region: 'main', status: 'available', drained: false, servers: 1, active_sessions: 0 },
        { region: 'us', status: 'draining', drained: true, servers: 1, active_sessions: 0 },
      ])
    },
  )
})
