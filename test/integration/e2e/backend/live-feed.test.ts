// Tests the live feed on real sockets, including misbehaving clients.
import { connect, type Socket } from 'node:net'
import { on, once } from 'node:events'
import { mock } from 'node:test'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import { InProcessCluster, type InProcessServer } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { enableMockTimers } from '#support/mock-timers.ts'
import { Wire } from '#support/e2e/http-wire.ts'
import { FeedClient, startSession } from '#support/e2e/live-server.ts'

const KEY = 'the secret of the login service 01'
const UNKNOWN = '550e8400-e29b-41d4-a716-446655440000'
const CLOSE_CODE_4400 = Buffer.from([0x11, 0x30])
const bearer = (userId: string) => ({ authorization: `Bearer ${signPlayerToken(KEY, userId)}` })

const cluster = new InProcessCluster({ PLAYER_KEY: KEY })
let main: InProcessServer
let sessionId: string

beforeAll(async () => {
  main = (await cluster.addLocalServers()).main
  sessionId = await startSession(main.url, 'alice', bearer('alice'))
})

afterAll(() => cluster.close())

const urlOf = (index: number) => `http://127.0.0.1:${main.port + index}`

async function countFeeds(url: string): Promise<number> {
  const metrics = await (await fetch(`${url}/metrics`)).text()
  return Number(/^gamemesh_live_feeds\S* (\d+)$/m.exec(metrics)?.[1])
}

describe('the handshake', () => {
  it('[LIVE-5] is rejected for the same reasons as any other request', async () => {
    const rejected = (id: string, userId: string, query = '') =>
      new FeedClient(main.url, id, { headers: bearer(userId), query }).ended
    expect(await rejected('no-uuid', 'alice')).toBe('HTTP 400')
    expect(await rejected(sessionId, 'alice', '?after=x')).toBe('HTTP 400')
    const plain = await fetch(`${main.url}/game/sessions/${sessionId}/live`, { headers: bearer('alice') })
    expect([plain.status, plain.headers.get('upgrade')]).toEqual([426, 'websocket'])
    expect(await plain.json()).toMatchObject({ code: 'upgrade_required' })
  })

  it("[LIVE-5] is followed by 4404 if the session is unknown or another player's", async () => {
    for (const id of [UNKNOWN, sessionId]) {
      const client = new FeedClient(main.url, id, { headers: bearer('bob') })
      expect(await client.ended).toBe('4404 session not found')
    }
  })

  it('[LIVE-5] is handled as a plain request on any other path', async () => {
    const headers = { connection: 'Upgrade', upgrade: 'websocket' }
    const response = await new Promise<string>((resolve) => {
      const socket = connect(main.port, '127.0.0.1')
      const lines = [
        'GET /health HTTP/1.1',
        'Host: localhost',
        ...Object.entries(headers).map((one) => one.join(': ')),
      ]
      socket.write(`${lines.join('\r\n')}\r\n\r\n`)
      socket.once('data', (data) => {
        resolve(data.toString())
        socket.destroy()
      })
    })
    expect(response).toMatch(/^HTTP\/1.1 200 /)
  })

  const handshake = () =>
    `GET /game/sessions/${sessionId}/live HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
    `Authorization: ${bearer('alice').authorization}\r\n`

  it.each([
    ['of a known length', 'Content-Length: 2\r\n\r\n{}'],
    ['in chunks', 'Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n'],
    ['that never arrives', 'Expect: 100-continue\r\nContent-Length: 2\r\n\r\n'],
  ])('is handled as a plain request if it has a body %s', async (_what, rest) => {
    const wire = new Wire(main.port).write(handshake() + rest)
    expect(await wire.responses()).toMatchObject([{ status: 426 }])
    wire.socket.destroy()
  })

  it('is handled as a plain request if it is pipelined behind a pending request', async () => {
    const probe = 'GET /ready HTTP/1.1\r\nHost: localhost\r\n\r\n'
    const wire = new Wire(main.port).write(`${probe}${handshake()}\r\n`)
    expect(await wire.responses(2)).toMatchObject([{ status: 200 }, { status: 426 }])
    wire.write(`${handshake()}Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${'A'.repeat(22)}==\r\n\r\n`)
    await eventually('it is a WebSocket', async () => wire.received.includes('HTTP/1.1 101 '))
    wire.socket.destroy()
  })
})

describe('a live feed in a cluster', () => {
  it('[LIVE-3, LIVE-5] streams changes that were made on another server', async () => {
    const [atMain, atUs] = [0, 2].map((index) => new FeedClient(urlOf(index), sessionId))
    if (!atMain || !atUs) throw new Error('there are two')
    await Promise.all([once(atMain.socket, 'open'), once(atUs.socket, 'open')])
    atMain.sendJson({ type: 'token', token: signPlayerToken(KEY, 'alice') })
    atUs.sendJson({ type: 'token', token: signPlayerToken(KEY, 'alice') })
    expect(await atUs.next('session')).toMatchObject({ session_id: sessionId, status: 'active' })
    atUs.sendJson({ type: 'watch', players: 'top' })
    atMain.sendJson({ type: 'score', score: 7, write: 1 })
    expect(await atMain.next('saved')).toEqual({ type: 'saved', write: 1, time: expect.any(Number) })
    expect(await atUs.next('players')).toMatchObject({ players: [{ id: 'alice', score: 7 }] })
    atMain.socket.close()
    atUs.socket.close()
  })
})

describe('an object that impersonates a string or an array', () => {
  const impostor = { length: { toString: 1 } }

  it('[LIVE-6] closes the socket of a client without a token, and the server keeps running', async () => {
    const stranger = new FeedClient(main.url, UNKNOWN)
    await once(stranger.socket, 'open')
    stranger.sendJson({ type: 'watch', players: impostor })
    expect(await stranger.ended).toMatch(/^4401 /)
  })

  it('[UPG-145] gets an error on a socket', async () => {
    const client = new FeedClient(main.url, sessionId, { headers: bearer('alice') })
    await client.next('session')
    client.sendJson({ type: 'watch', players: impostor })
    expect(await client.next('error')).toMatchObject({ detail: expect.stringMatching(/^players must be /) })
    client.socket.close()
  })

  it('[HTTP-2] gets 400 over HTTP', async () => {
    const response = await fetch(`${main.url}/game/start`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...bearer('alice') },
      body: JSON.stringify({ user_id: impostor }),
    })
    expect(await response.json()).toMatchObject({ status: 400, detail: 'user_id must be a string' })
  })
})

describe('a misbehaving client', () => {
  it.each<[string, (client: FeedClient) => void, RegExp]>([
    ['floods', (client) => Array.from({ length: 1_000 }, () => client.sendJson({ type: 'ping' })), /^4429 /],
    ['sends 5 MB', (client) => client.socket.send('x'.repeat(5_000_000)), /^1009/],
    ['sends bytes', (client) => client.socket.send(Buffer.from([1, 2, 3])), /^4400 /],
    ['breaks the protocol', (client) => rawSocketOf(client).write(Buffer.from([0xff, 0xff, 0, 0])), /^1002/],
    [
      'cuts the line in the middle of a frame',
      (client) => rawSocketOf(client).end(Buffer.from([0x81, 0xfe, 1])),
      /^100/,
    ],
  ])('[LIVE-6] is disconnected without affecting others if it %s', async (what, act, code) => {
    const headers = bearer(what)
    const [bad, good] = [
      new FeedClient(main.url, await startSession(main.url, what, headers), { headers }),
      new FeedClient(main.url, sessionId, { headers: bearer('alice') }),
    ]
    await Promise.all([bad.next('session'), good.next('session')])
    act(bad)
    expect(await bad.ended).toMatch(code)
    good.sendJson({ type: 'ping' })
    await good.next('pong')
    good.socket.close()
  })

  it('[LIVE-6] is disconnected after five seconds if it ignores the close frame', async () => {
    // Has its own server, because the timers that start in virtual time are lost afterward.
    await using own = new InProcessCluster()
    const { url } = await own.addServer()
    const client = new FeedClient(url, await startSession(url, 'alice'))
    await client.next('session')
    expect(await countFeeds(url)).toBe(1)

    enableMockTimers({ apis: ['setTimeout'] })
    try {
      client.socket.send('nonsense')
      const raw = rawSocketOf(client).removeAllListeners('data')
      for await (const [frames] of on(raw, 'data')) if (frames.includes(CLOSE_CODE_4400)) break
      mock.timers.tick(5_000)
    } finally {
      mock.timers.reset()
    }
    await eventually('no feed is left', async () => (await countFeeds(url)) === 0)
    client.socket.terminate()
  })

  it('[LIVE-6] cannot leak server resources by opening and dropping many connections', async () => {
    const users = Array.from({ length: 10 }, (_, index) => ({ headers: bearer(`user-${index}`) }))
    const ids = await Promise.all(
      users.map(({ headers }, index) => startSession(main.url, `user-${index}`, headers)),
    )
    for (let round = 0; round < 20; round++) {
      const clients = ids.map((id, index) => new FeedClient(main.url, id, users[index]))
      await Promise.all(clients.map((client) => client.next('session')))
      for (const client of clients) client.socket.terminate()
    }
    await eventually('no feed is left', async () => (await countFeeds(main.url)) === 0)
  })
})

/** Returns the underlying TCP socket, for sending frames that the library would reject. */
function rawSocketOf(client: FeedClient) {
  return Reflect.get(client.socket, '_socket') as Socket
}
