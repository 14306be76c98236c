// Tests how the client selects a server, in virtual time.
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals'
import { getEventListeners } from 'node:events'
import { mock } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { childController, sleep } from '#src/client/http.ts'
import { connect, type Gamemesh, type GameSession, type StartOptions } from '#src/client/index.ts'
import { Servers } from '#src/client/servers.ts'
import { enableMockTimers } from '#support/mock-timers.ts'
import { FakeSocket, useFakeSockets } from './fake-socket.ts'
import type { Reply } from './virtual-player.ts'

const REGIONS = 'GET /game/regions'
const START = 'POST /game/start'
const EXIT = 'POST /game/exit'
const STEP_MS = 10

let main: VirtualServer
let eu: VirtualServer
let us: VirtualServer
let regions: { region: string; url?: string }[]
const sessions: GameSession[] = []

class VirtualServer {
  readonly url: string
  latencyMs: number
  /** A frozen server accepts requests, but responds to none. */
  state: 'up' | 'frozen' | 'down' = 'up'
  readonly responses: Record<string, Reply>
  /** The method and path of each request. */
  readonly requests: string[] = []
  /** The idempotency key of each start. */
  readonly keys: unknown[] = []

  constructor(region: string, latencyMs: number) {
    this.url = `http://${region}`
    this.latencyMs = latencyMs
    this.responses = {
      [REGIONS]: [200, { regions, ...(region !== 'main' && { server_region: region }) }],
      [START]: [201, { session_id: 'a-session', user_id: 'ann', region, status: 'active' }],
      [EXIT]: [200, { status: 'exited' }],
    }
  }

  async respond(path: string, { method = 'GET', headers, signal }: RequestInit): Promise<Response> {
    const request = `${method} ${path}`
    this.requests.push(request)
    if (request === START) this.keys.push(new Headers(headers).get('idempotency-key'))
    await sleep(this.state === 'frozen' ? 60_000 : this.latencyMs, signal ?? undefined)
    signal?.throwIfAborted()
    const [status, body] = this.responses[request] ?? [404, { code: 'not_found' }]
    return Response.json(body, { status })
  }
}

useFakeSockets()

/** The main server is as near as eu, and us is far away. */
beforeEach(() => {
  enableMockTimers({ apis: ['setTimeout', 'setInterval', 'Date'], now: 1 })
  jest.spyOn(performance, 'now').mockImplementation(() => Date.now())
  regions = []
  main = new VirtualServer('main', 10)
  eu = new VirtualServer('eu', 10)
  us = new VirtualServer('us', 400)
  regions.push({ region: 'us', url: us.url }, { region: 'eu', url: eu.url })
  globalThis.fetch = async (input, init = {}) => {
    const { origin, pathname } = new URL(input as string)
    const server = [main, eu, us].find(({ url, state }) => url === origin && state !== 'down')
    if (!server) throw new TypeError('connection refused')
    return server.respond(pathname, init)
  }
})

afterEach(() => {
  for (const session of sessions.splice(0)) session.disconnect()
  mock.timers.reset()
})

/** Advances time until the promise settles. */
async function settle<T>(promise: Promise<T>): Promise<T> {
  const settled = Promise.allSettled([promise])
  for (let passedMs = 0; passedMs < 60_000; passedMs += STEP_MS) {
    if (await Promise.race([settled, nextTurn()])) return promise
    mock.timers.tick(STEP_MS)
  }
  throw new Error('The promise is still pending after a minute.')
}

const pass = (ms: number) => settle(sleep(ms, undefined))

async function start(client: Gamemesh, options: StartOptions = {}): Promise<GameSession> {
  const session = await settle(client.start('ann', options))
  sessions.push(session)
  return session
}

async function connectAndMeasure(urls = [main.url]): Promise<Gamemesh> {
  const client = await settle(connect(urls))
  await pass(1_000)
  return client
}

const outdateMeasurement = () => mock.timers.setTime(Date.now() + 16_000)

describe('connect', () => {
  it('[SITE-30] needs only one address that responds, and does not wait for the others to time out', async () => {
    main.state = eu.state = 'frozen'
    const urls = ['http://down', main.url, `${us.url}/wrong-path`, eu.url, us.url]
    const client = await settle(connect(urls))
    expect(Date.now()).toBeLessThan(2_000)
    expect((await start(client)).region).toBe('us')
    expect(eu.keys).toEqual([])
  })

  it("[SITE-30] does not wait for the slowest region, and reports that region's latency later", async () => {
    const client = await settle(connect(main.url))
    expect(client.regions).toEqual([
      { region: 'eu', url: eu.url, latencyMs: 10 },
      { region: 'us', url: us.url },
    ])
    await start(client)
    const socket = FakeSocket.newest
    socket.onSend = () => queueMicrotask(() => socket.receive())
    await socket.open()
    await pass(10_000)
    expect(socket.sent.map(({ text }) => JSON.parse(text).nearest)).toContain('eu,us')
  })

  it('[SITE-30] ignores invalid names and URLs in responses', async () => {
    regions.splice(0, 1, { region: 'BAD NAME', url: us.url }, { region: 'sa', url: `${us.url}/?query` })
    main.responses[REGIONS] = [200, { regions, server_region: 'BAD NAME' }]
    const client = await connectAndMeasure()
    expect(client.regions.map(({ region }) => region)).toEqual(['eu'])
    await start(client)
    expect(FakeSocket.newest.url).toMatch(/^ws:\/\/eu\/.*nearest=eu$/)
    expect(us.requests).toEqual([])
  })

  it('[SITE-30] contacts at most 64 servers', async () => {
    regions.length = 0
    for (let index = 0; index < 100; index++) regions.push({ region: 'eu', url: `${eu.url}/${index}` })
    await connectAndMeasure()
    expect(eu.requests).toHaveLength(63)
  })

  it.each([[[]], [['http://game.example', 'game.example']]])('[CLIENT-10] rejects the addresses %j', (urls) =>
    expect(connect(urls)).rejects.toMatchObject({ code: 'invalid_argument' }),
  )

  it('[SITE-30] stops waiting for unresponsive servers when it is aborted', async () => {
    main.state = 'frozen'
    const connecting = connect(main.url, { signal: childController([], 50).signal })
    await expect(settle(connecting)).rejects.toMatchObject({ name: 'AbortError' })
    expect(Date.now()).toBeLessThan(100)
  })
})

describe('a request', () => {
  it('[SITE-30] goes to the nearest region, not to the main server', async () => {
    const session = await start(await settle(connect(main.url)))
    await settle(session.exit())
    expect(eu.requests).toEqual(expect.arrayContaining([START, EXIT]))
    expect(new Set([...main.requests, ...us.requests])).toEqual(new Set([REGIONS]))
  })

  it('[SITE-30] avoids an unresponsive site until the site has recovered', async () => {
    const client = await connectAndMeasure()
    main.state = eu.state = 'frozen'
    const startMs = Date.now()
    const session = await start(client)
    expect(Date.now() - startMs).toBeLessThan(2_500)
    expect(us.keys).toEqual(eu.keys)
    await settle(session.exit())
    expect((await start(client)).region).toBe('us')
    expect([eu.keys.length, main.keys.length, eu.requests.includes(EXIT)]).toEqual([1, 0, false])

    eu.state = 'up'
    outdateMeasurement()
    expect((await start(client)).region).toBe('eu')
  })

  it.each(['region_full', 'region_draining'])('[SITE-30] goes to the next region after %s', async (code) => {
    const client = await connectAndMeasure()
    eu.responses[START] = [429, { code }]
    expect((await start(client, { region: 'eu' })).region).toBe('us')
    us.responses[START] = [429, { code }]
    expect((await start(client)).region).toBe('main')
  })

  it('[SITE-30] is not retried elsewhere after a rejection', async () => {
    eu.responses[START] = [403, { code: 'rejected' }]
    await expect(start(await connectAndMeasure())).rejects.toMatchObject({ code: 'rejected' })
    expect([...main.keys, ...us.keys]).toEqual([])
  })
})

describe('a start request', () => {
  it('[SITE-30] finds a nearer region that was drained during the last measurement', async () => {
    const drained = regions.splice(1)
    const client = await connectAndMeasure()
    regions.push(...drained)
    outdateMeasurement()
    const started = await settle(Promise.all([client.start('ann'), client.start('ann')]))
    sessions.push(...started)
    expect(started.map(({ region }) => region)).toEqual(['eu', 'eu'])
  })

  it('[SITE-30] waits only for the first region list if that list has no new servers', async () => {
    const client = await connectAndMeasure()
    us.state = 'frozen'
    outdateMeasurement()
    const startMs = Date.now()
    expect((await start(client)).region).toBe('eu')
    expect(Date.now() - startMs).toBe(2 * eu.latencyMs)
  })

  it('[CLIENT-1] goes to the requested region, through the main server if necessary', async () => {
    regions.push({ region: 'asia' })
    const client = await connectAndMeasure([eu.url, main.url])
    expect((await start(client, { region: 'us' })).region).toBe('us')
    expect((await start(client, { region: 'asia' })).region).toBe('main')
    us.state = 'down'
    expect((await start(client, { region: 'us' })).region).toBe('main')
  })

  it('[CLIENT-1] goes to the main server if the placement policy is not based on latency', async () => {
    main.responses[REGIONS] = [200, { regions, central_placement: true }]
    const client = await connectAndMeasure()
    expect((await start(client)).region).toBe('main')
    main.state = 'down'
    expect((await start(client)).region).toBe('eu')
  })
})

describe('exceptions', () => {
  const cause = new TypeError('This API is missing.')
  const fail = () => {
    throw cause
  }

  function breakResponses() {
    const response = Object.defineProperty(Response.json({}), 'ok', { get: fail })
    return jest.spyOn(main, 'respond').mockResolvedValueOnce(response)
  }

  it('[CLIENT-941] an unexpected exception fails connect without a retry, even if another address is down', async () => {
    const respond = breakResponses()
    us.state = 'down'

    await expect(settle(connect([us.url, main.url]))).rejects.toMatchObject({
      code: 'unexpected_exception',
      cause,
    })
    expect(respond).toHaveBeenCalledTimes(1)
  })

  it('[CLIENT-941] an unexpected exception fails a request without a retry', async () => {
    regions.length = 0
    const client = await settle(connect(main.url))
    const respond = breakResponses()

    await expect(settle(client.start('ann'))).rejects.toMatchObject({
      code: 'unexpected_exception',
      message: 'TypeError: This API is missing.',
      cause,
    })
    expect(respond).toHaveBeenCalledTimes(1)
  })

  it('[CLIENT-941] a token function that throws is retried, and its exception is kept', async () => {
    const token = jest.fn(fail)

    await expect(settle(connect(main.url, { token }))).rejects.toMatchObject({
      code: 'unreachable',
      message: 'The token function failed.',
      cause,
    })
    expect(token.mock.calls.length).toBeGreaterThan(1)
  })
})

it.each(['up', 'frozen', 'down'] as const)(
  'a request to a server that is %s leaves no listener or timer',
  async (state) => {
    const { signal } = new AbortController()
    main.state = state
    const started = jest.spyOn(globalThis, 'setTimeout')
    const cleared = jest.spyOn(globalThis, 'clearTimeout')

    const request = new Servers([main.url], undefined).request('POST', '/game/exit', {
      signal,
      timeoutMs: () => 0,
    })
    await settle(request.catch(() => {}))
    const leaked = started.mock.results.filter(
      ({ value }) => !cleared.mock.calls.some(([timer]) => timer === value),
    )
    // The spies wrap the mock timers, so they must be removed first.
    jest.restoreAllMocks()

    expect(leaked).toHaveLength(0)
    expect(getEventListeners(signal, 'abort')).toEqual([])
  },
)
