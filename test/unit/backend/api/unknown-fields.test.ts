import { describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { silentLogger } from '#src/base/logger-port.ts'
import { newMain } from '#support/backend/composed-main.ts'
import { createFeeds, USER } from '#support/backend/feeds-fixture.ts'

const ID = '0b0e2f0c-5d0e-4c55-9d0b-3f1f6f1f8a11'

const ROUTES: [method: 'get' | 'put' | 'post' | 'delete', path: string, body?: object][] = [
  ['get', '/game/players'],
  ['get', '/game/players/ann'],
  ['put', '/game/players/ann', { score: 7 }],
  ['delete', '/game/players/ann'],
  ['get', '/game/players/ann/ticket'],
  ['put', '/game/players/ann/ticket', { queue: 'duel' }],
  ['delete', '/game/players/ann/ticket'],
  ['get', `/game/matches/${ID}`],
  ['get', `/game/matches/${ID}/log`],
  ['put', `/game/matches/${ID}/state`, { state_version: 0, state: {} }],
  ['post', `/game/matches/${ID}/end`, {}],
  ['post', `/game/matches/${ID}/leave`, { user_id: 'ann' }],
  ['post', `/game/matches/${ID}/unreachable`, { user_id: 'ann', epoch: 1 }],
  ['get', '/game/sessions'],
  ['get', `/game/sessions/${ID}`],
  ['post', `/game/sessions/${ID}/heartbeat`],
  ['post', `/game/sessions/${ID}/relocate`, { region: 'main' }],
]

describe('over HTTP', () => {
  const { app } = newMain({ host: '127.0.0.1' })
  const UNKNOWN = { path: 'leaderboard', message: 'is not a known field' }

  it.each(ROUTES.map(([method, path]) => [method, path] as const))(
    '[HTTP-3] %s %s rejects an unknown query parameter',
    async (method, path) => {
      const response = await request(app)[method](`${path}?leaderboard=weekly`).expect(400)
      expect(response.body.errors).toContainEqual(UNKNOWN)
    },
  )

  it.each(ROUTES.filter(([, , body]) => body))(
    '[HTTP-3] %s %s rejects an unknown field',
    async (method, path, body) => {
      const pending = request(app)[method](path)
      const response = await pending.send({ ...body, leaderboard: 'weekly' }).expect(400)
      expect(response.body.errors).toEqual([UNKNOWN])
    },
  )

  it('[HTTP-3] keeps the score when a write has an unknown field', async () => {
    await request(app).put('/game/players/bob').send({ score: 100 }).expect(200)
    await request(app).put('/game/players/bob').send({ score: 7, leaderboard: 'weekly' }).expect(400)
    expect((await request(app).get('/game/players/bob')).body.score).toBe(100)
  })

  it('[HTTP-3] ignores unknown fields in start, exit and registration requests', async () => {
    const post = (path: string, body: object) =>
      request(app)
        .post(`${path}?extra=1`)
        .send({ ...body, extra: 1 })
    const { body } = await post('/game/start', { user_id: 'eve' }).expect(201)
    await post('/game/exit', { session_id: body.session_id }).expect(200)
    expect(
      (await post('/api/regions/register', { region: 'asia', base_url: 'http://localhost:8083' })).ok,
    ).toBe(true)
  })
})

it.each([
  ['leaderboard', 'leaderboard'],
  ['я'.repeat(200), '?'.repeat(64)],
])(
  '[HTTP-3] a socket rejects and does not save a score that has an unknown field (%#)',
  async (field, quoted) => {
    const { connect, advance, players, withTimeout } = await createFeeds()
    const client = await connect()
    client.say({ type: 'score', score: 7, [field]: 'weekly' })
    await advance(0)
    expect(client.take('error')).toMatchObject([{ code: 'unsupported_message', field: quoted }])
    const saved = await withTimeout((deadline) =>
      players.read([USER], { requestId: '', deadline, log: silentLogger }),
    )
    expect(saved.size).toBe(0)
  },
)
