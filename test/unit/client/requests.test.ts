// When a request goes to a second server, and which error it reports, in virtual time.
import { beforeEach, describe, expect, it } from '@jest/globals'
import { Connection } from '#src/client/connection.ts'
import { RetryBudget } from '#src/client/retry-budget.ts'
import type { Server } from '#src/client/server.ts'
import { Scores } from '#src/client/scores.ts'
import { type RequestOptions, Servers } from '#src/client/servers.ts'
import { FakeSocket } from './fake-socket.ts'
import { delayed, type Reply } from './virtual-match.ts'
import { budgetWith, hang, pass, refuse, serve, spendAll, useVirtualTime } from './virtual-time.ts'

const OK: Reply = [200, {}]
const OVERLOADED: Reply = [503, { code: 'overloaded' }]
const NOT_GAMEMESH: Reply = [404, {}]

let servers: Servers
let eu: Server

useVirtualTime()

beforeEach(() => {
  servers = new Servers([], undefined)
  eu = servers.add('http://eu', 'eu')
  servers.add('http://us', 'us')
})

/** Sends one round. Resolves to `ok` or to the error's code. */
function send(options: RequestOptions = {}): Promise<string> {
  return servers.request('POST', '/moves', { timeoutMs: () => 0, ...options }).then(
    () => 'ok',
    ({ code }) => code,
  )
}

describe('a slow request', () => {
  const serveSlowEu = (reply: () => Promise<Reply>) =>
    serve((host, action) => (host === 'eu' && action === 'moves' ? reply() : OK))

  it('[CLIENT-14] is hedged after 3 s if its server responds to a probe', async () => {
    const requests = serveSlowEu(hang)
    void send()
    await pass(4_000)
    expect(requests).toEqual(['eu/moves at 0', 'eu/regions at 500', 'us/moves at 3000'])
  })

  it('[CLIENT-14] causes no probe while the server is busy', async () => {
    const requests = serveSlowEu(hang)
    const budget = new RetryBudget()
    budget.markBusy()
    void send({ budget })
    await pass(3_500)
    expect(requests).toEqual(['eu/moves at 0'])
  })

  it('[CLIENT-14] is not hedged, and its server is not blamed, if it succeeds in time', async () => {
    const requests = serveSlowEu(() => delayed(2_000, OK))
    void send()
    await pass(4_000)
    expect([requests, eu.hasFailed()]).toEqual([['eu/moves at 0', 'eu/regions at 500'], false])
  })

  it('still gets its response after its hedge has failed, which clears the blame', async () => {
    serve((host, action) => (host === 'us' ? OVERLOADED : action === 'moves' ? delayed(4_000, OK) : OK))
    const outcome = send()
    await pass(3_500)
    expect(eu.hasFailed()).toBe(true)

    await pass(500)
    expect([await outcome, eu.hasFailed()]).toEqual(['ok', false])
  })
})

describe('a rejected request', () => {
  it('[CLIENT-14] goes to the next server after `overloaded`, unless the server is busy', async () => {
    const requests = serve((host) => (host === 'eu' ? OVERLOADED : delayed(400, OK)))
    void send()
    await pass(400)
    expect(requests).toEqual(['eu/moves at 0', 'us/moves at 0'])
  })

  it('causes no probe of the server that rejected it, while the next one is slow', async () => {
    const requests = serve((host) => (host === 'eu' ? OVERLOADED : hang()))
    void send()
    await pass(1_000)
    expect(requests.filter((request) => request.startsWith('eu'))).toEqual(['eu/moves at 0'])
  })

  it('needs no token to leave an address that is not a Gamemesh server', async () => {
    serve((host) => (host === 'eu' ? NOT_GAMEMESH : OK))
    expect(await send({ budget: budgetWith(0) })).toBe('ok')
  })

  it.each<[string, Reply | undefined, Reply | undefined]>([
    ['overloaded', OVERLOADED, undefined],
    ['overloaded', undefined, OVERLOADED],
    ['overloaded', [503, { code: 'store_unavailable' }], OVERLOADED],
    ['unreachable', NOT_GAMEMESH, undefined],
    ['unreachable', undefined, NOT_GAMEMESH],
  ])('reports %s after the replies %j and %j', async (code, first, second) => {
    serve((host) => (host === 'eu' ? first : second) ?? refuse())
    expect(await send()).toBe(code)
  })

  it.each<[string, Reply | undefined, Reply]>([
    ['outcome_unknown', undefined, OVERLOADED],
    ['outcome_unknown', [503, { code: 'outcome_unknown' }], OVERLOADED],
    ['outcome_unknown', [503, { code: 'shutting_down' }], OVERLOADED],
    ['outcome_unknown', [500, { code: 'internal' }], OVERLOADED],
    ['outcome_unknown', [503, {}], OVERLOADED],
    ['outcome_unknown', undefined, [429, { code: 'rate_limited' }]],
    ['overloaded', [503, { code: 'store_unavailable' }], OVERLOADED],
    ['overloaded', NOT_GAMEMESH, OVERLOADED],
    ['cooldown', undefined, [429, { code: 'cooldown' }]],
    ['ticket_open', undefined, [409, { code: 'ticket_open' }]],
  ])('[CLIENT-2802] reports %s for a write after the replies %j and %j', async (code, first, second) => {
    serve((host) => (host === 'eu' ? first : second) ?? refuse())
    await expect(servers.write('PUT', '/ticket', { timeoutMs: () => 0 })).rejects.toMatchObject({ code })
  })

  it('[CLIENT-14] is retried after 1.5 times its Retry-After at the latest, and after 5 s without one', async () => {
    const replies: Reply[] = [[429, { code: 'rate_limited' }, '2']]
    const requests = serve(() => replies.shift() ?? OVERLOADED)
    void send({ order: () => [eu], timeoutMs: () => 20_000 })
    await pass(20_000)

    const timesMs = [0, 3_000, 3_200, 3_600, 4_400, 6_000, 9_200, 14_200, 19_200]
    expect(requests).toEqual(timesMs.map((atMs) => `eu/moves at ${atMs}`))
  })

  it.each<[string, number, Reply]>([
    ['a 408', 2, [408, { code: 'timeout' }]],
    ['a cooldown', 1, [429, { code: 'cooldown' }]],
  ])('[CLIENT-6] after %s is sent to %i servers', async (_title, count, reply) => {
    const requests = serve(() => reply)
    await send()
    expect(requests).toHaveLength(count)
  })

  it('[CLIENT-14] fails without waiting if its Retry-After ends after its time limit', async () => {
    serve(() => [429, { code: 'rate_limited' }, '31'])
    const outcome = send({ timeoutMs: () => 30_000 })
    expect(await Promise.race([outcome, pass(0)])).toBe('rate_limited')
  })

  it('[CLIENT-1400] returns to the preferred server after it has waited for a socket', async () => {
    const requests = serve(() => [429, { code: 'rate_limited' }])
    const waits = [false, true]
    void send({ waitForSocket: async () => waits.shift() ?? false, timeoutMs: () => 100 })
    await pass(100)
    expect(requests).toEqual(['eu/moves at 0', 'eu/moves at 100'])
  })
})

it('[CLIENT-1400] a request without a time limit waits for a socket for two minutes', async () => {
  const connection = new Connection(servers, new RetryBudget(), {
    region: () => 'eu',
    path: () => '/live',
    tickets: { isInRunningMatch: false, awaitsMatchUpdates: false },
    scores: new Scores(),
    opened() {},
    message() {},
    dropped() {},
    ended() {},
  })
  FakeSocket.newest.receive()
  FakeSocket.newest.closeWith(1006)
  await Promise.all(servers.ranked().map((server) => server.probe()))

  const endedAtMs = connection.waitForSocket(Infinity, undefined).then(() => Date.now())
  await pass(121_000)
  connection.close()
  expect(await Promise.race([endedAtMs, Promise.resolve('waiting')])).toBe(120_000)
})

it('[CLIENT-14] five successful requests earn a token', async () => {
  serve(() => OK)
  const budget = budgetWith(0)
  for (let count = 0; count < 5; count++) await send({ budget })
  expect(spendAll(budget)).toBe(1)
})

it("[MATCH-284] a match's requests avoid the socket's server for 5 s after it has failed", async () => {
  const first = () => servers.rankedForMatches(eu, 'eu')[0]?.region
  eu.markFailed()
  await pass(4_900)
  expect(first()).toBe('us')

  await pass(100)
  expect(first()).toBe('eu')
})
