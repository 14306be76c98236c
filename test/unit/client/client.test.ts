// Tests the client on real sockets, against a stub server that simulates rare failures.
import { AsyncLocalStorage } from 'node:async_hooks'
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals'
import { mock } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ConnectOptions, connect, type GameSession } from '#src/client/index.ts'
import { eventually } from '#support/eventually.ts'
import { type Message, StubServer } from './stub-server.ts'
import { enableMockTimers } from '#support/mock-timers.ts'

let server: StubServer
let session: GameSession | undefined

beforeEach(async () => {
  server = await StubServer.open()
})

afterEach(() => {
  session?.disconnect()
  server.close()
  mock.timers.reset()
  jest.restoreAllMocks()
})

async function play(options: ConnectOptions = {}): Promise<string[]> {
  session = await (await connect(server.url, options)).start('ann')
  const received: string[] = []
  session.on('connection', ({ status }) => received.push(status))
  session.on('moved', ({ to }) => received.push(to))
  session.on('ended', ({ reason }) => received.push(reason))
  return received
}

const tokens = () => server.messages.filter(({ type }) => type === 'token').map(({ token }) => token)
const feeds = (one: StubServer) => one.requests.filter((request) => request.startsWith('LIVE')).length

/** Returns a function that counts the client's pending timers. Other test files can leave timers in this process. */
function trackClientTimers(): () => number {
  const timers: NodeJS.Timeout[] = []
  const thisTest = new AsyncLocalStorage<true>()
  thisTest.enterWith(true)
  for (const name of ['setTimeout', 'setInterval'] as const) {
    const setTimer = globalThis[name]
    jest.spyOn(globalThis, name).mockImplementation(((callback: () => void, ms?: number, ...args: []) => {
      const timer = setTimer(callback, ms, ...args)
      if (thisTest.getStore() && /src.client/.test(new Error().stack ?? '')) timers.push(timer)
      return timer
    }) as typeof setTimeout)
  }
  return () => timers.filter((timer) => timer.hasRef() && !Reflect.get(timer, '_destroyed')).length
}

/** The client does not verify signatures, so the token needs none. */
function tokenExpiringIn(ms: number): string {
  return `header.${btoa(JSON.stringify({ exp: ms / 1000 }))}.signature`
}

it('[CLIENT-2] a late connection listener first receives the current status', async () => {
  const received = await play()
  await eventually('the connection', () => received.includes('live'))

  const listener = jest.fn()
  session?.on('connection', listener)
  await Promise.resolve()

  expect(listener.mock.calls).toEqual([[{ status: 'live' }]])
})

describe('a token', () => {
  it('[CLIENT-5] is renewed on the same connection before it expires, even if the login service fails at first', async () => {
    enableMockTimers({ apis: ['setInterval'] })
    const now = jest.spyOn(Date, 'now')
    const [first, second] = [tokenExpiringIn(Date.now() + 60_000), tokenExpiringIn(Date.now() + 3_600_000)]
    const token = jest.fn(async () => first)
    const received = await play({ token })
    await eventually('the first token', () => tokens().length === 1 || undefined)
    await eventually('the connection', () => received.includes('live') || undefined)
    const tick = (laterMs: number) => {
      now.mockReturnValue(Date.now() + laterMs)
      mock.timers.tick(1_000)
    }
    token.mockRejectedValueOnce(new Error('the login service is down')).mockResolvedValue(second)
    const calls = token.mock.calls.length
    tick(30_000)
    expect(token.mock.calls.length).toBe(calls)
    tick(31_000)
    expect(token.mock.calls.length).toBe(calls + 1)
    tick(10_000)
    await eventually('the second token', () => tokens().length === 2 || undefined)
    tick(60_000)
    expect(tokens()).toEqual([first, second])
    expect(received).toEqual(['live'])
    now.mockRestore()
  })

  it('[CLIENT-5] is replaced once if it is rejected, and a second rejection is reported to the game', async () => {
    server.onMessage = (socket) => socket.close(4401)
    const received = await play({ token: 'rejected' })
    await eventually('the end', () => received.includes('rejected') || undefined)
    expect(tokens()).toEqual(['rejected', 'rejected'])
  })

  it('[CLIENT-5] is reported as rejected even if another server fails between the two rejections', async () => {
    const broken = await StubServer.open()
    Object.assign(broken, { responses: {}, rejectsSockets: true })
    server.onMessage = (socket) => socket.close(4401)
    session = await (await connect([server.url, broken.url], { token: 'rejected' })).start('ann')
    const reasons: string[] = []
    session.on('ended', ({ reason }) => reasons.push(reason))
    await eventually('the end', () => reasons[0]).finally(() => broken.close())
    expect(reasons).toEqual(['rejected'])
    expect(tokens()).toEqual(['rejected', 'rejected'])
  })

  it('[CLIENT-5] is not counted as rejected if the server closes the socket before the token is ready', async () => {
    const token = jest.fn(async () => 'a-token')
    const received = await play({ token })
    await eventually('the connection', () => received.includes('live') || undefined)
    const closeWhileWaiting = () => new Promise<string>(() => server.closeSockets(4401))
    token.mockImplementationOnce(closeWhileWaiting).mockImplementationOnce(closeWhileWaiting)
    server.closeSockets(1011)
    await eventually('the new connection', () => received[2])
    expect(received).toEqual(['live', 'reconnecting', 'live'])
  })

  it('[CLIENT-5] can be temporarily unavailable without ending the session', async () => {
    const token = jest.fn(async () => 'a-token')
    const received = await play({ token })
    await eventually('the connection', () => received.includes('live') || undefined)
    token.mockRejectedValueOnce(new Error('down')).mockRejectedValueOnce(new Error('down'))
    server.closeSockets(4401)
    await eventually('the new connection', () => received.length === 3 || undefined)
    expect(received).toEqual(['live', 'reconnecting', 'live'])
  })
})

describe('exit()', () => {
  const EXIT = 'POST /game/exit'

  it.each([
    [4409, 'replaced'],
    [4400, 'rejected'],
    [1000, 'exited'],
  ])(
    '[CLIENT-7, CLIENT-12] ends the session after close code %s has stopped the client',
    async (code, why) => {
      const events = await play()
      await eventually('the connection', () => events.includes('live') || undefined)
      server.closeSockets(code)
      await eventually('the next event', () => events[1])
      server.responses[EXIT] = () => [401, { code: 'unauthorized', detail: 'the token has expired' }]
      await expect(session?.exit()).rejects.toMatchObject({ code: 'unauthorized' })
      server.responses[EXIT] = () => [200, { status: 'exited' }]
      await session?.exit()
      await session?.exit()
      expect(server.requests.filter((request) => request === EXIT)).toHaveLength(2)
      expect(events).toEqual(['live', why])
      expect(feeds(server)).toBe(1)
    },
  )

  it('[CLIENT-7] is not called by `await using` after disconnect()', async () => {
    await play()
    session?.disconnect()
    await session?.[Symbol.asyncDispose]()
    expect(server.requests).not.toContain(EXIT)
  })
})

describe('the client', () => {
  it('[CLIENT-2] switches to another server when its server shuts down', async () => {
    const other = await StubServer.open()
    server.responses['GET /game/regions'] = () => [200, { regions: [{ region: 'eu', url: other.url }] }]
    const received = await play()
    await eventually('the connection', () => received.includes('live') || undefined)
    expect([feeds(other), feeds(server)]).toEqual([1, 0])
    other.closeSockets(1012)
    await eventually('the new connection', () => received.length === 3 || undefined)
    expect([feeds(other), feeds(server)]).toEqual([1, 1])
    other.close()
  })

  it('[CLIENT-2] backs off when a server disconnects repeatedly', async () => {
    server.onMessage = (socket) => {
      socket.send('{"type":"pong"}')
      socket.close(1011)
    }
    const startMs = performance.now()
    await play()
    await eventually('five connections', () => feeds(server) >= 5)
    expect(performance.now() - startMs).toBeGreaterThan(300)
  })

  it.each([1009, 4403])(
    '[CLIENT-6] does not resend a message that the server rejected with close code %s',
    async (code) => {
      server.onMessage = (socket, { type }) => {
        if (type === 'score') socket.close(code)
        else socket.send('{"type":"pong"}')
      }
      const received = await play()
      session?.setScore(1)
      await eventually('the end', () => received.includes('rejected') || undefined)
      expect(feeds(server)).toBe(1)
    },
  )

  it('[CLIENT-7] clears all timers after it gives up on an unreachable server', async () => {
    const pendingTimers = trackClientTimers()
    const received = await play()
    await eventually('the connection', () => received.includes('live') || undefined)
    server.rejectsSockets = true
    server.closeSockets(1011)
    await eventually('some attempts', () => feeds(server) > 3 || undefined)
    expect(pendingTimers()).toBeGreaterThan(0)
    session?.disconnect()
    expect(pendingTimers()).toBe(0)
  })

  it("[CLIENT-3] returns to the server in its session's region when that server recovers", async () => {
    const other = await StubServer.open()
    // A different spelling of the same address.
    const url = other.url.replace('127.0.0.1', '127.1')
    server.responses['GET /game/regions'] = () => [200, { regions: [{ region: 'eu', url }] }]
    enableMockTimers({ apis: ['setInterval'] })
    const received = await play()
    await eventually('the connection', () => received.includes('live') || undefined)
    other.closeSockets(1012)
    await eventually('the new connection', () => received.length === 3 || undefined)
    // The client avoids a failed server for 15 s.
    jest.spyOn(performance, 'now').mockReturnValue(performance.now() + 15_000)
    jest.spyOn(Math, 'random').mockReturnValue(0)
    mock.timers.tick(1_000)
    await eventually('the return', () => feeds(other) === 2 || undefined)
    await sleep(100)
    mock.timers.tick(1_000)
    await sleep(100)
    expect([feeds(other), feeds(server)]).toEqual([2, 1])
    expect(received).toEqual(['live', 'reconnecting', 'live'])
    other.close()
  })

  it('[CLIENT-3] does not undo a relocation when a server reports stale data', async () => {
    const received = await play()
    await eventually('the connection', () => received.includes('live') || undefined)
    const state = (version: number, region: string): Message => ({
      type: 'session',
      version,
      region,
      status: 'active',
    })
    for (const message of [state(2, 'us'), state(1, 'eu'), state(3, 'asia')]) server.broadcast(message)
    await eventually('the last relocation', () => received.includes('asia') || undefined)
    expect(received).toEqual(['live', 'us', 'asia'])
  })

  it('[CLIENT-6] ends when the server closes the socket of a lost session', async () => {
    const received = await play()
    await eventually('the connection', () => received.includes('live') || undefined)
    server.closeSockets(4404)
    await eventually('the end', () => received.includes('not_found') || undefined)
    expect(received).toEqual(['live', 'not_found'])
  })

  it('[CLIENT-6] does not treat a 404 from a proxy as a lost session', async () => {
    const received = await play()
    await eventually('the connection', () => received.includes('live') || undefined)
    server.rejectsSockets = true
    server.closeSockets(1011)
    await eventually(
      'a rejected handshake',
      () => server.requests.filter((line) => line.startsWith('LIVE'))[1],
    )
    server.rejectsSockets = false
    await eventually('the new connection', () => received.length === 3 || undefined)
    expect(received).toEqual(['live', 'reconnecting', 'live'])
  })

  it('[CLIENT-11] retries a request after a 429', async () => {
    const { responses } = server
    server.responses = {
      'GET /game/regions': () => {
        server.responses = responses
        return [429, { code: 'rate_limited', detail: 'too many requests' }]
      },
    }
    await connect(server.url)
    expect(server.requests).toEqual(['GET /game/regions', 'GET /game/regions'])
  })

  it('[CLIENT-6] retries when a server is overloaded, but fails immediately on a response from another service', async () => {
    const regions = server.responses['GET /game/regions']
    server.responses['GET /game/regions'] = () => {
      if (regions) server.responses['GET /game/regions'] = regions
      return [503, { code: 'overloaded', detail: 'later' }]
    }
    await connect(server.url)
    expect(server.requests).toEqual(['GET /game/regions', 'GET /game/regions'])
    server.responses['GET /game/regions'] = () => [200, '<!doctype html>']
    await expect(connect(server.url)).rejects.toMatchObject({ code: 'unexpected_response', status: 200 })
    expect(server.requests.length).toBe(3)
  })
})
