import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import express, { type ErrorRequestHandler } from 'express'
import request from 'supertest'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import { ConfigError, loadConfig, type ServerOptions } from '#src/backend/index.ts'
import { closed, listenOn } from '#support/e2e/gamemesh-process.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { httpError } from '#support/http-error.ts'
import { freePorts } from '#support/ports.ts'

const PLAYER_KEY = 'a-secret-of-32-characters-or-more'
const bearer = (userId: string) => ({ authorization: `Bearer ${signPlayerToken(PLAYER_KEY, userId)}` })

let servers: InProcessCluster
beforeEach(() => void (servers = new InProcessCluster()))
afterEach(() => servers.close())

describe('custom routes', () => {
  const routes: ServerOptions['routes'] = (app, { allow, json, shedLoad, sessions }) => {
    app.post('/game/reports/:id', allow('player'), json, shedLoad, async (req, res) => {
      const { caller, context } = res.locals
      const session = await sessions.find(req.params.id, context)
      res.json({ by: caller.kind === 'player' && caller.userId, about: session.userId, body: req.body })
    })
    app.get('/game/closed', () =>
      Promise.reject(httpError(423, 'the shop is closed', { 'Retry-After': '9' })),
    )
  }

  it('[EXT-1] authenticate the caller, parse the body and read sessions', async () => {
    const { app } = await servers.createServer({ PLAYER_KEY }, { routes })
    const { body: started } = await request(app)
      .post('/game/start')
      .set(bearer('bob'))
      .send({ user_id: 'bob' })
    const path = `/game/reports/${started.session_id}`

    await request(app)
      .post(path)
      .send({})
      .expect(401)
      .expect('content-type', /problem\+json/)
    await request(app)
      .post(path)
      .set(bearer('ann'))
      .send({ reason: 'spam' })
      .expect(200, { by: 'ann', about: 'bob', body: { reason: 'spam' } })
    const { text: metrics } = await request(app).get('/metrics')
    expect(metrics).toContain('route="/game/reports/{id}"')
  })

  it("[EXT-1] count against the player's rate limit", async () => {
    const url = (await servers.addServer({ PLAYER_KEY }, { routes })).url
    const send = () =>
      request(url)
        .post('/game/reports/x')
        .set(bearer('ann'))
        .send({ pad: 'x'.repeat(16_000) })
    const responses = await Promise.all(Array.from({ length: 60 }, send))
    expect(responses.map(({ status }) => status)).toContain(429)
  })

  it('[EXT-1] turn an error with a 4xx status into a problem document', async () => {
    const { app } = await servers.createServer({}, { routes })
    const { body } = await request(app).get('/game/closed').expect(423).expect('retry-after', '9')
    expect(body).toMatchObject({ code: 'rejected', status: 423, detail: 'the shop is closed' })
  })

  it('[EXT-1] can be called from a browser', async () => {
    const { app } = await servers.createServer({ PLAYER_KEY }, { routes })
    await request(app)
      .options('/game/reports/1')
      .set({ origin: 'https://game.example', 'access-control-request-method': 'POST' })
      .expect(204)
      .expect('access-control-allow-origin', '*')
  })

  it('[EXT-1] can be added asynchronously, or later through server.app', async () => {
    const { app } = await servers.createServer(
      {},
      {
        async routes(target) {
          await new Promise(setImmediate)
          target.get('/early', (_req, res) => void res.json('early'))
        },
      },
    )
    app.get('/late', (_req, res) => void res.json('late'))
    await request(app).get('/early').expect(200)
    await request(app).get('/late').expect(200)
    expect((await request(app).get('/never').expect(404)).body.code).toBe('not_found')
  })

  it('[EXT-1] do not change the built-in routes, even with a body parser and an error handler', async () => {
    const teapot: ErrorRequestHandler = (_error, _req, res, _next) => void res.sendStatus(418)
    const { app } = await servers.createServer({}, { routes: (target) => target.use(express.json(), teapot) })
    const { text } = await request(app)
      .put('/game/players/ann')
      .type('json')
      .send('{"score":9007199254740993}')
    expect(text).toContain('"score":9007199254740993')
    await request(app).post('/game/exit').send({}).expect(400)
  })
})

describe('the lifecycle', () => {
  it('[EXT-5] listens until it is closed, without a signal handler', async () => {
    const countHandlers = () => process.listenerCount('SIGTERM') + process.listenerCount('SIGINT')
    const before = countHandlers()
    const server = await servers.createServer()
    const { port } = await server.listen()
    await request(`http://127.0.0.1:${port}`).get('/health').expect(200)
    expect(countHandlers()).toBe(before)

    await server.close()
    await closed(await listenOn(port))
  })

  it('[EXT-5] closes the store if the port is in use', async () => {
    const port = await freePorts(1)
    const occupant = await listenOn(port)
    const server = await servers.createServer({ PORT: String(port) })
    await expect(server.listen()).rejects.toMatchObject({ code: 'EADDRINUSE' })
    await closed(occupant)
    await request(server.app).post('/game/start').send({ user_id: 'ann' }).expect(503)
  })

  it('[EXT-5] does not listen after it was closed', async () => {
    const server = await servers.createServer()
    await server.close()
    await expect(server.listen()).rejects.toThrow('closed')
  })

  it('reports all invalid variables in one error', () => {
    const load = () => loadConfig({ PORT: 'eighty', LOG_LEVEL: 'loud' })
    expect(load).toThrow(ConfigError)
    expect(load).toThrow(/PORT[^]*LOG_LEVEL/)
  })
})

it('[OPS-1810] a server returns the page for the page’s routes, but not for custom routes or the API', async () => {
  const GAME_DIR = join(import.meta.dirname, '../../../../template')
  const { app } = await servers.createServer(
    { GAME_DIR },
    { routes: (target) => target.get('/shop', (_req, res) => res.send('shop')) },
  )

  await request(app).get('/room/ABCD').expect(200, /<html/)
  await request(app).get('/shop').expect(200, 'shop')
  await request(app).get('/api/typo').expect(404)
})
