import { afterEach, describe, expect, it, jest } from '@jest/globals'
import { FakeSocket, useFakeSockets } from './fake-socket.ts'
import { delayed, MATCH, type Reply, VirtualMatch } from './virtual-match.ts'

const APPLIED: Reply = [200, { ...MATCH, version: 2, state_version: 1, state: 'moved' }]
const UNAVAILABLE: Reply = [503, { code: 'store_unavailable' }, '1']
const OVERLOADED: Reply = [503, { code: 'overloaded' }, '1']
const never = () => delayed(60_000, APPLIED)

let game: VirtualMatch

useFakeSockets()
afterEach(() => game.close())

async function start(...regions: [string, ...string[]]): Promise<void> {
  game = new VirtualMatch(regions)
  await game.pass(1_000)
}

/** Sends a move whose first attempt gets `first`. Resolves to the state at the time when the move resolves. */
function move(first: () => Reply | Promise<Reply>): Promise<unknown> {
  game.respond = () => (game.sent('moves').length === 1 ? first() : APPLIED)
  return game.match.move(1).then(() => game.match.state)
}

const attempts = () => game.sent('moves').map(({ transport, host }) => `${transport} ${host}`)

describe('a move', () => {
  it('[CLIENT-667] is sent on the socket, and takes the state from the response if that has one', async () => {
    await start('eu')
    expect(await move(() => APPLIED)).toBe('moved')
    expect(attempts()).toEqual(['socket eu'])
  })

  it('[CLIENT-667] resolves with the state that the socket delivered before the response', async () => {
    await start('eu')
    const moved = move(never)
    await game.pass(100)

    game.socket.receive({ type: 'state', match_id: 'm', version: 2, state_version: 1, state: 'moved' })
    game.socket.receive({ type: 'move_applied', update_id: 'an earlier move' })
    await game.pass(100)
    expect(await Promise.race([moved, Promise.resolve('pending')])).toBe('pending')

    game.socket.receive({ type: 'move_applied', update_id: game.sent('moves')[0]?.updateId })
    expect(await moved).toBe('moved')
  })

  it("[CLIENT-667] rejects with the server's problem", async () => {
    await start('eu')
    const problem = { code: 'illegal_move', detail: 'Not your turn.', request_id: 'r' }
    await expect(move(() => [422, problem])).rejects.toMatchObject({
      code: 'illegal_move',
      message: 'Not your turn.',
      status: 422,
      requestId: 'r',
    })
    expect(attempts()).toEqual(['socket eu'])
  })

  it('[CLIENT-667] is retried over HTTP as soon as the socket closes, with the same ID', async () => {
    await start('eu', 'us')
    const moved = move(never)
    await game.pass(100)

    game.rejectsSockets = true
    game.socket.closeWith(1006)
    expect(await moved).toBe('moved')
    expect(attempts()).toEqual(['socket eu', 'http us'])
    expect(new Set(game.sent('moves').map(({ updateId }) => updateId)).size).toBe(1)
  })

  it('[CLIENT-667] is sent over HTTP while there is no socket', async () => {
    await start('eu')
    game.rejectsSockets = true
    game.socket.closeWith(1006)
    expect(await move(() => APPLIED)).toBe('moved')
    expect(attempts()).toEqual(['http eu'])
  })
})

describe('a move that waits', () => {
  it.each<[string, [string, ...string[]]]>([
    ['one server', ['eu']],
    ['three servers', ['eu', 'us', 'asia']],
  ])('[CLIENT-1720] causes no copy, probe or socket for 29 s with %s', async (_title, regions) => {
    await start(...regions)
    const moved = move(() => delayed(29_000, APPLIED))
    await game.pass(29_000)

    expect(await moved).toBe('moved')
    expect([attempts(), game.sent('regions'), FakeSocket.all.length]).toEqual([['socket eu'], [], 1])
  })

  it.each<[string, [string, ...string[]]]>([
    ['http eu', ['eu']],
    ['http us', ['eu', 'us', 'asia']],
  ])('[CLIENT-1720] is retried after 30 s of silence (%s)', async (retry, regions) => {
    await start(...regions)
    const moved = move(never)
    await game.pass(30_500)

    expect(attempts()).toEqual(['socket eu', retry])
    expect(await moved).toBe('moved')
  })

  it('[CLIENT-1720] stays on a socket whose score is overdue', async () => {
    await start('eu')
    game.session.setScore(1)
    await game.pass(3_500)

    expect(await move(() => APPLIED)).toBe('moved')
    expect(attempts()).toEqual(['socket eu'])
  })

  it.each<[string, [string, ...string[]]]>([
    ['eu', ['eu']],
    ['us', ['eu', 'us', 'asia']],
  ])('[CLIENT-1720] is sent only once on a socket to %s that replaces its own', async (host, regions) => {
    await start(...regions)
    game.respond = never
    game.match.move(1).catch(() => {})
    game.frozenHosts = ['eu']
    await game.pass(2_100)
    game.frozenHosts = []
    FakeSocket.newest.receive()
    game.admit()
    await game.pass(20_000)

    const copies = FakeSocket.newest.sent.filter(({ text }) => JSON.parse(text).type === 'move')
    expect([new URL(FakeSocket.newest.url).host, copies.length]).toEqual([host, 1])
    expect(attempts().filter((attempt) => attempt.startsWith('http'))).toEqual([])
  })

  it('[CLIENT-1720] is not retried elsewhere while its resend waits on the new socket', async () => {
    await start('eu', 'us', 'asia')
    game.respond = (_host, { transport }) => (transport === 'http' ? delayed(2_000, UNAVAILABLE) : never())
    game.match.move(1).catch(() => {})
    await game.pass(100)
    game.socket.closeWith(1012)
    await game.pass(0)
    await game.pass(20_000)

    expect(attempts()).toEqual(['socket eu', 'http us', 'socket us'])
  })

  it.each([
    ['', 2_200, () => {}],
    [' after `busy`', 5_200, () => game.socket.receive({ type: 'busy' })],
  ])('[CLIENT-1721] leaves a server that freezes%s within %i ms', async (_title, ms, beforeFreeze) => {
    await start('eu', 'us')
    beforeFreeze()
    game.frozenHosts = ['eu']
    const moved = move(never)
    await game.pass(ms)

    expect(attempts()).toEqual(['socket eu', 'socket us'])
    expect(await moved).toBe('moved')
  })

  it('[CLIENT-1720] leaves no timer behind after a disconnect', async () => {
    await start('eu')
    const setTimer = jest.spyOn(globalThis, 'setTimeout')
    const clearTimer = jest.spyOn(globalThis, 'clearTimeout')
    void move(() => new Promise(() => {}))
    await game.pass(100)
    const timer = setTimer.mock.results[setTimer.mock.calls.findIndex(([, ms]) => ms === 30_000)]?.value

    game.session.disconnect()
    await game.pass(200)
    expect(timer).toBeDefined()
    expect(clearTimer.mock.calls.some(([cleared]) => cleared === timer)).toBe(true)
    setTimer.mockRestore()
    clearTimer.mockRestore()
  })
})

describe('a move that fails with a retryable error', () => {
  it('[CLIENT-1722] is retried on the socket if there is no other server', async () => {
    await start('eu')
    const moved = move(() => UNAVAILABLE)
    await game.pass(1_600)

    expect(attempts()).toEqual(['socket eu', 'socket eu'])
    expect(await moved).toBe('moved')
  })

  it('[UPG-149] is retried over HTTP if the server of the socket does not support the match', async () => {
    await start('eu')
    const moved = move(() => [503, { code: 'match_unsupported' }])
    await game.pass(200)

    expect(attempts()).toEqual(['socket eu', 'http eu'])
    expect(await moved).toBe('moved')
  })

  it.each([
    ['overloaded', 'busy', 'socket eu', OVERLOADED],
    ['overloaded', 'pong', 'http us', OVERLOADED],
    ['store_unavailable', 'busy', 'http us', UNAVAILABLE],
  ])('[CLIENT-1722] with %s after `%s` is retried by %s', async (_code, type, retry, reply) => {
    await start('eu', 'us')
    game.socket.receive({ type })
    const moved = move(() => reply)
    await game.pass(1_600)

    expect(attempts()).toEqual(['socket eu', retry])
    expect(await moved).toBe('moved')
  })
})

it('[CLIENT-666] a state message builds on the last match from the socket, not on a response', async () => {
  await start('eu')
  game.feed({ version: 2, away: [] })
  game.respond = () => [200, { ...MATCH, version: 3, away: ['bob'] }]
  await game.match.setBackfill(false)
  expect(game.match.away).toEqual(['bob'])

  game.socket.receive({ type: 'state', match_id: 'm', version: 4, state_version: 1, state: 'new' })
  expect([game.match.away, game.match.state]).toEqual([[], 'new'])
})
