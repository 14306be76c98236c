import { describe, expect, it } from '@jest/globals'
import type { Express } from 'express'
import request from 'supertest'
import { signPlayerToken } from '../../../src/backend/auth/player-tokens.ts'
import { newMain } from '../composed-main.ts'
import { bearer, get, JSON_HEADERS } from './fixture.ts'

const KEY = 'the secret of the login service 01'

function put(app: Express, path: string, body: string, headers: Record<string, string> = {}) {
  return request(app)
    .put(path)
    .set({ ...JSON_HEADERS, ...headers })
    .send(body)
}

describe('/game/players', () => {
  it('[PLAYER-2] keeps every digit of a score, and rejects scores that are not 64-bit integers', async () => {
    const { app } = newMain()
    const stored = await put(app, '/game/players/ann%20b', '{"score":9223372036854775807}')
    expect(stored).toMatchObject({ status: 200 })
    expect(stored.text).toContain('{"id":"ann b","score":9223372036854775807,"timestamp":')
    for (const body of [
      '{}',
      '{"score":"7"}',
      '{"score":1.5}',
      '{"score":9223372036854775808}',
      '{"score":1,"metadata":7}',
    ]) {
      const rejected = await put(app, '/game/players/ann', body)
      expect([body, rejected.status]).toEqual([body, 400])
    }
    expect((await get(app, '/game/players/ann')).body).toMatchObject({
      status: 404,
      code: 'player_not_found',
    })
  })

  it('[PLAYER-2] keeps metadata until it is replaced or removed', async () => {
    const { app } = newMain()
    const write = async (body: string) => (await put(app, '/game/players/ann', body)).body.metadata
    expect(await write('{"score":1,"metadata":{"team":"red"}}')).toEqual({ team: 'red' })
    expect(await write('{"score":2}')).toEqual({ team: 'red' })
    expect(await write('{"score":3,"metadata":{}}')).toBeUndefined()
    expect(await write('{"score":4}')).toBeUndefined()
  })

  it('[PLAYER-5] lists the highest scores first', async () => {
    const { app } = newMain()
    for (const [id, score] of [
      ['ann', 1],
      ['bob', 3],
      ['chen', 2],
    ])
      await put(app, `/game/players/${id}`, `{"score":${score}}`)
    const { body } = await get(app, '/game/players?limit=2')
    expect(body.players).toEqual([
      expect.objectContaining({ rank: 1, id: 'bob', score: 3 }),
      expect.objectContaining({ rank: 2, id: 'chen', score: 2 }),
    ])
    expect((await get(app, '/game/players?limit=101')).status).toBe(400)
  })

  it('[PLAYER-6] lets players write only their own score, and read any score', async () => {
    const { app } = newMain({}, KEY)
    const headers = bearer(signPlayerToken(KEY, 'ann'))
    expect((await put(app, '/game/players/ann', '{"score":1}', headers)).status).toBe(200)
    expect((await put(app, '/game/players/bob', '{"score":1}', headers)).status).toBe(403)
    const bob = bearer(signPlayerToken(KEY, 'bob'))
    expect((await get(app, '/game/players/ann', bob)).status).toBe(200)
  })
})
