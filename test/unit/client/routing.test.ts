// Tests how the client selects a server, using real sockets.
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals'
import { mock } from 'node:test'
import { connect, type Gamemesh, type GameSession, type StartOptions } from '../../../src/client/index.ts'
import { eventually } from '../../support/eventually.ts'
import { StubServer } from './stub-server.ts'
import { enableMockTimers } from '../../support/mock-timers.ts'

const REGIONS = 'GET /game/regions'
const START = 'POST /game/start'
const EXIT = 'POST /game/exit'

let main: StubServer
let eu: StubServer
let us: StubServer
let regions: { region: string; url?: string }[]
const sessions: GameSession[] = []

/** The main server is as near as eu, and us is far away. */
beforeEach(async () => {
  ;[main, eu, us] = await Promise.all([StubServer.open(), StubServer.open(), StubServer.open()])
  us.delayMs = 400
  regions = [
    { region: 'us', url: us.url },
    { region: 'eu', url: eu.url },
  ]
  for (const [region, server] of Object.entries({ main, eu, us })) {
    server.responses = {
      [REGIONS]: () => [200, { regions, ...(server !== main && { server_region: region }) }],
      [START]: () => [201, { session_id: 'a-session', user_id: 'ann', region, status: 'active' }],
      [EXIT]: () => [200, { status: 'exited' }],
    }
  }
})

afterEach(() => {
  for (const session of sessions.splice(0)) session.disconnect()
  for (const server of [main, eu, us]) server.close()
  mock.timers.reset()
  jest.restoreAllMocks()
})

async function start(client: Gamemesh, options: StartOptions = {}): Promise<GameSession> {
  const session = await client.start('ann', options)
  sessions.push(session)
  return session
}

async function connectAndMeasure(): Promise<Gamemesh> {
  const client = await connect(main.url)
  await eventually('all latencies', () => client.regions.every(({ latencyMs }) => latencyMs) || undefined)
  return client
}

function outdateMeasurement(): void {
  const now = performance.now.bind(performance)
  jest.spyOn(performance, 'now').mockImplementation(() => now() + 16_000)
}

describe('connect', () => {
  it('[SITE-30] needs only one address that responds', async () => {
    const dead = await StubServer.open()
    const deadUrl = dead.url
    dead.close()
    main.isFrozen = eu.isFrozen = true
    const startMs = performance.now()
    const client = await connect([deadUrl, main.url, `${us.url}/wrong-path`, eu.url, us.url])
    expect(performance.now() - startMs).toBeLessThan(4_500)
    expect((await start(client)).region).toBe('us')
    expect(eu.keys).toEqual([])
  })

  it("[SITE-30] does not wait for the slowest region, and reports that region's latency later", async () => {
    us.delayMs = 1_200
    const client = await connect(main.url)
    expect(client.regions).toEqual([
      { region: 'eu', url: eu.url, latencyMs: expect.any(Number) },
      { region: 'us', url: us.url },
    ])
    await start(client)
    await eventually('the new order', () => eu.messages.find(({ nearest }) => nearest === 'eu,us'))
  })

  it('[SITE-30] ignores invalid names and URLs in responses', async () => {
    us.delayMs = 0
    regions = [
      { region: 'BAD NAME', url: us.url },
      { region: 'sa', url: `${us.url}/?query` },
      { region: 'eu', url: eu.url },
    ]
    main.responses[REGIONS] = () => [200, { regions, server_region: 'BAD NAME' }]
    const client = await connectAndMeasure()
    expect(client.regions.map(({ region }) => region)).toEqual(['eu'])
    await start(client)
    expect(await eventually('a socket', () => eu.requests.find((line) => line.startsWith('LIVE')))).toMatch(
      /nearest=eu$/,
    )
    expect(us.requests).toEqual([])
  })

  it('[SITE-30] contacts at most 64 servers', async () => {
    regions = Array.from({ length: 100 }, (_, index) => ({ region: 'eu', url: `${eu.url}/${index}` }))
    await connect(main.url)
    await eventually('the requests', () => eu.requests.length >= 63 || undefined)
    expect(eu.requests).toHaveLength(63)
  })

  it.each([[[]], [['http://game.example', 'game.example']]])('[CLIENT-10] rejects the addresses %j', (urls) =>
    expect(connect(urls)).rejects.toMatchObject({ code: 'invalid_argument' }),
  )

  it('[SITE-30] stops waiting for unresponsive servers when it is aborted', async () => {
    main.isFrozen = true
    const signal = AbortSignal.timeout(50)
    await expect(connect(main.url, { signal })).rejects.toMatchObject({ name: 'TimeoutError' })
  })
})

describe('a request', () => {
  it('[SITE-30] goes to the nearest region, not to the main server', async () => {
    await (await start(await connect(main.url))).exit()
    expect(eu.requests).toEqual(expect.arrayContaining([START, EXIT]))
    expect(new Set([...main.requests, ...us.requests])).toEqual(new Set([REGIONS]))
  })

  it('[SITE-30] avoids an unresponsive site until the site has recovered', async () => {
    const client = await connectAndMeasure()
    main.isFrozen = eu.isFrozen = true
    const startMs = performance.now()
    const session = await start(client)
    expect(performance.now() - startMs).toBeLessThan(4_500)
    expect(us.keys).toEqual(eu.keys)
    await session.exit()
    expect((await start(client)).region).toBe('us')
    expect([eu.keys.length, main.keys.length, eu.requests.includes(EXIT)]).toEqual([1, 0, false])

    eu.isFrozen = false
    outdateMeasurement()
    expect((await start(client)).region).toBe('eu')
  })

  it.each(['region_full', 'region_draining'])('[SITE-30] goes to the next region after %s', async (code) => {
    const client = await connect(main.url)
    eu.responses[START] = () => [429, { code }]
    expect((await start(client, { region: 'eu' })).region).toBe('us')
    us.responses[START] = () => [429, { code }]
    expect((await start(client)).region).toBe('main')
  })

  it('[SITE-30] is not retried elsewhere after a rejection', async () => {
    eu.responses[START] = () => [403, { code: 'rejected' }]
    await expect(start(await connect(main.url))).rejects.toMatchObject({ code: 'rejected' })
    expect([...main.keys, ...us.keys]).toEqual([])
  })
})

describe('a start request', () => {
  it('[SITE-30] finds a nearer region that was drained during the last measurement', async () => {
    const drained = regions.splice(1)
    const client = await connectAndMeasure()
    regions.push(...drained)
    outdateMeasurement()
    const started = await Promise.all([start(client), start(client)])
    expect(started.map(({ region }) => region)).toEqual(['eu', 'eu'])
  })

  it('[SITE-30] waits only for the first region list if that list has no new servers', async () => {
    const client = await connectAndMeasure()
    us.isFrozen = true
    outdateMeasurement()
    // Without timers, a wait for the complete measurement would never end.
    enableMockTimers({ apis: ['setTimeout'] })
    expect((await start(client)).region).toBe('eu')
  })

  it('[CLIENT-1] goes to the requested region, through the main server if necessary', async () => {
    regions.push({ region: 'asia' })
    const client = await connect([eu.url, main.url])
    expect((await start(client, { region: 'us' })).region).toBe('us')
    expect((await start(client, { region: 'asia' })).region).toBe('main')
    us.close()
    expect((await start(client, { region: 'us' })).region).toBe('main')
  })

  it('[CLIENT-1] goes to the main server if the placement policy is not based on latency', async () => {
    main.responses[REGIONS] = () => [200, { regions, central_placement: true }]
    const client = await connect(main.url)
    expect((await start(client)).region).toBe('main')
    main.close()
    expect((await start(client)).region).toBe('eu')
  })
})
