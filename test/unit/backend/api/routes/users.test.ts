import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, jest } from '@jest/globals'
import request from 'supertest'
import { SessionErasedError } from '#src/backend/players/player-row.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { serveFake } from '#support/e2e/fake-server.ts'
import { clusterCredentials } from '#support/cluster-credentials.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { memoryPlayers } from '#support/memory-players.ts'
import { newMain } from '#support/backend/composed-main.ts'
import { bearer, fixture, get, post, REQUEST_TIMEOUT_MS } from '#support/backend/api-fixture.ts'

describe('DELETE /api/users/{user_id}', () => {
  it.each(['ann', 'team/ann', '100% ?#&', 'Аня 🎮', '🎮'.repeat(128)])(
    '[DEL-1] erases the sessions and score of the user %j, and is idempotent',
    async (userId) => {
      const { app } = newMain()
      const id = encodeURIComponent(userId)
      const { body } = await post(app, '/game/start', { user_id: userId }).expect(201)
      await request(app).put(`/game/players/${id}`).send({ score: 7 }).expect(200)
      await request(app).delete(`/api/users/${id}`).expect(204, '')
      await get(app, `/game/sessions/${body.session_id}`).expect(404)
      await get(app, `/game/players/${id}`).expect(404)
      await get(app, '/game/players').expect(200, { players: [] })
      await request(app).delete(`/api/users/${id}`).expect(204)
    },
  )

  it.each([
    ['is too long', 'a'.repeat(129)],
    ['is not valid UTF-8', '%ED%A0%80'],
    ['has a malformed escape', '%zz'],
  ])('[DEL-1] responds with 400 if the ID %s', async (_name, id) => {
    await request(newMain().app).delete(`/api/users/${id}`).expect(400)
  })

  it('[DEL-1] rejects a read-only token without erasing any data', async () => {
    const { app } = newMain({}, 'the secret of the login service 01')
    const operator = bearer(clusterCredentials().issue('operator', 'ops'))
    const reader = bearer(clusterCredentials().issue('reader', 'dashboard'))
    const { body } = await post(app, '/game/start', { user_id: 'ann' }, operator).expect(201)
    await request(app).delete('/api/users/ann').set(reader).expect(403)
    await get(app, `/game/sessions/${body.session_id}`, reader).expect(200)
  })

  it('[DEL-1] responds with 503 if the store fails', async () => {
    const { app, fakes } = fixture()
    fakes.sessions.eraseUser = () => Promise.reject(new StoreUnavailableError('no host is available'))
    await request(app).delete('/api/users/ann').expect(503).expect('retry-after', /^\d+$/)
  })

  it("[DEL-8] rejects scores from an open feed, even if the erasure that found the feed's session was interrupted", async () => {
    const players = memoryPlayers()
    const { app, store } = newMain({}, undefined, { players })
    const { body } = await post(app, '/game/start', { user_id: 'ann' }).expect(201)
    const eraseUser = store.eraseUser.bind(store)
    jest.spyOn(store, 'eraseUser').mockImplementationOnce(async (...args) => {
      await eraseUser(...args)
      throw new StoreUnavailableError('no host is available')
    })
    await request(app).delete('/api/users/ann').expect(503)
    await request(app).delete('/api/users/ann').expect(204)

    const write = { score: 7n, metadata: 'keep', sessionStartedAtMs: Date.parse(body.started_at) } as const
    const saved = players.write('ann', write, 1n, manualRuntime().runtime.deadline(1_000))
    await expect(saved).rejects.toThrow(SessionErasedError)
  })

  it('[DEL-1] allows more time than the request timeout', async () => {
    const { app, fakes, advance } = fixture()
    fakes.sessions.eraseUser = async (_userId, { deadline }) => {
      await advance(2 * REQUEST_TIMEOUT_MS)
      deadline.throwIfExpired('the erasure')
      return []
    }
    await request(app).delete('/api/users/ann').expect(204)
  })

  it('[DEL-1] uses the request timeout if that is longer than 30 seconds', async () => {
    const { app, fakes, advance } = fixture('main', { requestTimeoutMs: 120_000 })
    fakes.sessions.eraseUser = async (_userId, { deadline }) => {
      await advance(100_000)
      deadline.throwIfExpired('the erasure')
      return []
    }
    await request(app).delete('/api/users/ann').expect(204)
  })

  it('[DEL-1] does not close the connection as stalled while the erasure runs', async () => {
    const stalledMs = 1_000
    const { server, fakes } = await serveFake({ stalledMs })
    fakes.sessions.eraseUser = () => sleep(1.5 * stalledMs, [])
    try {
      await request(`http://127.0.0.1:${server.port}`).delete('/api/users/ann').expect(204)
    } finally {
      await server.close(0)
    }
  })
})
