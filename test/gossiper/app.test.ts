import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { request as httpRequest } from 'node:http'
import { get as httpsGet } from 'node:https'
import { connect } from 'node:net'
import { afterEach, describe, expect, it } from '@jest/globals'
import { silentLogger } from '../../src/base/logger-port.ts'
import { type HttpServer, listen } from '../../src/platform/http/listen.ts'
import { MAX_GOSSIP_BYTES } from '../../src/gossiper/peer-client.ts'
import { listenForPlayers } from '../../src/gossiper/app.ts'
import { BodyBudget, createRequestListener } from '../../src/platform/http/request-listener.ts'
import { playersFixture } from './fixture.ts'

const servers: HttpServer[] = []
const CERTIFICATES = new URL('../contract/mesh-transport/certificates/', import.meta.url)
const certificate = (name: string) => readFileSync(new URL(`${name}.pem`, CERTIFICATES), 'utf8')

async function serve(host = 'localhost', limits: { maxConnections?: number } = {}) {
  const { board, application } = playersFixture()
  const server = await listenForPlayers(application, { host, port: 0, log: silentLogger, ...limits })
  servers.push(server)
  return { board, url: `http://127.0.0.1:${server.port}`, port: server.port }
}

afterEach(async () => {
  for (const server of servers.splice(0)) await server.close(0)
})

describe('the HTTP server of a gossiper', () => {
  it('[GSP-3] serves "localhost" on its IPv4 address', async () => {
    const { url } = await serve()
    const answer = await fetch(`${url}/state`)
    expect([answer.status, await answer.text()]).toEqual([200, '{}'])
    expect(answer.headers.get('x-content-type-options')).toBe('nosniff')
    expect(answer.headers.get('content-type')).toBe('application/json')
  })

  it('[GSP-3] answers HEAD with the length and no body', async () => {
    const { url } = await serve()
    const answer = await fetch(`${url}/state`, { method: 'HEAD' })
    expect([answer.headers.get('content-length'), await answer.text()]).toEqual(['2', ''])
  })

  it('[GSP-11] rejects when the port is taken', async () => {
    const { port } = await serve('127.0.0.1')
    const again = listenForPlayers(playersFixture().application, {
      host: '127.0.0.1',
      port,
      log: silentLogger,
    })
    await expect(again).rejects.toMatchObject({ code: 'EADDRINUSE' })
  })

  it('[GSP-26] serves others when one client holds all connections', async () => {
    const { url, port } = await serve('127.0.0.1', { maxConnections: 4 })
    const held = Array.from({ length: 4 }, () => connect(port, '127.0.0.1').on('error', () => {}))
    await Promise.all(held.map((socket) => once(socket, 'connect')))
    for (let probe = 0; probe < 20; probe++) {
      const answer = await fetch(`${url}/state`, { headers: { connection: 'close' } })
      expect([answer.status, await answer.text()]).toEqual([200, '{}'])
    }
    for (const socket of held) socket.destroy()
  })

  it('[GSP-27] serves others and stops at once while TLS handshakes are unfinished', async () => {
    const tls = { cert: certificate('one'), key: certificate('one-key') }
    const server = await listenForPlayers(playersFixture().application, {
      host: '127.0.0.1',
      port: 0,
      log: silentLogger,
      maxConnections: 4,
      tls,
    })
    const held = Array.from({ length: 12 }, () => connect(server.port, '127.0.0.1').on('error', () => {}))
    await Promise.all(held.map((socket) => once(socket, 'connect')))
    const status = await new Promise((resolve, reject) => {
      const at = {
        port: server.port,
        host: '127.0.0.1',
        path: '/state',
        rejectUnauthorized: false,
        agent: false,
      }
      httpsGet(at, (response) => resolve(response.resume().statusCode)).on('error', reject)
    })
    expect(status).toBe(200)
    const ended = held.map(async (socket) => socket.closed || once(socket, 'close'))
    await server.close(60_000)
    await Promise.all(ended)
  })

  it('[GSP-5] reads no body that is announced as too long', async () => {
    const { port, board } = await serve()
    const status = await new Promise((resolve, reject) => {
      const request = httpRequest({ port, host: '127.0.0.1', method: 'POST', path: '/gossip' })
      request.setHeader('content-type', 'application/json')
      request.setHeader('content-length', MAX_GOSSIP_BYTES + 1)
      request.on('response', (response) => resolve(response.resume().statusCode)).on('error', reject)
      request.flushHeaders()
    })
    expect(status).toBe(413)
    expect(board.size).toBe(0)
  })

  it('[GSP-5] stops reading a body that turns out too long', async () => {
    const { port, board } = await serve()
    const chunk = Buffer.alloc(1024 * 1024, ' ')
    const status = await new Promise((resolve, reject) => {
      const request = httpRequest({ port, host: '127.0.0.1', method: 'POST', path: '/gossip' })
      request.on('response', (response) => resolve(response.resume().statusCode)).on('error', reject)
      request.setHeader('content-type', 'application/json')
      for (let sent = 0; sent <= MAX_GOSSIP_BYTES; sent += chunk.length) request.write(chunk)
      request.end()
    })
    expect(status).toBe(413)
    expect(board.size).toBe(0)
  })

  it('[GSP-5] refuses a body when all bodies together would take too much memory', async () => {
    const { application } = playersFixture()
    const server = await listen(createRequestListener(application, new BodyBudget(10, 15)), {
      host: '127.0.0.1',
      port: 0,
      log: silentLogger,
    })
    servers.push(server)
    const post = (sent: string): Promise<string> => {
      const socket = connect(server.port, '127.0.0.1').setEncoding('utf8')
      const head = 'POST /gossip HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n'
      socket.write(`${head}Content-Length: 10\r\n\r\n${sent}`)
      return new Promise((resolve) => void socket.on('error', () => {}).once('data', resolve))
    }
    void post(' '.repeat(9))
    // The first body may arrive after the second.
    let answer = ''
    while (!answer.includes('429')) answer = await post(' '.repeat(10))
    expect(answer).toContain('"code":"too_busy"')
    expect(answer).toMatch(/retry-after: 1/i)
  })
})
