import { request as httpRequest } from 'node:http'
import { connect, type Socket } from 'node:net'
import { afterEach, describe, expect, it } from '@jest/globals'
import request from 'supertest'
import { silentLogger } from '#src/base/logger-port.ts'
import { listenForPlayers } from '#src/gossiper/app.ts'
import { MAX_TOTAL_BODY_BYTES } from '#src/gossiper/gossip-router.ts'
import { MAX_GOSSIP_BYTES } from '#src/gossiper/peer-client.ts'
import { FRAMES_TYPE, FROM_HEADER } from '#src/platform/http/headers.ts'
import type { HttpServer, TlsIdentity } from '#src/platform/http/listen.ts'
import { certificate, gossiperFixture, toProblem } from './fixture.ts'
import { itNeeding } from '#support/needs.ts'

const PLAYER = '{"a":{"score":1,"timestamp":5}}'
const HOST = '127.0.0.1'
const servers: HttpServer[] = []

afterEach(async () => {
  for (const server of servers.splice(0)) await server.close(0)
})

async function serve(tls?: TlsIdentity) {
  const { app, board } = gossiperFixture({ requiresPeerCertificate: tls !== undefined })
  const server = await listenForPlayers(app, { host: HOST, port: 0, log: silentLogger, ...(tls && { tls }) })
  servers.push(server)
  return { board, port: server.port }
}

describe('POST /gossip with full state', () => {
  it("[GSP-4] merges the peer's state and returns the result", async () => {
    const { api, gossip, board } = gossiperFixture()
    await api.get('/update?playerId=b&score=2')
    expect(await gossip(PLAYER)).toMatchObject({ status: 200, type: 'application/json', text: board.text() })
    expect(board.size).toBe(2)
    expect(board.state('a')).toEqual({ score: 1n, timestamp: 5n })
  })

  it('[GSP-4] compares timestamps exactly, so the later of two adjacent nanoseconds wins', async () => {
    const { gossip } = gossiperFixture()
    const later = '{"a":{"score":2,"timestamp":1696012345000000002}}'
    await gossip(later)
    expect((await gossip('{"a":{"score":3,"timestamp":1696012345000000001}}')).text).toBe(later)
  })

  it('[GSP-4] reports how many players it skipped', async () => {
    const { gossip } = gossiperFixture()
    const response = await gossip('{"a":{"score":1,"timestamp":9000000000000000000}}')
    expect(response).toMatchObject({ status: 200, text: '{}', headers: { 'gossip-left-out': '1' } })
  })

  it.each([
    ['{', 400, 'invalid_json'],
    ['', 400, 'invalid_json'],
    ['[]', 400, 'invalid_request'],
    ['null', 400, 'invalid_request'],
    ['{"b":{"score":1,"timestamp":1},"a":{"score":9,"timestamp":-1}}', 400, 'invalid_request'],
    ['{"b":{"score":1,"timestamp":1},"a":{"score":9,"timestamp":"9"}}', 400, 'invalid_request'],
    ['{"a":{"score":"9","timestamp":9}}', 400, 'invalid_request'],
  ])('[GSP-2] rejects %s with %i %s and keeps the state unchanged', async (body, status, code) => {
    const { gossip, board } = gossiperFixture()
    await gossip(PLAYER)
    expect(toProblem(await gossip(body))).toMatchObject({ status, code })
    expect(board.text()).toBe(PLAYER)
  })

  it('[GSP-2] accepts only JSON, with or without a charset', async () => {
    const { api, gossip, board } = gossiperFixture()
    await api.post('/gossip').send(Buffer.from(PLAYER)).expect(415)
    await gossip(PLAYER, 'text/plain').expect(415)
    expect((await gossip(PLAYER, FRAMES_TYPE).expect(415)).text).toContain('--delta')
    expect(board.size).toBe(0)
    await gossip(PLAYER, 'Application/JSON; charset=utf-8').expect(200)
    expect(board.size).toBe(1)
  })

  it('[GSP-2] rejects a body that is compressed or is not UTF-8', async () => {
    const { gossip } = gossiperFixture()
    await gossip(PLAYER).set('content-encoding', 'gzip').expect(415)
    const response = await gossip(Buffer.of(0x22, 0xff, 0x22))
    expect(toProblem(response)).toMatchObject({ status: 400, code: 'invalid_json' })
  })
})

describe('POST /gossip with mesh frames', () => {
  const frames = Buffer.of(0xff, 0x00, 0x0a)
  const echoFixture = () =>
    gossiperFixture({ exchangeFrames: (from, bytes) => ({ from: `echo.${from}`, frames: bytes }) })

  it('[GSP-12] passes the bytes to the engine and returns its frames unchanged', async () => {
    const { gossip } = echoFixture()
    const response = await gossip(frames, FRAMES_TYPE).set(FROM_HEADER, 'peer:1').responseType('blob')
    expect(response.headers).toMatchObject({ 'content-type': FRAMES_TYPE, [FROM_HEADER]: 'echo.peer:1' })
    expect(response.body).toEqual(frames)
  })

  it("[GSP-2] rejects frames without the sender's address", async () => {
    await echoFixture().gossip(frames, FRAMES_TYPE).expect(400)
  })
})

describe('authentication of peers', () => {
  it('[GSP-9] requires the token if the node has one', async () => {
    const { gossip, board } = gossiperFixture({ token: 's3cret' })
    await gossip(PLAYER).expect(401)
    expect(board.size).toBe(0)
    await gossip(PLAYER).auth('s3cret', { type: 'bearer' }).expect(200)
  })

  it("[GSP-9] requires a certificate from the cluster's CA if the node has one", async () => {
    const ca = certificate('authority')
    const { port, board } = await serve({ cert: certificate('one'), key: certificate('one-key'), ca })
    const gossip = () =>
      request(`https://${HOST}:${port}`).post('/gossip').disableTLSCerts().type('json').send(PLAYER)
    const gossipAs = (name: string) =>
      gossip()
        .cert(certificate(name))
        .key(certificate(`${name}-key`))
    for (const rejected of [gossip(), gossipAs('foreign')])
      expect(toProblem(await rejected)).toMatchObject({ status: 403, code: 'certificate_required' })
    expect(board.size).toBe(0)
    await gossipAs('two').expect(200)
  })
})

describe('limits on bodies', () => {
  function startPost(port: number) {
    const headers = { 'content-type': 'application/json' }
    const outgoing = httpRequest({ port, host: HOST, method: 'POST', path: '/gossip', headers })
    const status = new Promise((resolve, reject) => {
      outgoing.on('response', (response) => resolve(response.resume().statusCode)).on('error', reject)
    })
    return { outgoing, status }
  }

  it('[GSP-2] rejects a body based on its Content-Length, before the body is sent', async () => {
    const { outgoing, status } = startPost((await serve()).port)
    outgoing.setHeader('content-length', MAX_GOSSIP_BYTES + 1).flushHeaders()
    expect(await status).toBe(413)
    outgoing.destroy()
  })

  it('[GSP-2] rejects a chunked body when it exceeds the limit', async () => {
    const { outgoing, status } = startPost((await serve()).port)
    outgoing.write(Buffer.alloc(MAX_GOSSIP_BYTES + 1, ' '))
    expect(await status).toBe(413)
    outgoing.destroy()
  })

  const LARGEST_BODY = Buffer.alloc(MAX_GOSSIP_BYTES, ' ')
  const MAX_UPLOADS = MAX_TOTAL_BODY_BYTES / MAX_GOSSIP_BYTES

  /** Sends all but the last byte of the largest body. */
  function startUpload(port: number): Socket {
    const socket = connect(port, HOST).setEncoding('utf8')
    socket.on('error', () => {})
    socket.write('POST /gossip HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n')
    socket.write(`Content-Length: ${MAX_GOSSIP_BYTES}\r\n\r\n`)
    socket.write(LARGEST_BODY.subarray(0, -1))
    return socket
  }

  const firstResponse = (socket: Socket) =>
    new Promise<string>((resolve) => void socket.once('data', resolve))

  // The server closes a connection during its upload, and other systems may then discard the response.
  itNeeding('Linux')(
    'rejects a body when concurrent uploads exceed the memory budget, and keeps serving',
    async () => {
      const { port } = await serve()
      const uploads = Array.from({ length: MAX_UPLOADS + 1 }, () => startUpload(port))
      const closed = uploads.map((socket) => new Promise((resolve) => void socket.once('close', resolve)))
      const rejection = await Promise.race(uploads.map(firstResponse))
      expect(rejection).toMatch(/^HTTP\/1.1 429 [^]*retry-after: 1\r\n[^]*"code":"too_many_uploads"/i)
      // Wait for the server to close each connection. Until then, it may still be reading the abandoned upload.
      for (const socket of uploads) socket.end()
      await Promise.all(closed)
      await request(`http://${HOST}:${port}`).get('/state').expect(200)
    },
  )
})
