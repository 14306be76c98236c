import { describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { clusterCredentials } from '#support/cluster-credentials.ts'
import { get, JSON_HEADERS, post } from '#support/backend/api-fixture.ts'
import { newMain } from '#support/backend/composed-main.ts'

const open = newMain({ allowedHosts: ['game.example'] })
const closed = newMain({}, 'the secret of the login service 01')
const PREFLIGHT = {
  'access-control-request-method': 'POST',
  'access-control-request-headers': 'authorization,content-type',
}

describe('a game in a browser', () => {
  it.each([
    ['a protected', closed, 'https://studio.example'],
    ['an open', open, 'http://localhost:5173'],
  ])('[ACC-17] can send tokens and JSON to %s cluster', async (_kind, { app }, origin) => {
    const response = await request(app)
      .options('/game/start')
      .set({ origin, ...PREFLIGHT })
    expect(response.status).toBe(204)
    expect(response.headers['access-control-allow-origin']).toBe('*')
    expect(response.headers['access-control-allow-methods']?.split(',')).toEqual(
      expect.arrayContaining(['GET', 'POST', 'PUT']),
    )
    expect(response.headers['access-control-allow-headers']).toContain('authorization, content-type')
  })

  it('[ACC-17] can read sessions and error responses from a protected cluster', async () => {
    const { app } = closed
    const origin = 'https://studio.example'
    const authorization = `Bearer ${clusterCredentials().issue('operator', 'ann')}`
    const started = await post(app, '/game/start', { user_id: 'u' }, { origin, authorization })
    const rejected = await post(app, '/game/start', { user_id: 'u' }, { origin })
    expect([started.status, rejected.status]).toEqual([201, 401])
    for (const { headers } of [started, rejected]) expect(headers['access-control-allow-origin']).toBe('*')
    expect(rejected.headers['access-control-expose-headers']).toContain('retry-after')
  })

  it('[ACC-17] cannot read paths outside /game', async () => {
    const authorization = `Bearer ${clusterCredentials().issue('operator', 'ann')}`
    for (const path of ['/api/regions', '/metrics', '/health']) {
      const headers = { origin: 'https://studio.example', authorization }
      const response = await get(closed.app, path, headers)
      expect([response.status, response.headers['access-control-allow-origin']]).toEqual([200, undefined])
    }
  })
})

describe('an open cluster', () => {
  const start = (origin: string, host = '10.0.0.5:8080') =>
    post(open.app, '/game/start', { user_id: 'u' }, { origin, host })

  it.each([
    'http://localhost:5173',
    'http://app.localhost',
    'http://127.0.0.1:3000',
    'http://[::1]:3000',
    'capacitor://localhost',
    'http://10.0.0.5:8080',
    'http://10.0.0.5:5173',
    'https://game.example',
  ])('[ACC-8] serves pages on its own host or on localhost: %s', async (origin) => {
    expect((await start(origin)).status).toBeLessThan(300)
  })

  it.each([
    'https://evil.example',
    'http://localhost.evil.example',
    'http://127.0.0.1.evil.example',
    'http://203.0.113.5',
    'http://10.0.0.50:8080',
    'null',
    '',
    'file://',
  ])('[ACC-8] rejects pages on other hosts: %j', async (origin) => {
    expect(await start(origin)).toMatchObject({ status: 403, body: { code: 'forbidden' } })
    const body = { region: 'asia', base_url: 'http://localhost:1' }
    expect((await post(open.app, '/api/regions/register', body, { origin })).status).toBe(403)
    const listed = await get(open.app, '/api/regions', { ...JSON_HEADERS, origin })
    expect(listed.status).toBe(403)
  })
})
