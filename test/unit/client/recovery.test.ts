// What happens to a move and a socket during and after an outage, in virtual time.
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals'
import { FakeSocket, useFakeSockets } from './fake-socket.ts'
import { delayed, MATCH, type Reply, VirtualMatch } from './virtual-match.ts'

const REGIONS = ['eu', 'us', 'asia'] as const
const APPLIED: Reply = [200, MATCH]
const UNAVAILABLE: Reply = [503, { code: 'store_unavailable' }, '1']
const RATE_LIMITED: Reply = [429, { code: 'rate_limited' }, '1']

let game: VirtualMatch

useFakeSockets()
// Every jittered wait takes its longest time.
beforeEach(() => void jest.spyOn(Math, 'random').mockReturnValue(0.999))
afterEach(() => game.close())

async function start(regions: readonly [string, ...string[]] = REGIONS, fields = {}): Promise<void> {
  game = new VirtualMatch(regions, fields)
  await game.pass(1_000)
}

function sendMove(): { outcome: string } {
  const move = { outcome: 'pending' }
  game.match.move(1).then(
    () => (move.outcome = 'applied'),
    ({ code }) => (move.outcome = code),
  )
  return move
}

function stopServers(): void {
  game.downHosts = REGIONS
  game.socket.closeWith(1006)
}

async function spendBudget(): Promise<void> {
  game.rejectsSockets = true
  game.socket.closeWith(1006)
  await game.pass(30_000)
  game.rejectsSockets = false
}

describe('after a stall of the store', () => {
  it.each([8, 20, 60])('[MATCH-281] a move that has waited %i s is resent within 1 s', async (seconds) => {
    await start()
    game.respond = () => UNAVAILABLE
    const move = sendMove()
    await game.pass(seconds * 1_000)
    expect(game.sent('moves').length).toBeLessThanOrEqual(1 + 10 + seconds / 5)

    game.respond = () => APPLIED
    game.sendClock({ outage: false })
    await game.pass(1_000)
    expect(move.outcome).toBe('applied')
    expect(new Set(game.sent('moves').map(({ updateId }) => updateId)).size).toBe(1)
  })

  it('[MATCH-281] each recovery triggers one resend, even while a copy hangs over HTTP', async () => {
    await start(['eu', 'us'])
    game.respond = (host) => (host === 'us' ? delayed(60_000, UNAVAILABLE) : UNAVAILABLE)
    sendMove()
    await game.pass(100)

    for (const outage of [true, false, true, false]) {
      game.sendClock({ outage })
      await game.pass(1_100)
    }
    expect(game.sent('moves').map(({ host }) => host)).toEqual(['eu', 'us', 'eu', 'eu'])
  })

  it.each([
    [1, 'is applied', APPLIED],
    [2, 'fails', UNAVAILABLE],
  ])(
    '[MATCH-281] a move is sent %i times if the copy that waits on the socket %s',
    async (count, _name, reply) => {
      await start(['eu'])
      // The failures make the next backoff, and the wait for the budget, longer than the jitter.
      game.respond = () => UNAVAILABLE
      const move = sendMove()
      await game.pass(30_000)
      const before = game.sent('moves').length
      game.respond = () => delayed(2_000, reply)
      while (game.sent('moves').length === before) await game.pass(100)

      game.respond = () => APPLIED
      game.sendClock({ outage: false })
      await game.pass(1_500)
      expect(game.sent('moves')).toHaveLength(before + 1)
      await game.pass(1_600)
      expect([move.outcome, game.sent('moves').length]).toEqual(['applied', before + count])
    },
  )

  it('[MATCH-281] the resend waits for Retry-After, and ends the retries', async () => {
    await start()
    game.respond = () => [429, { code: 'rate_limited' }, '4']
    const startMs = game.elapsedMs
    sendMove()
    await game.pass(100)

    game.respond = () => APPLIED
    game.sendClock({ outage: false })
    await game.pass(10_000)
    expect(game.sent('moves').map(({ atMs }) => atMs - startMs)).toEqual([0, 4_000])
  })
})

describe('after a restart', () => {
  it.each([
    [5, ['eu']],
    [30, ['eu']],
    [5, REGIONS],
    [30, REGIONS],
  ] as const)(
    '[MATCH-281, MATCH-282] of %i s in %j, the socket and the move are back within 1.5 s',
    async (seconds, regions) => {
      await start(regions)
      const oldSocket = game.socket
      stopServers()
      const move = sendMove()
      await game.pass(seconds * 1_000)
      const budget = 10 + seconds / 5
      expect(game.sent('regions').length + FakeSocket.all.length).toBeLessThanOrEqual(seconds + budget)

      game.downHosts = []
      await game.pass(1_400)
      expect(game.socket).not.toBe(oldSocket)
      await game.pass(100)
      expect(move.outcome).toBe('applied')
    },
  )

  it('[MATCH-282] a server that is up but rejects sockets gets one attempt beyond the budget', async () => {
    await start(['eu'])
    await spendBudget()
    stopServers()
    await game.pass(4_000)
    const [sockets, probes] = [FakeSocket.all.length, game.sent('regions').length]

    game.downHosts = []
    game.rejectsSockets = true
    await game.pass(30_000)
    const attempts = FakeSocket.all.length - sockets
    expect(attempts).toBeLessThanOrEqual(30 / 5 + 1)
    expect(game.sent('regions').length - probes).toBeLessThanOrEqual(attempts + 1)
  })

  it.each([{ status: 'lobby' }, { join_token: 'token' }])(
    '[MATCH-282] a match with %j sends no probes beyond the budget',
    async (fields) => {
      await start(REGIONS, fields)
      stopServers()
      await game.pass(30_000)
      expect(game.sent('regions').length + FakeSocket.all.length).toBeLessThanOrEqual(10 + 31 / 5)
    },
  )

  it.each(['running', 'lobby'])(
    '[CLIENT-1300] a stopped server gets one socket every 90 s from a %s match',
    async (status) => {
      await start(['eu'], { status })
      stopServers()
      await game.pass(135_000)
      expect(FakeSocket.all.length).toBe(1 + 2)

      game.downHosts = []
      await game.pass(15_000)
      expect(game.socket).toBe(FakeSocket.all[3])
    },
  )
})

describe('a restarted server that is slow to admit the player', () => {
  async function joinQueue(regions: readonly [string, ...string[]]): Promise<void> {
    await start(regions)
    stopServers()
    await game.pass(5_000)
    game.downHosts = []
    game.ignoresSockets = true
    await game.pass(1_500)
    await FakeSocket.newest.open()
  }

  async function stayQueued(seconds: number): Promise<void> {
    const socket = FakeSocket.newest
    for (let second = 0; second < seconds; second += 2) {
      socket.receive({ type: 'queued' })
      await game.pass(2_000)
    }
  }

  const connections = () =>
    FakeSocket.all.length + ['regions', 'ticket', 'moves'].flatMap((action) => game.sent(action)).length

  it.each([
    [['eu'], 40],
    [REGIONS, 4],
  ] as const)(
    '[CLIENT-15, CLIENT-1400] in %j gets no other connection for %i s, and then the move on the socket',
    async (regions, seconds) => {
      await joinQueue(regions)
      const before = connections()
      game.respond = () => delayed(300, APPLIED)
      const move = sendMove()
      await stayQueued(seconds)
      expect(connections()).toBe(before)

      game.admit()
      await game.pass(1_000)
      expect(move.outcome).toBe('applied')
      expect(game.sent('moves').map(({ transport }) => transport)).toEqual(['socket'])
    },
  )

  it('[CLIENT-15] does not keep the player from a faster server', async () => {
    await joinQueue(REGIONS)
    game.ignoresSockets = false
    const move = sendMove()
    await stayQueued(8)
    expect(move.outcome).toBe('applied')
  })

  it('[CLIENT-15] is abandoned after a minute', async () => {
    await joinQueue(['eu'])
    const sockets = FakeSocket.all.length
    await stayQueued(68)
    expect(FakeSocket.all.length).toBe(sockets + 1)
  })

  it('[CLIENT-1400] gets the move over HTTP as soon as it rejects the socket', async () => {
    await joinQueue(['eu'])
    const move = sendMove()
    await stayQueued(4)
    FakeSocket.newest.closeWith(4429)
    await game.pass(100)
    expect(move.outcome).toBe('applied')
  })

  it('[CLIENT-1400] does not delay a request beyond its own time limit', async () => {
    await joinQueue(['eu'])
    void game.match.leave()
    await stayQueued(32)
    expect(game.sent('leave')).toHaveLength(1)
  })
})

it.each(['ignoresProbes', 'ignoresSockets'] as const)(
  '[CLIENT-2] a phone is back within 7.5 s after its third network works, if the second one %s',
  async (fault) => {
    await start(['eu'])
    const oldSocket = game.socket
    stopServers()
    await game.pass(3_000)

    game.downHosts = []
    game[fault] = true
    await game.pass(1_500)
    game[fault] = false
    await game.pass(7_500)
    expect(game.socket === oldSocket).toBe(false)
  },
)

it.each(['ignoresProbes', 'ignoresSockets'] as const)(
  '[CLIENT-15] during a deployment, a proxy that %s gets no other connection for 20 s',
  async (fault) => {
    await start(['eu'])
    game.downHosts = ['eu']
    game.socket.closeWith(1012)
    await game.pass(3_000)
    game.downHosts = []
    game[fault] = true
    await game.pass(1_500)

    const connections = () => FakeSocket.all.length + game.sent('regions').length
    const before = connections()
    await game.pass(18_000)
    expect(connections()).toBe(before)
    await game.pass(4_000)
    expect(connections()).toBe(before + 1)
  },
)

it('[CLIENT-2] a phone that reports a new network does not wait for a probe on the previous one', async () => {
  const device = new EventTarget()
  Object.assign(globalThis, { addEventListener: device.addEventListener.bind(device) })
  await start(['eu']).finally(() => Reflect.deleteProperty(globalThis, 'addEventListener'))
  stopServers()
  await game.pass(3_000)
  game.downHosts = []
  game.ignoresProbes = true
  const move = sendMove()
  await game.pass(1_500)

  device.dispatchEvent(new Event('online'))
  await game.pass(200)
  expect(move.outcome).toBe('applied')
})

describe('a move that fails', () => {
  it.each<[string, string, Reply, Reply]>([
    ['illegal_move', 'a 429', RATE_LIMITED, [422, { code: 'illegal_move' }]],
    ['illegal_move', 'a 503', UNAVAILABLE, [422, { code: 'illegal_move' }]],
    ['rules_failed', 'a 503', UNAVAILABLE, [500, { code: 'rules_failed' }, '1']],
    ['unauthorized', 'a 429', RATE_LIMITED, [401, { code: 'unauthorized' }]],
    ['outcome_unknown', 'a 503 and a 401', UNAVAILABLE, [401, { code: 'unauthorized' }]],
  ])('[MATCH-283] reports %s after %s, and is not resent', async (code, _name, first, second) => {
    await start()
    const replies = [first, second]
    game.respond = () => replies.shift() ?? APPLIED
    const move = sendMove()
    await game.pass(1_000)
    game.sendClock({ outage: false })
    await game.pass(3_000)
    expect([move.outcome, game.sent('moves').length]).toEqual([code, 2])
  })

  it.each([
    ['rate_limited', RATE_LIMITED],
    ['outcome_unknown', UNAVAILABLE],
  ])('[MATCH-283] reports %s after two minutes of %j', async (code, reply) => {
    await start()
    game.respond = () => reply
    const move = sendMove()
    await game.pass(115_000)
    expect(move.outcome).toBe('pending')
    await game.pass(11_000)
    expect(move.outcome).toBe(code)
  })

  it.each([
    ['rate_limited', 429, 'rate_limited'],
    ['outcome_unknown', 503, 'overloaded'],
  ])('[CLIENT-2420] reports %s with the limit of its last %i', async (reported, status, code) => {
    await start(['eu'])
    game.respond = () => [status, { code, limit: `limit_${game.sent('moves').length}` }, '50']
    const failure = game.match.move(1).catch((error) => error)
    await game.pass(76_000)
    expect(await failure).toMatchObject({ code: reported, limit: 'limit_2' })
  })
})

it('[CLIENT-2420] a request reports the limit of the last rejection, although the next server is down', async () => {
  await start(['eu', 'us'])
  game.downHosts = ['us']
  game.respond = (host) => [503, { code: 'overloaded', limit: `${host}_${game.sent('leave').length}` }, '15']
  const failure = game.match.leave().catch((error) => error)
  await game.pass(23_000)
  expect(game.sent('leave').map(({ host }) => host)).toEqual(['eu', 'us', 'eu', 'us'])
  expect(await failure).toMatchObject({ code: 'outcome_unknown', limit: 'eu_3' })
})

it.each(['leave', 'move'] as const)(
  '[CLIENT-2802] a %s that may have been applied does not report that nothing was changed',
  async (call) => {
    await start(['eu'])
    const replies: Reply[] = [[503, { code: 'outcome_unknown' }]]
    game.respond = () =>
      replies.shift() ?? [503, { code: 'store_unavailable', detail: 'Nothing was changed.' }, '600']
    const failure = (call === 'move' ? game.match.move(1) : game.match.leave()).catch((error) => error)
    await game.pass(1_000)

    expect(await failure).toMatchObject({
      code: 'outcome_unknown',
      message: 'The request may have taken effect. Its last attempt failed with store_unavailable.',
    })
  },
)

describe('a server that has lost the store and closes the socket', () => {
  it('[MATCH-284] gets no more moves, even after the next server has failed a request', async () => {
    await start(['eu', 'us'])
    game.respond = (host) => (host === 'eu' ? delayed(5_000, UNAVAILABLE) : APPLIED)
    const move = sendMove()
    await game.pass(100)
    game.socket.closeWith(1012)
    await game.pass(1_200)
    expect(move.outcome).toBe('applied')

    // The poll fails on both servers.
    game.respond = () => UNAVAILABLE
    await game.pass(6_000)
    game.respond = () => APPLIED
    await game.match.move(2)
    expect(game.sent('moves').map(({ host }) => host)).toEqual(['eu', 'us', 'us'])
  })

  it('[MATCH-284] gets no socket for 15 s', async () => {
    await start()
    game.feed({ version: 2, status: 'ended' })
    const hosts = () => FakeSocket.all.map(({ url }) => new URL(url).host)
    // The client now considers a return to its region on every tick.
    jest.spyOn(Math, 'random').mockReturnValue(0)
    game.socket.closeWith(1012)
    await game.pass(14_500)
    expect(hosts()).toEqual(['eu', 'us'])
    await game.pass(1_000)
    expect(hosts()).toEqual(['eu', 'us', 'eu'])
  })
})

describe('a running match', () => {
  it("[LOAD-500] sends its moves to the socket's server again, 5 s after that server shed one", async () => {
    await start(['eu', 'us'])
    game.respond = (host) => (host === 'eu' ? UNAVAILABLE : APPLIED)
    sendMove()
    await game.pass(5_500)
    game.respond = () => APPLIED
    await game.match.move(2)
    expect(game.sent('moves').map(({ host }) => host)).toEqual(['eu', 'us', 'eu'])
  })

  it('[CLIENT-481] is polled every 30 s while the socket delivers it', async () => {
    await start()
    await game.pass(61_000)
    expect(game.sent('ticket')).toHaveLength(2)
  })

  it('[CLIENT-481] is polled every 8 s after a poll finds a newer version, until the socket catches up', async () => {
    await start()
    game.respond = () => [200, { version: 2 }]
    await game.pass(39_000)
    expect(game.sent('ticket')).toHaveLength(2)

    game.feed({ version: 2 })
    await game.pass(20_000)
    expect(game.sent('ticket')).toHaveLength(2)
  })

  it.each([
    ['there is no socket', true],
    ['the new socket delivers no ticket', false],
  ])('[CLIENT-481] is polled every 8 s while %s', async (_title, rejectsSockets) => {
    await start()
    game.rejectsSockets = rejectsSockets
    game.socket.closeWith(1006)
    await game.pass(8_500)
    expect(game.sent('ticket')).toHaveLength(1)
  })
})

it("[DRAIN-484] a socket returns to the session's region only after the match", async () => {
  await start()
  game.socket.closeWith(1012)
  await game.pass(1_000)
  jest.spyOn(Math, 'random').mockReturnValue(0)
  await game.pass(20_000)
  expect(game.socket.url).toMatch('ws://us')

  game.feed({ version: 2, status: 'ended' })
  await game.pass(1_000)
  expect(game.socket.url).toMatch('ws://eu')
})
