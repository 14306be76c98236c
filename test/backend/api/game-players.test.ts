import { describe, expect, it } from '@jest/globals'
import { signPlayerToken } from '../../../src/backend/auth/player-tokens.ts'
import type { Application } from '../../../src/platform/http/application.ts'
import { newMain } from '../composed-main.ts'
import { JSON_HEADERS, send } from './fixture.ts'

const KEY = 'the secret of the login service 01'

function put(application: Application, target: string, body: string, headers: Record<string, string> = {}) {
  return send(application, 'PUT', target, { headers: { ...JSON_HEADERS, ...headers }, body })
}

describe('players over HTTP', () => {
  it('[PLAYER-2] scores keep every digit, and are refused if they are no whole numbers of 64 bits', async () => {
    const { application } = newMain()
    const stored = await put(application, '/game/players/ann%20b', '{"score":9223372036854775807}')
    expect(stored).toMatchObject({ status: 200 })
    expect(stored.body).toContain('{"id":"ann b","score":9223372036854775807,"timestamp":')
    for (const body of [
      '{}',
      '{"score":"7"}',
      '{"score":1.5}',
      '{"score":9223372036854775808}',
      '{"score":1,"metadata":7}',
    ]) {
      const refused = await put(application, '/game/players/ann', body)
      expect([body, refused.status]).toEqual([body, 400])
    }
    expect((await send(application, 'GET', '/game/players/ann')).json).toMatchObject({
      status: 404,
      code: 'player_not_found',
    })
  })

  it('[PLAYER-2] metadata stay until they are replaced or removed', async () => {
    const { application } = newMain()
    const write = async (body: string) => (await put(application, '/game/players/ann', body)).json['metadata']
    expect(await write('{"score":1,"metadata":{"team":"red"}}')).toEqual({ team: 'red' })
    expect(await write('{"score":2}')).toEqual({ team: 'red' })
    expect(await write('{"score":3,"metadata":{}}')).toBeUndefined()
    expect(await write('{"score":4}')).toBeUndefined()
  })

  it('[PLAYER-5] the best come first', async () => {
    const { application } = newMain()
    for (const [id, score] of [
      ['ann', 1],
      ['bob', 3],
      ['chen', 2],
    ])
      await put(application, `/game/players/${id}`, `{"score":${score}}`)
    const { json } = await send(application, 'GET', '/game/players?limit=2')
    expect(json['players']).toEqual([
      expect.objectContaining({ rank: 1, id: 'bob', score: 3 }),
      expect.objectContaining({ rank: 2, id: 'chen', score: 2 }),
    ])
    expect((await send(application, 'GET', '/game/players?limit=101')).status).toBe(400)
  })

  it('[PLAYER-6] players write only their own score, and read all', async () => {
    const { application } = newMain({}, KEY)
    const headers = { authorization: `Bearer ${signPlayerToken(KEY, 'ann')}` }
    expect((await put(application, '/game/players/ann', '{"score":1}', headers)).status).toBe(200)
    expect((await put(application, '/game/players/bob', '{"score":1}', headers)).status).toBe(403)
    const bob = { authorization: `Bearer ${signPlayerToken(KEY, 'bob')}` }
    expect((await send(application, 'GET', '/game/players/ann', { headers: bob })).status).toBe(200)
  })
})
