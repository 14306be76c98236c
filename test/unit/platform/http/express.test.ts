import { describe, expect, it } from '@jest/globals'
import type { RequestHandler } from 'express'
import request from 'supertest'
import { createRouter, methodNotAllowed, RESPOND_TO_OPTIONS } from '#src/platform/http/express.ts'
import { testApp } from './test-app.ts'

const ok: RequestHandler = (_req, res) => void res.json({})

function createApp() {
  const router = createRouter()
  router.route('/read').get(ok).all(methodNotAllowed)
  router.route('/write').post(ok).delete(ok).all(methodNotAllowed)
  router.route('/stream').head(methodNotAllowed).get(ok).all(methodNotAllowed)
  return testApp((app) => app.use(router).get('/direct', ok)).app
}

describe('routing', () => {
  it.each(['/nothing', '/read/', '/READ', '//read', '/direct/', '/Direct', '/constructor', '/__proto__'])(
    '[HTTP-13] responds with 404 to %s',
    async (path) => {
      const response = await request(createApp()).get(path).expect(404)
      expect(response.body.code).toBe('not_found')
    },
  )

  it.each([
    ['get', '/write', 'POST, DELETE'],
    ['post', '/read', 'GET, HEAD'],
    ['options', '/read', 'GET, HEAD'],
    ['put', '/stream', 'GET'],
  ] as const)('[HTTP-13] responds with 405 and Allow to %s %s', async (method, path, allow) => {
    const response = await request(createApp())[method](path).expect(405).expect('allow', allow)
    expect(response.body.code).toBe('method_not_allowed')
  })

  it('[HTTP-13] serves HEAD like GET, unless the route rejects it', async () => {
    await request(createApp()).head('/read').expect(200)
    await request(createApp()).head('/stream').expect(405)
  })

  it('[HTTP-13] lists the methods in response to OPTIONS if the app enables that', async () => {
    const app = createApp().enable(RESPOND_TO_OPTIONS)
    await request(app).options('/read').expect(204, '').expect('allow', 'GET, HEAD, OPTIONS')
    await request(app).put('/write').expect(405).expect('allow', 'POST, DELETE, OPTIONS')
  })
})
