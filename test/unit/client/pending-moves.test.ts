import { afterEach, describe, expect, it } from '@jest/globals'
import { useFakeSockets } from './fake-socket.ts'
import { delayed, MATCH, type Reply, VirtualMatch } from './virtual-match.ts'

let game: VirtualMatch
/** What the game drew at each `change`: the state, which lists its moves, and then the pending moves in parentheses. */
let frames: string[]

useFakeSockets()
afterEach(() => game.close())

async function start(transport = 'socket'): Promise<void> {
  game = new VirtualMatch(['eu'], { state: '' })
  await game.pass(1_000)
  if (transport === 'http') {
    game.rejectsSockets = true
    game.socket.closeWith(1006)
  }

  const { match } = game
  match.on('change', () => frames.push(`${match.state as string}(${match.pendingMoves.join('')})`))
  frames = []
  await game.pass(100)
  frames = []
}

const updateIds = () => game.sent('moves').map(({ updateId }) => updateId)

const stateWith = (state: string, applied: unknown[] = updateIds()) => ({
  version: state.length + 1,
  state_version: state.length,
  state,
  applied_update_ids: applied,
})

const applied = (state: string): Reply => [200, { ...MATCH, ...stateWith(state) }]

describe.each(['socket', 'http'])('a move over %s', (transport) => {
  it('[CLIENT-803] is pending at once, and until the response brings its state', async () => {
    await start(transport)
    game.respond = () => delayed(200, applied('ab'.slice(0, updateIds().length)))

    const moves = [game.match.move('a'), game.match.move('b')]
    expect(game.match.pendingMoves).toEqual(['a', 'b'])
    await game.pass(1_000)
    await Promise.all(moves)

    expect(frames).toEqual(['(ab)', '(ab)', 'a(b)', 'ab()'])
    expect(game.sent('moves')).toMatchObject([{ transport }, { transport }])
    expect(updateIds().map((id) => id?.length)).toEqual([8, 8])
  })

  it('[CLIENT-803] is removed before its promise rejects', async () => {
    await start(transport)
    game.respond = () => delayed(200, [422, { code: 'illegal_move' }])

    const framesAtRejection = game.match.move('a').catch(() => [...frames])
    await game.pass(500)

    expect(await framesAtRejection).toEqual(['(a)', '()'])
  })

  it('[CLIENT-803] stays pending while it is resent after version_too_old', async () => {
    await start(transport)
    const tooOld: Reply = [409, { code: 'version_too_old', state_version: 2, state: 'xy' }]
    game.respond = () => delayed(200, updateIds().length === 1 ? tooOld : applied('xya'))

    const moved = game.match.move('a')
    await game.pass(1_000)
    await moved

    expect(frames).toEqual(['(a)', 'xy(a)', 'xya()'])
  })
})

describe('a pending move', () => {
  it("[CLIENT-803] outlasts other players' moves, and leaves with a state that overtakes the response", async () => {
    await start()
    game.respond = () => delayed(400, applied('xa'))
    const moved = game.match.move('a')
    await game.pass(100)
    const { pendingMoves } = game.match

    game.socket.receive({ type: 'state', match_id: 'm', ...stateWith('x', ['another']) })
    await game.pass(100)
    expect(game.match.pendingMoves).toBe(pendingMoves)

    game.socket.receive({ type: 'state', match_id: 'm', ...stateWith('xa') })
    await game.pass(500)
    await moved
    expect(frames).toEqual(['(a)', 'x(a)', 'xa()'])
  })

  it('[CLIENT-803] leaves with the state from a new socket if its response was lost', async () => {
    await start()
    game.respond = () => delayed(4_000, applied('a'))
    const moved = game.match.move('a')
    await game.pass(100)

    game.socket.closeWith(1006)
    await game.pass(2_000)
    game.feed(stateWith('a'))
    await game.pass(100)
    expect(frames).toEqual(['(a)', 'a()'])

    await game.pass(10_000)
    await moved
    expect(frames).toEqual(['(a)', 'a()'])
  })

  it('[CLIENT-803] leaves when it resolves, even if the response has no state', async () => {
    await start()
    game.respond = () => [200, { ...MATCH, version: 2, state_version: undefined }]

    await game.match.move('a')

    expect(game.match.pendingMoves).toEqual([])
  })

  it('[CLIENT-803] leaves when the match ends, and causes no change afterward', async () => {
    await start()
    game.match.on('ended', () => frames.push('ended'))
    game.respond = () => delayed(300, [409, { code: 'match_ended' }])
    const inFlight = game.match.move('a').catch(() => 'rejected')
    await game.pass(100)

    game.feed({ version: 2, state: '', status: 'ended', end_reason: 'expired' })
    const late = game.match.move('b').catch(() => 'rejected')
    await game.pass(1_000)

    expect([await inFlight, await late]).toEqual(['rejected', 'rejected'])
    expect(frames).toEqual(['(a)', '()', 'ended'])
  })

  it('[CLIENT-803] is never a move that the client has rejected itself', async () => {
    await start()
    game.respond = () => new Promise(() => {})
    await expect(game.match.move(NaN)).rejects.toMatchObject({ code: 'invalid_argument' })

    for (let count = 0; count < 100; count++) game.match.move('a').catch(() => {})
    await expect(game.match.move('b')).rejects.toMatchObject({ code: 'rate_limited' })

    expect(game.match.pendingMoves.join('')).toBe('a'.repeat(100))
  })
})
