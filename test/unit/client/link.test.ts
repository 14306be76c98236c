// The timeouts, pings and token renewals of one socket, in virtual time.
import { beforeEach, describe, expect, it, jest } from '@jest/globals'
import { Link, TIMED_OUT } from '#src/client/link.ts'
import type { Server } from '#src/client/server.ts'
import { Servers, type TokenSource } from '#src/client/servers.ts'
import { FakeSocket } from './fake-socket.ts'
import { pass, serve, useVirtualTime } from './virtual-time.ts'

const LOCAL_FAILURE = 0

let servers: Servers
let server: Server
/** The close code that the link reported, and when it did. */
let closed: [code: number, atMs: number] | undefined

useVirtualTime()
beforeEach(() => (closed = undefined))

/** Begins an attempt at a server that is 100 ms away. */
function attempt(token?: TokenSource): Link {
  servers = new Servers([], token)
  server = servers.add('http://eu', 'eu')
  server.markLatency(100)
  return new Link(servers, server, '/live', undefined, {
    opened() {},
    message() {},
    silent() {},
    closed: (_link, code) => (closed = [code, Date.now()]),
  })
}

async function connect(token?: TokenSource): Promise<Link> {
  const link = attempt(token)
  await FakeSocket.newest.open()
  link.confirm()
  return link
}

/** Ticks twice per second, as `Connection` does, while the server responds to every ping. */
async function tickFor(ms: number, link: Link, awaitsMatchUpdates = false): Promise<void> {
  const { sent } = FakeSocket.newest
  for (let passedMs = 0; passedMs < ms; passedMs += 500) {
    await pass(500)
    const count = sent.length
    link.tick(awaitsMatchUpdates, false)
    if (sent.length > count) link.confirm()
    await pass(0)
  }
}

const sentMessages = (type: string) =>
  FakeSocket.newest.sent
    .map(({ text, atMs }) => ({ ...JSON.parse(text), atMs }))
    .filter((message) => message.type === type)

describe('an attempt', () => {
  it('times out after 5 s and two round trips, and the next one begins with a probe', async () => {
    attempt()
    await pass(6_000)
    expect([closed, server.needsProbe]).toEqual([[TIMED_OUT, 5_200], true])
  })

  it('[CLIENT-15] gets 6 s from the opening of its socket, even at a server that was restarting', async () => {
    attempt()
    server.markRestarting()
    await pass(4_000)
    await FakeSocket.newest.open()
    await pass(7_000)
    expect([closed, server.needsProbe]).toEqual([[TIMED_OUT, 10_000], false])
  })

  it.each([
    ['hangs', ['eu/regions at 700'], async () => {}],
    ['is complete', [], () => FakeSocket.newest.open()],
  ])('whose handshake %s sends the probes %j', async (_title, expected, handshake) => {
    const probes = serve(() => [200, {}])
    void attempt().probeIfSlow()
    await handshake()
    await pass(1_000)
    expect(probes).toEqual(expected)
  })

  it('fails at once if the runtime forbids its URL, even after a successful probe', async () => {
    jest.spyOn(globalThis, 'WebSocket').mockImplementation(() => {
      throw new DOMException('insecure WebSocket on an HTTPS page', 'SecurityError')
    })
    attempt().keepWaiting()
    await pass(100)
    expect(closed?.[0]).toBe(LOCAL_FAILURE)
  })

  it('leaves no timer behind when it is closed, even if a probe then succeeds', async () => {
    const link = attempt()
    const waitForProbe = link.probeIfSlow()
    link.close()
    const setTimer = jest.spyOn(globalThis, 'setTimeout')

    link.keepWaiting()
    const timers = setTimer.mock.calls.length
    setTimer.mockRestore()
    expect(timers).toBe(0)
    expect(await Promise.race([waitForProbe, pass(0).then(() => 'waiting')])).toBeUndefined()
  })
})

describe('the current socket', () => {
  it('gets no timeout from a probe that succeeds late', async () => {
    const link = await connect()
    link.keepWaiting()
    await pass(7_000)
    expect(closed).toBeUndefined()
  })

  it('shows that its server is up, although a probe has failed', async () => {
    const link = await connect()
    await server.probe()
    link.confirm()
    expect(server.isDown).toBe(false)
  })

  it('reports the close code that follows an error', async () => {
    await connect()
    FakeSocket.newest.dispatchEvent(new Event('error'))
    FakeSocket.newest.closeWith(4409)
    expect(closed?.[0]).toBe(4409)
  })

  it('[CLIENT-480] pings only every 5 s in a hidden tab, even in a match', async () => {
    const link = await connect()
    Object.assign(globalThis, { document: { hidden: true } })
    await tickFor(10_000, link, true).finally(() => Reflect.deleteProperty(globalThis, 'document'))
    expect(sentMessages('ping').map(({ atMs }) => atMs)).toEqual([5_000, 10_000])
  })

  it('sends a new ranking of the regions at once, and only once', async () => {
    const link = await connect()
    servers.add('http://us', 'us').markLatency(50)
    await tickFor(6_000, link)
    expect(sentMessages('ping')).toEqual([
      { type: 'ping', nearest: 'us,eu', atMs: 500 },
      { type: 'ping', atMs: 5_500 },
    ])
  })
})

describe('a token', () => {
  /** The name's encoding has both of the characters in which base64url differs from base64. */
  const expiringAt = (exp?: number) =>
    `header.${Buffer.from(JSON.stringify({ name: '>>>???', exp })).toString('base64url')}.signature`

  it.each([
    ['expires after 8 s', expiringAt(8), [0, 8_500]],
    ['has expired', expiringAt(-1), [0, 5_500, 11_000]],
    ['never expires', expiringAt(), [0]],
    ['is not a JWT', 'opaque', [0]],
  ])(
    '[CLIENT-5] that %s is renewed only after that, and at most every 5 s',
    async (_title, token, timesMs) => {
      await tickFor(12_000, await connect(token))
      expect(sentMessages('token').map(({ atMs }) => atMs)).toEqual(timesMs)
    },
  )

  it('[CLIENT-5] is requested only every 5 s while the login service fails', async () => {
    const getToken = jest.fn<() => Promise<string>>().mockRejectedValue(new Error('unavailable'))
    getToken.mockResolvedValueOnce(expiringAt(1))
    await tickFor(12_000, await connect(getToken))
    expect(getToken).toHaveBeenCalledTimes(3)
  })

  it('fails an attempt at once if the login service fails', async () => {
    attempt(() => Promise.reject(new Error('unavailable')))
    await FakeSocket.newest.open()
    expect(closed).toEqual([LOCAL_FAILURE, 0])
  })

  it.each<[string, TokenSource, number]>([
    ['was sent', 'token', 4401],
    ['is still being fetched', () => new Promise(() => {}), LOCAL_FAILURE],
  ])(
    '[CLIENT-5] that %s is blamed for close code 4401 only if the server had it',
    async (_title, token, code) => {
      attempt(token)
      await FakeSocket.newest.open()
      FakeSocket.newest.closeWith(4401)
      expect(closed?.[0]).toBe(code)
    },
  )
})
