// Counts the sockets and requests that the client creates while the store is slow, in virtual time.
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals'
import { mock } from 'node:test'
import type { Match } from '#src/client/index.ts'
import { Servers } from '#src/client/servers.ts'
import { GameSession } from '#src/client/session.ts'
import { enableMockTimers } from '#support/mock-timers.ts'
import { FakeSocket, useFakeSockets } from './fake-socket.ts'

type Reply = readonly [status: number, body: object, retryAfter?: string]

const STEP_MS = 100
const MATCH = { match_id: 'm', version: 1, status: 'running', teams: [['ann']], left: [], state_version: 0 }
const OVERLOADED: Reply = [503, { code: 'overloaded' }, '1']
const delayed = (ms: number, reply: Reply) => new Promise<Reply>((resolve) => setTimeout(resolve, ms, reply))

let session: GameSession
let home: FakeSocket
let states: string[]
/** The requests that need the store. */
let requests: { readonly host: string; readonly method: string | undefined; readonly atMs: number }[]
let respond: (host: string) => Reply | Promise<Reply>
/** The hosts that do not respond to HTTP pings. */
let downHosts: string[]

useFakeSockets()

beforeEach(async () => {
  enableMockTimers({ apis: ['setTimeout', 'setInterval', 'Date'] })
  jest.spyOn(Math, 'random').mockReturnValue(0.5)
  requests = []
  downHosts = []
  respond = () => OVERLOADED
  globalThis.fetch = async (url, init) => {
    const { host, pathname } = new URL(url as string)
    if (downHosts.includes(host)) throw new TypeError('refused')
    const isPing = pathname === '/game/regions'
    if (!isPing) requests.push({ host, method: init?.method, atMs: Date.now() })
    const [status, body, retryAfter] = isPing ? [200, {}] : await respond(host)
    const headers = new Headers(retryAfter ? { 'retry-after': retryAfter } : {})
    return { ok: status < 300, status, headers, text: async () => JSON.stringify(body) } as Response
  }
  const servers = new Servers([], undefined)
  for (const [region, latencyMs] of Object.entries({ eu: 10, us: 20, asia: 30 }))
    servers.add(`http://${region}`, region).markLatency(latencyMs)
  session = new GameSession(servers, { session_id: 'id', user_id: 'ann', region: 'eu', status: 'active' })
  home = FakeSocket.newest
  home.receive()
  // After 5 s, the connection is stable and the budget is full.
  await pass(5_000)
  states = []
  session.on('connection', ({ status }) => states.push(status))
  // Only later changes count, so discard the current status.
  await Promise.resolve()
  states = []
})

afterEach(() => {
  session.disconnect()
  mock.timers.reset()
  jest.restoreAllMocks()
})

/** Lets time pass while the first socket stays responsive, unless it has been closed. */
async function pass(ms: number, onStep = () => {}): Promise<void> {
  for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
    home.receive()
    onStep()
    await new Promise(setImmediate)
    mock.timers.tick(STEP_MS)
  }
  await new Promise(setImmediate)
}

const newHosts = () => FakeSocket.all.slice(1).map(({ url }) => new URL(url).host)
const sendBusy = () => Date.now() % 1_000 === 0 && home.receive({ type: 'busy' })
/** A browser reports a handshake that was rejected with 503 like any other failure. */
const rejectSockets = () => FakeSocket.newest !== home && FakeSocket.newest.closeWith(1006)

function joinMatch(): Match<{ state: number }> {
  home.receive({ type: 'ticket', number: 1, version: 1, status: 'matched', match: MATCH })
  return session.match as Match<{ state: number }>
}

/** Starts the next update as soon as the previous update settles. */
async function keepUpdating(match: Match<{ state: number }>, count: number): Promise<void> {
  for (let move = 0; move < count; move++) await match.update(() => move).catch(() => {})
}

describe('a score that is not saved', () => {
  it('[CLIENT-13] opens no socket while the server is busy, and a trial soon after it stops saying so', async () => {
    session.setScore(1)
    await pass(30_000, sendBusy)
    expect(newHosts()).toEqual([])
    await pass(2_000)
    expect([newHosts(), states]).toEqual([['us'], []])
  })

  it('[CLIENT-13] is tried once on each server, and then at growing intervals', async () => {
    session.setScore(1)
    await pass(8_000, rejectSockets)
    expect(newHosts()).toEqual(['us', 'asia'])
    await pass(52_000, rejectSockets)
    expect([newHosts().length, requests, states]).toEqual([8, [], []])
  })

  it('[CLIENT-13] opens two sockets during a 15 s stall in which handshakes hang', async () => {
    session.setScore(1)
    await pass(15_000)
    await pass(15_000, sendBusy)
    expect([newHosts(), states]).toEqual([['us', 'asia'], []])
  })

  it('[CLIENT-11, CLIENT-13] opens no socket while the client itself holds it back', async () => {
    jest.spyOn(performance, 'now').mockImplementation(() => Date.now())
    // These messages are so expensive that the client sends them only every 2.3 s.
    const players = (frame: number) =>
      Array.from({ length: 100 }, (_, at) => `${frame + at}`.padEnd(128, 'x'))
    let sentCount = home.sent.length
    await pass(30_000, () => {
      if (home.sent.length > sentCount) home.acknowledgeScore()
      sentCount = home.sent.length
      session.setScore(Date.now(), { text: '€'.repeat(4_000) })
      session.watch(players(Date.now()))
    })
    expect([newHosts(), states]).toEqual([[], []])
  })

  it('[CLIENT-2] does not delay a reconnect if the socket drops during the trials', async () => {
    downHosts.push('us', 'asia')
    session.setScore(1)
    await pass(6_000)
    home.closeWith(1006)
    await pass(200)
    expect(newHosts()).toEqual(['us', 'asia', 'eu'])
  })

  it('[CLIENT-13] moves the player from a server that is cut off to a server that is busy', async () => {
    session.setScore(1)
    await pass(2_600)
    FakeSocket.newest.receive()
    await pass(STEP_MS)
    expect(states).toEqual([])
    FakeSocket.newest.receive({ type: 'busy' })
    await pass(STEP_MS)
    expect(states).toEqual(['reconnecting', 'live'])
  })
})

describe('a client that has lost its region', () => {
  async function loseRegion(): Promise<void> {
    downHosts.push('eu')
    home.closeWith(1006)
    FakeSocket.newest.closeWith(1006)
    await pass(STEP_MS)
  }

  it('[CLIENT-15] keeps its one attempt while the next server is slow to admit it', async () => {
    await loseRegion()
    await pass(6_000)
    FakeSocket.newest.receive()
    await pass(STEP_MS)
    expect([newHosts(), states]).toEqual([
      ['eu', 'us'],
      ['reconnecting', 'live'],
    ])
  })

  it('[CLIENT-15] waits only 1.5 s for a server that does not respond to a ping', async () => {
    downHosts.push('us')
    await loseRegion()
    await pass(1_600)
    expect(newHosts()).toEqual(['eu', 'us', 'asia'])
  })

  it('[CLIENT-15] gives up on a server that responds to pings but never admits it', async () => {
    await loseRegion()
    await pass(7_000)
    expect(newHosts()).toEqual(['eu', 'us', 'asia'])
  })

  it('[CLIENT-14] shares one budget between sockets and requests, and reconnects after it is spent', async () => {
    const match = joinMatch()
    await loseRegion()
    void keepUpdating(match, 1)
    await pass(60_000, rejectSockets)
    // A full budget, a minute's refill, the update's first attempt, and a session check on credit.
    expect(newHosts().length + requests.length).toBeLessThanOrEqual(10 + 12 + 1 + 1)
    const socketCount = FakeSocket.all.length
    await pass(12_000, () => FakeSocket.all.length > socketCount && FakeSocket.newest.receive())
    expect(states).toEqual(['reconnecting', 'live'])
  })
})

describe('a match', () => {
  const updates = () => requests.filter(({ method }) => method === 'PUT')

  it('[CLIENT-14] neither hedges nor polls while the server is busy', async () => {
    respond = () => delayed(4_000, [200, MATCH])
    void keepUpdating(joinMatch(), 5)
    await pass(30_000, sendBusy)
    expect(requests.map(({ method, host }) => `${method} ${host}`)).toEqual(Array(5).fill('PUT eu'))
  })

  it('[CLIENT-14] hedges slow updates only within the budget', async () => {
    respond = () => delayed(3_500, [200, MATCH])
    void keepUpdating(joinMatch(), 30)
    await pass(110_000)
    expect(updates().length).toBeGreaterThan(30)
    expect(updates().length).toBeLessThan(50)
  })

  it('[CLIENT-14] reaches the only working server even with an empty budget', async () => {
    const match = joinMatch()
    void keepUpdating(match, 1)
    await pass(36_000)
    respond = (host) => (host === 'asia' ? [200, MATCH] : OVERLOADED)
    const update = match.update(() => 1)
    await pass(36_000)
    await expect(update).resolves.toBeUndefined()
  })

  it.each<[string, Reply]>([
    ['the player is rate limited', [429, { code: 'rate_limited' }, '4']],
    ['the server is busy', [503, { code: 'overloaded' }, '4']],
  ])('[CLIENT-14] sends nothing until Retry-After has passed if %s', async (_name, reply) => {
    const replies = [reply]
    respond = () => replies.shift() ?? [200, MATCH]
    void keepUpdating(joinMatch(), 1)
    await pass(7_000, reply[0] === 503 ? sendBusy : undefined)
    expect(updates().map(({ atMs }) => atMs)).toEqual([5_000, 10_000])
  })

  it('[CLIENT-14] retries at the same server while that server is busy', async () => {
    respond = () => [503, { code: 'overloaded' }, '1']
    void keepUpdating(joinMatch(), 1)
    await pass(10_000, sendBusy)
    expect(updates().length).toBeGreaterThan(1)
    expect(new Set(updates().map(({ host }) => host)).size).toBe(1)
  })

  it('[CLIENT-14] fails at once if Retry-After is later than the last retry', async () => {
    respond = () => [429, { code: 'rate_limited' }, '86400']
    await expect(joinMatch().leave()).rejects.toMatchObject({ retryAfterMs: 86_400_000 })
    expect(requests).toHaveLength(1)
  })
})
