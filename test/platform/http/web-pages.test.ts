import { describe, expect, it } from '@jest/globals'
import { clusterCredentials } from '../../support/cluster-credentials.ts'
import { JSON_HEADERS, post, send } from '../../backend/api/fixture.ts'
import { newMain } from '../../backend/composed-main.ts'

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
  ])('[ACC-17] may send tokens and JSON to %s cluster', async (_kind, { application }, origin) => {
    const answer = await send(application, 'OPTIONS', '/game/start', { headers: { origin, ...PREFLIGHT } })
    expect(answer.status).toBe(204)
    expect(answer.headers['access-control-allow-origin']).toBe('*')
    expect(answer.headers['access-control-allow-methods']).toBe('GET, POST, PUT')
    expect(answer.headers['access-control-allow-headers']).toContain('authorization, content-type')
  })

  it('[ACC-17] reads sessions and refusals of a protected cluster', async () => {
    const { application } = closed
    const origin = 'https://studio.example'
    const authorization = `Bearer ${clusterCredentials().prove('operator', 'ann')}`
    const started = await post(application, '/game/start', { user_id: 'u' }, { origin, authorization })
    const refused = await post(application, '/game/start', { user_id: 'u' }, { origin })
    expect([started.status, refused.status]).toEqual([201, 401])
    for (const { headers } of [started, refused]) expect(headers['access-control-allow-origin']).toBe('*')
  })

  it('[ACC-17] reads nothing but the paths for games', async () => {
    const authorization = `Bearer ${clusterCredentials().prove('operator', 'ann')}`
    for (const path of ['/api/regions', '/metrics', '/health']) {
      const headers = { origin: 'https://studio.example', authorization }
      const answer = await send(closed.application, 'GET', path, { headers })
      expect([answer.status, answer.headers['access-control-allow-origin']]).toEqual([200, undefined])
    }
  })
})

describe('an open cluster', () => {
  const start = (origin: string, host = '10.0.0.5:8080') =>
    post(open.application, '/game/start', { user_id: 'u' }, { origin, host })

  it.each([
    'http://localhost:5173',
    'http://app.localhost',
    'http://127.0.0.1:3000',
    'http://[::1]:3000',
    'capacitor://localhost',
    'http://10.0.0.5:8080',
    'http://10.0.0.5:5173',
    'https://game.example',
  ])('[ACC-18] serves pages of its own host and of the own machine: %s', async (origin) => {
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
  ])('[ACC-18] refuses pages of other hosts: %j', async (origin) => {
    expect(await start(origin)).toMatchObject({ status: 403, json: { code: 'forbidden' } })
    const body = { region: 'asia', base_url: 'http://localhost:1' }
    expect((await post(open.application, '/api/regions/register', body, { origin })).status).toBe(403)
    const listed = await send(open.application, 'GET', '/api/regions', {
      headers: { ...JSON_HEADERS, origin },
    })
    expect(listed.status).toBe(403)
  })
})
