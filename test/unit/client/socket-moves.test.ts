import { afterEach, describe, expect, it } from '@jest/globals'
import { useFakeSockets } from './fake-socket.ts'
import { delayed, MATCH, type Reply, VirtualMatch } from './virtual-match.ts'

const APPLIED: Reply = [200, { ...MATCH, version: 2, state_version: 1, state: 'moved' }]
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

  it('[CLIENT-667] is hedged if the server does not respond to a probe either', async () => {
    await start('eu', 'us')
    const moved = move(never)
    game.downHosts = ['eu']
    await game.pass(1_500)
    expect(await moved).toBe('moved')
    expect(attempts()).toEqual(['socket eu', 'http us'])
  })

  it('[CLIENT-667] is retried over HTTP if the only server does not respond on the socket', async () => {
    await start('eu')
    const moved = move(never)
    await game.pass(5_500)
    expect(await moved).toBe('moved')
    expect(attempts()).toEqual(['socket eu', 'http eu'])
  })

  it('[CLIENT-667] is sent over HTTP while there is no socket', async () => {
    await start('eu')
    game.rejectsSockets = true
    game.socket.closeWith(1006)
    expect(await move(() => APPLIED)).toBe('moved')
    expect(attempts()).toEqual(['http eu'])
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
