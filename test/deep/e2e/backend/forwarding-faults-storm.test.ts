// Sends many concurrent starts and exits through main while its regions fail in every way. No session may be
// duplicated, and every response must be accurate.
import { afterEach, expect, it } from '@jest/globals'
import { integerBelow, seededStream } from '../../../../src/base/rng.ts'
import { readFinalState, retryAllCalls } from '../../../support/crash/final-state.ts'
import { checkHistory } from '../../../support/crash/checker.ts'
import { Client } from '../../../support/crash/client.ts'
import { Players } from '../../../support/crash/players.ts'
import { Servers } from '../../../support/crash/servers.ts'
import { FaultyRegions } from './faulty-regions.ts'
import { type Behavior, JSON_TYPE, rawResponse, respondWith, proxy, proxyTo } from './stub-region.ts'
import { eventually } from '../../../support/eventually.ts'

const SEED = 20
const USERS = 60
const CALLS = 400
const STALE_STARTS = 30
const STUB_COUNT = 4
/** Short, because much of the test is spent waiting for unresponsive regions. */
const REQUEST_TIMEOUT_SECONDS = '1.5'
/** Four times main's request timeout. */
const CALLER_TIMEOUT_MS = 6_000

let fleet: FaultyRegions

afterEach(() => fleet.close())

/**
 * Runs players through main until `injectFaults` returns. Then retries every request, reads the final state, and checks
 * the history.
 */
async function playedThroughMain(
  regions: readonly (string | undefined)[],
  injectFaults: (calls: (count: number) => Promise<void>) => Promise<void>,
): Promise<unknown[]> {
  const client = new Client(fleet.servers.urlOf, CALLER_TIMEOUT_MS)
  const players = new Players(client, seededStream(SEED, 'players'), { servers: ['main'], regions })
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

it('[FWD-24] hundreds of start requests through failing regions create one session each, and every response is accurate', async () => {
  fleet = await FaultyRegions.start({ REQUEST_TIMEOUT_SECONDS })
  const random = seededStream(SEED, 'faults')
  const at = (region: string) => () => fleet.servers.urlOf(region)
  const faults: readonly Behavior[] = [
    proxyTo(at('us'), (response, socket) => void socket.end(response)),
    proxyTo(at('eu'), (response, socket) => void socket.end(response)),
    proxyTo(at('eu'), (_response, socket) => void socket.resetAndDestroy()),
    proxyTo(at('us'), () => {}),
    proxyTo(at('us'), (response, socket) => void socket.end(response.slice(0, -5))),
    proxyTo(at('us'), (_response, socket) => void socket.end(rawResponse(503, JSON_TYPE, '{}'))),
    async (start, socket) => {
      const responses = await Promise.all(
        ['us', 'eu'].map((region) => proxy(fleet.servers.urlOf(region), start, socket)),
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

  const found = await playedThroughMain(
    stubs.map(({ region }) => region),
    (callsEnd) => callsEnd(CALLS),
  )
  await Promise.all(stubs.map((stub) => stub.idle()))
  expect({ seed: SEED, found }).toEqual({ seed: SEED, found: [] })
  for (const { requests } of stubs) expect(requests.length).toBeGreaterThan(0)
})

it('[FWD-24] start requests finish on time without duplicate sessions while a region is frozen, resumed and killed', async () => {
  const servers = await Servers.start({ REQUEST_TIMEOUT_SECONDS })
  fleet = await FaultyRegions.on(servers)
  const found = await playedThroughMain(['eu', 'us', undefined], async (callsEnd) => {
    for (let round = 0; round < 2; round++) {
      await callsEnd(USERS)
      servers.signal('eu', 'SIGSTOP')
      await callsEnd(USERS)
      servers.signal('eu', 'SIGCONT')
      await callsEnd(USERS)
      await servers.kill('eu')
      await callsEnd(USERS)
      await servers.recover(['eu'])
    }
  })
  expect({ seed: SEED, found }).toEqual({ seed: SEED, found: [] })
})

it('[FWD-4] a region that was frozen does not execute start requests that main has since sent to another region', async () => {
  const servers = await Servers.start({ REQUEST_TIMEOUT_SECONDS: '3' })
  fleet = await FaultyRegions.on(servers)
  const users = Array.from({ length: STALE_STARTS }, (_, index) => `user-${index}`)
  const started = await Promise.all(users.map((user) => fleet.start({ user_id: user, region: 'us' })))
  servers.signal('eu', 'SIGSTOP')
  const resumed = await Promise.all(users.map((user) => fleet.start({ user_id: user, region: 'eu' })))
  expect(resumed.map(({ body }) => body)).toEqual(started.map(({ body }) => body))
  const exits = started.map(({ body }) => fleet.post('us', '/game/exit', { session_id: body['session_id'] }))
  expect(new Set((await Promise.all(exits)).map(({ status }) => status))).toEqual(new Set([200]))

  servers.signal('eu', 'SIGCONT')
  const labels = { route: '/game/start', status: '499' }
  await eventually('eu has seen that no client waits', async () => {
    const count = await fleet.metric('gamemesh_http_request_duration_seconds_count', labels, 'eu')
    return count >= STALE_STARTS
  })
  for (const user of users) {
    expect(await fleet.sessionsOf(user)).toMatchObject([{ region: 'us', status: 'exited' }])
  }
})
