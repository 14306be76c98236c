import { once } from 'node:events'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterEach, describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { silentLogger } from '#src/base/logger-port.ts'
import { listenForPlayers } from '#src/gossiper/app.ts'
import type { GossiperAppDeps } from '#src/gossiper/router.ts'
import type { HttpServer } from '#src/platform/http/listen.ts'
import { noGossiperEvents } from '#support/no-events.ts'
import { certificate, gossiperFixture, toProblem } from './fixture.ts'

const HOST = '127.0.0.1'
const servers: HttpServer[] = []

async function serve(
  options: Partial<Parameters<typeof listenForPlayers>[1]> = {},
  deps: Partial<GossiperAppDeps> = {},
) {
  const { app } = gossiperFixture(deps)
  const server = await listenForPlayers(app, { host: HOST, port: 0, log: silentLogger, ...options })
  servers.push(server)
  return { server, api: request(`${options.tls ? 'https' : 'http'}://${HOST}:${server.port}`) }
}

async function openIdleConnections(port: number, count: number) {
  const sockets = Array.from({ length: count }, () => connect(port, HOST).on('error', () => {}))
  await Promise.all(sockets.map((socket) => once(socket, 'connect')))
  return sockets
}

afterEach(async () => {
  for (const server of servers.splice(0)) await server.close(0)
})

describe("a gossiper's app", () => {
  it.each([
    ['get', '/gossip', 'POST'],
    ['post', '/update', 'GET'],
    ['delete', '/state', 'GET, HEAD'],
    ['post', '/', 'GET, HEAD'],
  ] as const)('[GSP-2] responds to %s %s with 405 and Allow: %s', async (method, path, allow) => {
    await gossiperFixture().api[method](path).expect(405).expect('allow', allow)
  })

  it('[GSP-2] responds to an unknown path with 404', async () => {
    const { api } = gossiperFixture()
    expect(toProblem(await api.get('/scores'))).toMatchObject({ status: 404, code: 'not_found' })
  })

  it('serves the metrics unchanged', async () => {
    const { api } = gossiperFixture()
    expect(await api.get('/metrics')).toMatchObject({ status: 200, text: 'rounds 0\n', type: 'text/plain' })
  })

  it('counts requests by route, and all unknown paths as "other"', async () => {
    const routes: string[] = []
    const events = { ...noGossiperEvents, requestFinished: (route: string) => void routes.push(route) }
    const { api } = gossiperFixture({ events })
    await api.get('/update?playerId=a&score=1')
    await api.get('/scores')
    expect(routes).toEqual(['/update', 'other'])
  })

  it.each(['/state', '/update?playerId=a&score=1', '/metrics', '/leaderboard'])(
    '[GSP-9] requires the token for GET %s',
    async (path) => {
      const { api, board } = gossiperFixture({ token: 's3cret' })
      for (const headers of [{}, { authorization: 'Bearer wrong' }, { authorization: 's3cret' }])
        await api.get(path).set(headers).expect(401).expect('www-authenticate', 'Bearer')
      expect(board.size).toBe(0)
      await api.get(path).auth('s3cret', { type: 'bearer' }).expect(200)
    },
  )

  it('does not recommend `gamemesh token`, whose tokens it does not accept', async () => {
    const response = await gossiperFixture({ token: 's3cret' }).api.get('/state').expect(401)
    expect(response.text).not.toContain('gamemesh token')
  })
})

describe('the host check of an unprotected node on loopback', () => {
  it.each(['evil.example', 'evil.example:8081', 'localhost.evil.example', '127.0.0.1.evil.example'])(
    '[GSP-15] rejects the host %s, which could be used for DNS rebinding',
    async (host) => {
      const { api, board } = gossiperFixture({ hostNames: [] })
      for (const path of ['/update?playerId=a&score=1', '/state', '/']) {
        const response = await api.get(path).set({ host })
        expect(toProblem(response)).toMatchObject({ status: 421, code: 'host_not_served' })
      }
      expect(board.size).toBe(0)
    },
  )

  it.each(['localhost:8081', 'LocalHost', '127.0.0.1:8081', '[::1]:8081', '10.0.0.1', 'Game.example:80'])(
    '[GSP-15] accepts the host %s',
    async (host) => {
      const { api } = gossiperFixture({ hostNames: ['game.example'] })
      await api.get('/state').set({ host }).expect(200)
    },
  )

  it('[GSP-15] accepts an HTTP/1.0 request without a host', async () => {
    const { server } = await serve({}, { hostNames: [] })
    const socket = connect(server.port, HOST)
    socket.write('GET /state HTTP/1.0\r\n\r\n')
    expect(await text(socket)).toMatch(/^HTTP\/1.1 200 /)
  })

  it('[GSP-15] does not apply to a node that other machines can reach', async () => {
    await gossiperFixture().api.get('/state').set({ host: 'game.example' }).expect(200)
  })
})

describe("a gossiper's HTTP server", () => {
  it('[GSP-1] listens on the IPv4 address of "localhost"', async () => {
    const { api } = await serve({ host: 'localhost' })
    await api.get('/state').expect(200, '{}').expect('x-content-type-options', 'nosniff')
  })

  it('fails to start if the port is in use', async () => {
    const { server } = await serve()
    await expect(serve({ port: server.port })).rejects.toMatchObject({ code: 'EADDRINUSE' })
  })

  it('serves other clients while one client holds all connections', async () => {
    const { server, api } = await serve({ maxConnections: 4 })
    const idle = await openIdleConnections(server.port, 4)
    for (let probe = 0; probe < 20; probe++) await api.get('/state').expect(200, '{}')
    for (const socket of idle) socket.destroy()
  })

  it('serves other clients and stops promptly despite unfinished TLS handshakes', async () => {
    const tls = { cert: certificate('one'), key: certificate('one-key') }
    const { server, api } = await serve({ maxConnections: 4, tls })
    const idle = await openIdleConnections(server.port, 12)
    await api.get('/state').disableTLSCerts().expect(200)
    const closed = idle.map(async (socket) => socket.closed || once(socket, 'close'))
    await server.close(60_000)
    await Promise.all(closed)
  })
})
