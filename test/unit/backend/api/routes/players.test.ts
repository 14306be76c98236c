import { describe, expect, it } from '@jest/globals'
import type { Express } from 'express'
import request from 'supertest'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import { clusterCredentials } from '#support/cluster-credentials.ts'
import { newMain } from '#support/backend/composed-main.ts'
import { bearer, get, JSON_HEADERS } from '#support/backend/api-fixture.ts'

const KEY = 'the secret of the login service 01'
const ANN = bearer(signPlayerToken(KEY, 'ann'))
const BOB = bearer(signPlayerToken(KEY, 'bob'))
const GAME_SERVER = bearer(clusterCredentials().issue('game-server', 'arena'))
const OPERATOR = bearer(clusterCredentials().issue('operator', 'admin'))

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
    expect((await put(app, '/game/players/ann', '{"score":1}', ANN)).status).toBe(200)
    expect((await put(app, '/game/players/bob', '{"score":1}', ANN)).status).toBe(403)
    expect((await get(app, '/game/players/ann', BOB)).status).toBe(200)
  })

  it('[PLAYER-6] accepts scores only from game servers and operators when SCORE_WRITERS=servers', async () => {
    const { app } = newMain({ scoreWriters: 'servers' }, KEY)
    for (const headers of [OPERATOR, GAME_SERVER])
      expect((await put(app, '/game/players/ann', '{"score":1}', headers)).status).toBe(200)
    expect((await put(app, '/game/players/ann', '{"score":999}', ANN)).body).toMatchObject({
      status: 403,
      detail: expect.stringContaining('SCORE_WRITERS=servers'),
    })
    expect((await get(app, '/game/players/ann', ANN)).body.score).toBe(1)
  })

  it('[PLAYER-1980] lists every score with all its digits, and only for operators', async () => {
    const { app } = newMain({}, KEY)
    await put(app, '/game/players/ann', '{"score":-9223372036854775807}', ANN)
    const list = (headers: Record<string, string>) => request(app).get('/api/scores').set(headers)

    expect((await list(OPERATOR)).text).toBe('{"scores":[{"id":"ann","score":-9223372036854775807}]}')
    await list({}).expect(401)
    await list(ANN).expect(403)
    await list(GAME_SERVER).expect(403)
  })

  it('[PLAYER-11] deletes a score without ending the session', async () => {
    const { app } = newMain({}, KEY)
    const started = await request(app).post('/game/start').set(ANN).send({ user_id: 'ann' })
    await put(app, '/game/players/ann', '{"score":999}', ANN)
    const remove = async (headers: Record<string, string>) =>
      (await request(app).delete('/game/players/ann').set(headers)).status
    expect([await remove(ANN), await remove(GAME_SERVER), await remove(OPERATOR)]).toEqual([403, 204, 204])
    expect((await get(app, '/game/players/ann', ANN)).status).toBe(404)
    expect((await get(app, `/game/sessions/${started.body.session_id}`, ANN)).body.status).toBe('active')
    expect((await put(app, '/game/players/ann', '{"score":1}', ANN)).body.score).toBe(1)
  })
})

describe('protected_metadata', () => {
  const PATH = '/game/players/ann'

  it('[PLAYER-16] is visible only to its player, game servers and operators', async () => {
    const { app, lines } = newMain({}, KEY)
    await put(app, PATH, '{"score":7}', ANN)
    const written = await put(app, PATH, '{"protected_metadata":{"note":"suspect"}}', GAME_SERVER)
    expect(written.body).toMatchObject({ score: 7, protected_metadata: { note: 'suspect' } })
    for (const headers of [ANN, GAME_SERVER, OPERATOR])
      expect((await get(app, PATH, headers)).body).toEqual(written.body)
    const visibleToBob = [await get(app, PATH, BOB), await get(app, '/game/players', BOB)]
    for (const { text } of visibleToBob) expect(text).toMatch(/"id":"ann","score":7,"timestamp":\d+\}/)
    expect(JSON.stringify(lines)).not.toContain('suspect')
  })

  it('[PLAYER-14] does not add a player to the leaderboard, and is hidden from other players', async () => {
    const { app } = newMain({}, KEY)
    const player = { id: 'ann', protected_metadata: { coins: 5 } }
    await put(app, PATH, '{"protected_metadata":{"coins":5}}', GAME_SERVER).expect(200, player)
    for (const headers of [ANN, GAME_SERVER, OPERATOR]) await get(app, PATH, headers).expect(200, player)
    await get(app, PATH, BOB).expect(404)
    await get(app, '/game/players', OPERATOR).expect(200, { players: [] })
    await put(app, PATH, '{"protected_metadata":{}}', GAME_SERVER).expect(200, { id: 'ann' })
    await get(app, PATH, OPERATOR).expect(404)
  })

  it('[PLAYER-11] survives the deletion of the score, but not an erasure', async () => {
    const { app } = newMain()
    await put(app, PATH, '{"score":7,"metadata":{"team":"red"},"protected_metadata":{"banned":true}}').expect(
      200,
    )
    await request(app).delete(PATH).expect(204)
    await get(app, PATH).expect(200, { id: 'ann', protected_metadata: { banned: true } })
    await request(app).delete('/api/users/ann').expect(204)
    await get(app, PATH).expect(404)
  })

  it('[PLAYER-14] is not saved if the request also sets metadata without a score', async () => {
    const { app } = newMain()
    const { body } = await put(app, PATH, '{"metadata":{"team":"red"},"protected_metadata":{"coins":5}}')
    expect(body).toMatchObject({ status: 400, detail: expect.stringContaining('only protected_metadata') })
    await get(app, PATH).expect(404)
  })

  it.each(['{"coins":999}', '{}', 'null'])('[PLAYER-16] cannot be set to %s by a player', async (value) => {
    const { app } = newMain({}, KEY)
    const { body } = await put(app, PATH, '{"score":1,"protected_metadata":{"coins":5}}', GAME_SERVER)
    expect((await put(app, PATH, `{"score":2,"protected_metadata":${value}}`, ANN)).status).toBe(403)
    expect((await get(app, PATH, ANN)).body).toEqual(body)
  })

  it.each([7, null, [], { text: 'x'.repeat(4_096) }])(
    '[PLAYER-16] has the same limits as metadata (%#)',
    async (value) => {
      const { body } = await put(newMain().app, PATH, JSON.stringify({ protected_metadata: value }))
      expect(body).toMatchObject({ status: 400, detail: expect.stringContaining('protected_metadata') })
    },
  )
})
