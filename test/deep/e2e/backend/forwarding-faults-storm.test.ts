// Sends many concurrent starts and exits through main while its regions fail in every way. No session may be
// duplicated, and every response must be accurate.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { integerBelow, seededStream } from '#src/base/rng.ts'
import { CONFIG } from '#support/backend/composed-main.ts'
import { callApi } from '#support/call-api.ts'
import { readFinalState, retryAllCalls } from '#support/crash/final-state.ts'
import { checkHistory } from '#support/crash/checker.ts'
import { Client } from '#support/crash/client.ts'
import { Players } from '#support/crash/players.ts'
import { Servers } from '#support/crash/servers.ts'
import { FaultyRegions, readMetric } from './faulty-regions.ts'
import { type Behavior, JSON_TYPE, rawResponse, respondWith, proxy, proxyTo } from './stub-region.ts'
import { eventually } from '#support/eventually.ts'

const SEED = 20
const USERS = 60
const CALLS = 400
const STALE_STARTS = 10
const STUB_COUNT = 4
/** The virtual time that passes between two polls of the storm. */
const TICK_MS = 100

/**
 * Runs players through main until `injectFaults` returns. Then retries every request, reads the final state, and checks
 * the history.
 */
async function playedThroughMain(
  urlOf: (server: string) => string,
  regions: readonly (string | undefined)[],
  injectFaults: (calls: (count: number) => Promise<void>) => Promise<void>,
): Promise<unknown[]> {
  const client = new Client(urlOf)
  const players = new Players(client, seededStream(SEED, 'players'), { servers: ['main'], regions })
  // The pause limits the load, and so the calls to check, while a fault lasts.
  players.pauseMs = 100
  players.join(USERS)
  const stop = new AbortController()
  const playing = players.play(stop.signal)
  const callsEnd = (count: number) => {
    const wanted = client.calls.length + count
    return eventually(`${count} more calls end`, () => client.calls.length >= wanted)
  }
  try {
    await injectFaults(async (count) => void (await callsEnd(count)))
  } finally {
    stop.abort()
    await playing
  }
  await retryAllCalls(client, [...client.calls])
  return checkHistory(client.calls, await readFinalState(client, players.users, client.calls))
}

it('[FWD-24] hundreds of start requests through failing regions create one session each, and every response is timely and accurate', async () => {
  await using cleanup = new AsyncDisposableStack()
  const fleet = cleanup.adopt(await FaultyRegions.start(), (started) => started.close())
  const random = seededStream(SEED, 'faults')
  const at = (region: string) => () => fleet.urlOf(region)
  const faults: readonly Behavior[] = [
    proxyTo(at('us'), (response, socket) => void socket.end(response)),
    proxyTo(at('eu'), (response, socket) => void socket.end(response)),
    proxyTo(at('eu'), (_response, socket) => void socket.resetAndDestroy()),
    proxyTo(at('us'), () => {}),
    proxyTo(at('us'), (response, socket) => void socket.end(response.slice(0, -5))),
    proxyTo(at('us'), (_response, socket) => void socket.end(rawResponse(503, JSON_TYPE, '{}'))),
    async (start, socket) => {
      const responses = await Promise.all(
        ['us', 'eu'].map((region) => proxy(fleet.urlOf(region), start, socket)),
      )
      socket.end(responses[integerBelow(random, responses.length)] ?? '')
    },
    (_start, socket) => void socket.destroy(),
    () => {},
    respondWith(200, '<html>', { 'content-type': 'text/html' }),
    respondWith(201, () => ({ session_id: 'x' })),
    respondWith(429, ''),
  ]
  const behavior: Behavior = (start, socket) => faults[integerBelow(random, faults.length)]?.(start, socket)
  const stubs = await Promise.all(Array.from({ length: STUB_COUNT }, () => fleet.stub(behavior)))

  const stopClock = new AbortController()
  const runClock = async () => {
    while (!stopClock.signal.aborted) await Promise.all([fleet.main.advance(TICK_MS), sleep(10)])
  }
  const running = runClock()
  cleanup.defer(() => {
    stopClock.abort()
    return running
  })

  const regions = stubs.map(({ region }) => region)
  expect(await playedThroughMain(fleet.urlOf, regions, (callsEnd) => callsEnd(CALLS))).toEqual([])
  await Promise.all(stubs.map((stub) => stub.idle()))
  for (const { requests } of stubs) expect(requests.length).toBeGreaterThan(0)

  const durationsMs = fleet.main.lines.flatMap(({ path, ms }) => (path === '/game/start' ? [Number(ms)] : []))
  expect(Math.max(...durationsMs)).toBeGreaterThanOrEqual(CONFIG.requestTimeoutMs / 2)
  expect(Math.max(...durationsMs)).toBeLessThanOrEqual(CONFIG.requestTimeoutMs)
})

describe('with real processes', () => {
  let servers: Servers

  beforeAll(async () => {
    // The timeout is short, because the tests wait for it. They retry whatever a slow machine fails to finish in time.
    servers = await Servers.start({ REQUEST_TIMEOUT_SECONDS: '3' })
  })

  afterAll(() => servers.close())

  const call = (server: string, line: string, body?: object) =>
    callApi({ url: servers.urlOf(server) }, line, body)
  const countTimeouts = () =>
    readMetric(servers.urlOf('main'), 'gamemesh_forwarded_starts_total', {
      to_region: 'eu',
      result: 'timeout',
    })
  const countAbandoned = () =>
    readMetric(servers.urlOf('eu'), 'gamemesh_http_request_duration_seconds_count', {
      route: '/game/start',
      status: '499',
    })

  /**
   * Resumes sessions while main's first choice is frozen, and ends them.
   * Throws unless main has tried that region for each.
   */
  async function leaveStaleStarts() {
    await eventually('main forwards to eu', async () => {
      const { body } = await call('main', 'POST /game/start', { user_id: crypto.randomUUID(), region: 'eu' })
      return body.region === 'eu'
    })
    const users = Array.from({ length: STALE_STARTS }, () => crypto.randomUUID())
    const startAll = (server: string) =>
      Promise.all(users.map((user) => call(server, 'POST /game/start', { user_id: user, region: 'eu' })))
    const sessions = (await startAll('us')).map(({ body }) => body)
    const [timeouts, abandoned] = [await countTimeouts(), await countAbandoned()]

    using cleanup = new DisposableStack()
    servers.signal('eu', 'SIGSTOP')
    cleanup.defer(() => servers.signal('eu', 'SIGCONT'))
    expect((await startAll('main')).map(({ body }) => body)).toEqual(sessions)
    expect(await countTimeouts()).toBe(timeouts + STALE_STARTS)
    for (const { session_id } of sessions)
      expect(await call('us', 'POST /game/exit', { session_id })).toMatchObject({ status: 200 })
    return { users, abandoned }
  }

  it('[FWD-4] a region that was frozen does not execute start requests that main has since sent to another region', async () => {
    // An attempt also fails if the region freezes while it holds the store's lock.
    const { users, abandoned } = await eventually('the frozen region has stale starts', leaveStaleStarts)

    await eventually(
      'eu has seen that no client waits',
      async () => (await countAbandoned()) >= abandoned + STALE_STARTS,
    )
    for (const user of users)
      expect(await new Client(servers.urlOf).list('main', user)).toMatchObject([
        { region: 'us', status: 'exited' },
      ])
  })

  it('[FWD-24] start requests get responses without duplicate sessions while a region is frozen, resumed and killed', async () => {
    const found = await playedThroughMain(servers.urlOf, ['eu', 'us', undefined], async (callsEnd) => {
      await callsEnd(USERS)
      // Without a deadline, every client would soon be stuck on the frozen region.
      servers.signal('eu', 'SIGSTOP')
      await callsEnd(USERS)
      servers.signal('eu', 'SIGCONT')
      await callsEnd(USERS)
      await servers.kill('eu')
      await callsEnd(USERS)
      await servers.recover(['eu'])
    })
    expect(found).toEqual([])
  })
})
