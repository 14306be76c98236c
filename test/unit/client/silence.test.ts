// Tests how the client detects an unresponsive server, in virtual time.
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals'
import { mock } from 'node:test'
import { Servers } from '#src/client/servers.ts'
import { GameSession } from '#src/client/session.ts'
import { VERSION } from '#src/client/version.ts'
import { FakeSocket, useFakeSockets } from './fake-socket.ts'
import { MATCH } from './virtual-match.ts'
import { enableMockTimers } from '#support/mock-timers.ts'

useFakeSockets()

const STATE = { session_id: 'id', user_id: 'ann', region: 'us', status: 'active' } as const

let servers: Servers
let session: GameSession
let home: FakeSocket
let states: string[]

beforeEach(async () => {
  enableMockTimers({ apis: ['setInterval', 'setTimeout', 'Date'], now: 1_000_000 })
  jest.spyOn(Math, 'random').mockReturnValue(0.5)
  servers = new Servers([], undefined)
  for (const [region, latencyMs] of Object.entries({ asia: 150, us: 20, eu: 80 }))
    servers.add(`http://${region}`, region).markLatency(latencyMs)
  session = new GameSession(servers, STATE)
  home = FakeSocket.newest
  home.receive()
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

async function passUntilReconnecting(): Promise<void> {
  for (let step = 0; step < 1_000 && states.length === 0; step++) await pass(10)
}

/** Lets time pass, while `responder` responds to each message with a pong. */
async function pass(ms: number, responder?: FakeSocket): Promise<void> {
  for (let passedMs = 0; passedMs < ms; passedMs += 10) {
    const sent = responder?.sent.length
    mock.timers.tick(10)
    if (responder?.sent.length !== sent) responder?.receive()
  }
  await Promise.resolve()
}

const hosts = () => FakeSocket.all.map(({ url }) => new URL(url).host)

function receiveTicket(fields: object): void {
  home.receive({ type: 'ticket', number: 1, version: 1, status: 'matched', ...fields })
}

it.each([
  ['without a ticket', 12, undefined],
  ['in a queue', 40, { status: 'waiting' }],
  ['in a lobby', 40, { match: { ...MATCH, status: 'lobby' } }],
  ['in a match', 40, { match: MATCH }],
  ['on a game server', 12, { match: { ...MATCH, join_token: 'token' } }],
  ['after a match', 12, { match: { ...MATCH, status: 'ended' } }],
])('[CLIENT-480, LOAD-503] an idle client %s sends %i pings per minute', async (_title, pings, ticket) => {
  if (ticket) receiveTicket(ticket)
  await pass(60_000, home)
  expect(home.sent).toHaveLength(pings)
  expect(hosts()).toEqual(['us'])
})

it.each([
  ['is idle', 6_100, () => {}],
  ['is in a match', 2_600, () => receiveTicket({ match: MATCH })],
  ['has sent a message', 2_100, () => session.watch(['ben'])],
])('[CLIENT-480] a client that %s leaves a frozen server within %i ms', async (_title, ms, act) => {
  act()
  await pass(ms - 100)
  expect(hosts()).toEqual(['us'])
  await pass(100)
  expect(hosts()).toEqual(['us', 'eu'])
})

it('[CLIENT-14] a client sends no pings while its server is busy', async () => {
  receiveTicket({ match: MATCH })
  home.receive({ type: 'busy' })
  await pass(3_900)
  expect(home.sent).toHaveLength(0)
  await pass(100)
  expect(home.sent).toHaveLength(1)
})

it('[CLIENT-1721] a client stays while `busy` arrives every 4 s, and leaves within 5.1 s of the last one', async () => {
  receiveTicket({ match: MATCH })
  for (let count = 0; count < 5; count++) {
    home.receive({ type: 'busy' })
    await pass(4_000)
  }
  await pass(900)
  expect(hosts()).toEqual(['us'])
  await pass(200)
  expect(hosts()).toEqual(['us', 'eu'])
})

it('[CLIENT-1941] during a download, a client needs no pong and no response to its score', async () => {
  receiveTicket({ match: MATCH })
  await pass(1_500)
  expect(home.sent).toMatchObject([{ text: '{"type":"ping"}' }])
  home.receive({ type: 'large_message' })
  session.setScore(1)

  await pass(5_000)

  expect(home.sent.map(({ text }) => JSON.parse(text).type)).toEqual(['ping', 'score'])
  expect(hosts()).toEqual(['us'])
})

it.each([
  ['arrives', 2_600, () => receiveTicket({ match: MATCH })],
  ['is lost', 7_600, () => {}],
])(
  '[CLIENT-1941] if a large message %s, a client leaves a frozen server within %i ms',
  async (_title, ms, act) => {
    receiveTicket({ match: MATCH })
    home.receive({ type: 'large_message' })
    act()
    await pass(ms - 100)
    expect(hosts()).toEqual(['us'])
    await pass(100)
    expect(hosts()).toEqual(['us', 'eu'])
  },
)

it('[CLIENT-2] an unresponsive server is reported to the other servers, nearest first', async () => {
  await pass(6_100)
  expect(FakeSocket.newest.url).toBe(
    `ws://eu/game/sessions/id/live?after=0&client=javascript&client_version=${VERSION}&queued=true&nearest=us,eu,asia&unreachable=us`,
  )
  await pass(1_700)
  expect(hosts()).toEqual(['us', 'eu', 'asia'])
  const moved = jest.fn()
  session.on('moved', moved)
  FakeSocket.newest.receive({ type: 'session', version: 2, region: 'asia', status: 'active' })
  await pass(10)
  expect(states).toEqual(['reconnecting', 'live'])
  expect(moved).toHaveBeenCalledWith({ from: 'us', to: 'asia', pausedMs: 2_800 })
})

it('[CLIENT-2] a late pong cancels the search for another server without affecting the game', async () => {
  await pass(6_100)
  home.receive()
  FakeSocket.newest.receive()
  await pass(20_000, home)
  session.setScore(1)
  await pass(10)
  expect(home.sent.at(-1)?.text).toContain('"score":1')
  expect([hosts(), states]).toEqual([['us', 'eu'], []])
})

it('[CLIENT-1747] a socket is used again after a long stall, if no other server has admitted the player', async () => {
  await passUntilReconnecting()
  await pass(6_900)
  home.receive({ type: 'busy' })
  await pass(0)
  expect(states).toEqual(['reconnecting', 'live'])
  expect(FakeSocket.all.filter((socket) => !socket.isClosed)).toEqual([home])
})

it('[CLIENT-1747] a socket that stays silent is closed without a second notification', async () => {
  await passUntilReconnecting()
  await pass(7_100)
  expect([states, home.isClosed]).toEqual([['reconnecting'], true])
})

it('[CLIENT-2] a page whose timers were suspended reads the pending pong before it reports the server', async () => {
  await pass(5_000)
  mock.timers.setTime(Date.now() + 60_000)
  mock.timers.tick(0)
  home.receive()
  await pass(5_000, home)
  expect(hosts()).toEqual(['us'])
})

it('[CLIENT-2] a failed socket that fires only `error` does not delay trying the next server', async () => {
  await pass(6_100)
  FakeSocket.newest.dispatchEvent(new Event('error'))
  await pass(100)
  expect(hosts()).toEqual(['us', 'eu', 'asia'])
})

describe('a server that responds to pings but does not save scores', () => {
  const failed = () => servers.ranked().flatMap((server) => (server.hasFailed() ? [server.region] : []))

  /** Waits for the next socket, which opens and responds. */
  async function nextSocket(ms: number): Promise<FakeSocket> {
    await pass(ms, home)
    const socket = FakeSocket.newest
    await socket.open()
    socket.receive()
    return socket
  }

  it('[CLIENT-2] is replaced by the first server that saves the score', async () => {
    session.setScore(7)
    await nextSocket(2_600)
    const asia = await nextSocket(1_700)
    expect(hosts()).toEqual(['us', 'eu', 'asia'])
    expect(asia.sent.at(-1)?.text).toContain('"score":7')
    asia.receive({ type: 'session', version: 2, region: 'asia', status: 'active' })
    asia.acknowledgeScore()
    await pass(20_000, asia)
    expect([hosts().length, session.region, await session.waitForSave()]).toEqual([3, 'asia', true])
    expect([states, failed()]).toEqual([
      ['reconnecting', 'live'],
      ['us', 'eu'],
    ])
  })

  it('[CLIENT-2] is neither replaced nor reported if the store has stalled everywhere', async () => {
    session.setScore(7)
    await nextSocket(2_600)
    await nextSocket(1_700)
    await pass(4_000, home)
    home.acknowledgeScore()
    const socketCount = FakeSocket.all.length
    await pass(20_000, home)
    expect([FakeSocket.all.length, states, failed()]).toEqual([socketCount, [], []])
  })

  it.each([
    [0, 2_000],
    [0.99, 3_000],
  ])(
    '[CLIENT-2] triggers a search for another server after a random delay (%d: %d ms)',
    async (random, delayMs) => {
      session.disconnect()
      jest.spyOn(Math, 'random').mockReturnValue(random)
      session = new GameSession(servers, STATE)
      home = FakeSocket.newest
      home.receive()
      session.setScore(7)
      await pass(delayMs - 10, home)
      expect(FakeSocket.newest).toBe(home)
      await pass(10, home)
      expect(hosts().at(-1)).toBe('eu')
    },
  )
})
