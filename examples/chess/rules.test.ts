import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { MatchEvent } from 'gamemesh'
import { type MatchOptions, startMatch } from 'gamemesh/testing'
import { notifyPlayers } from './notifications.ts'
import type * as rules from './rules.ts'
import { MAX_HALF_MOVES } from './rules.ts'
import type { Game } from './shared/game.ts'

const RULES = new URL('./rules.ts', import.meta.url)

async function newGame(options: Partial<MatchOptions> = {}) {
  const match = await startMatch<typeof rules>(RULES, {
    players: ['alice', 'bob'],
    ...options,
  })
  const { userIds } = match.state

  function play(moves: string) {
    for (const san of moves.split(' ')) match.move(userIds[match.state.game.turn], { san })
  }

  function setUp(game: Partial<Game>) {
    match.state = { ...match.state, game: { ...match.state.game, ...game } }
  }

  return { match, white: userIds.w, black: userIds.b, play, setUp }
}

test('checkmate wins, and a move needs no check sign', async () => {
  const { match, black, play } = await newGame()

  play('f3 e5 g4 Qh4')

  assert.deepEqual(match.result, { winner: black, reason: 'checkmate' })
  assert.deepEqual(match.view(black).history, ['f3', 'e5', 'g4', 'Qh4#'])
})

test('the log has every position with its clocks, and the turn alternates', async () => {
  const { match, white, black, play } = await newGame()
  assert.deepEqual(match.turn, [white])

  match.advance(5000)
  play('f3')
  assert.deepEqual(match.turn, [black])
  match.move(black, { action: 'offerDraw' })
  play('e5 g4 Qh4')

  const positions = match.log(white).map(({ data }) => data)
  assert.deepEqual(
    positions.map(({ lastMove }) => lastMove?.to),
    [undefined, 'f3', 'e5', 'g4', 'h4'],
  )
  assert.deepEqual(positions[1].clocksMs, { w: 177_000, b: 180_000 })
  assert.equal(positions[4].fen, match.view(white).fen)
})

test('a rematch swaps the colors, whoever accepts first', async () => {
  const players = [
    { userId: 'alice', team: 0 },
    { userId: 'bob', team: 1 },
  ]
  let game = await newGame({ players })

  for (const order of [players, players, players.toReversed(), players.toReversed()]) {
    const rematch = await newGame({ players: order, previousSummary: game.match.summary })
    assert.equal(rematch.white, game.black)
    game = rematch
  }
})

test('players can capture en passant, promote and castle', async () => {
  const { match, white, play } = await newGame()

  play('e4 a6 e5 d5 exd6 a5 dxc7 a4 cxb8=N h6 Nf3 h5 Be2 h4 O-O')

  assert.equal(match.view(white).fen, 'rNbqkbnr/1p2ppp1/8/8/p6p/5N2/PPPPBPPP/RNBQ1RK1 b kq - 1 8')
})

test('illegal and malformed moves are rejected', async () => {
  const { match, white, black } = await newGame()

  assert.throws(() => match.move(black, { san: 'e4' }), /not your turn/)
  for (const move of [{ san: 'e5' }, { san: '--' }, { san: ['e4'] }, { action: 'win' }, 'e4', null])
    assert.throws(() => match.move(white, move as never), /not legal/)
})

const DRAWS = [
  { reason: 'stalemate', fen: '7k/8/8/6Q1/8/8/8/K7 w - - 0 1', san: 'Qg6' },
  { reason: 'insufficientMaterial', fen: '7k/8/8/8/8/8/r7/KN6 w - - 0 1', san: 'Kxa2' },
  { reason: 'fiftyMoves', fen: '7k/8/8/8/8/8/8/KR6 w - - 99 80', san: 'Rb2' },
]

for (const { reason, fen, san } of DRAWS) {
  test(`${reason} is a draw`, async () => {
    const { match, play, setUp } = await newGame()

    setUp({ fen })
    play(san)

    assert.deepEqual(match.result, { winner: null, reason })
  })
}

for (const opening of ['', 'e4 e5 ']) {
  test(`the third occurrence of ${opening ? 'a later' : 'the first'} position is a draw`, async () => {
    const { match, play } = await newGame()

    play(`${opening}Nf3 Nf6 Ng1 Ng8 Nc3 Nc6 Nb1 Nb8`)

    assert.deepEqual(match.result, { winner: null, reason: 'repetition' })
  })
}

test('a position with other castling rights is not a repetition', async () => {
  const { match, play } = await newGame()

  play('e4 e5 Ke2 Ke7 Ke1 Ke8 Ke2 Ke7 Ke1 Ke8')

  assert.equal(match.result, undefined)
})

test('the longest game fits in the state, and is a draw', async () => {
  const players = ['a', 'b'].map((id) => ({ userId: id.repeat(128), profile: { name: '象'.repeat(50) } }))
  const { match, play, setUp } = await newGame({ players })

  setUp({ history: Array(MAX_HALF_MOVES - 1).fill('Qa1xb2+') })
  match.state = { ...match.state, positions: Array(100).fill('f'.repeat(16)) }
  play('Nf3')

  assert.deepEqual(match.result, { winner: null, reason: 'moveLimit' })
})

test('a move costs the time that it took, and earns the increment', async () => {
  const { match, white, play } = await newGame({ settings: { timeControl: '2+1' } })

  match.advance(5000)
  play('e4')
  assert.deepEqual(match.view(white).clocksMs, { w: 116_000, b: 120_000 })

  match.advance(119_999)
  assert.equal(match.result, undefined)
  match.advance(1)
  assert.deepEqual(match.result, { winner: white, reason: 'timeout' })
  assert.deepEqual(match.view(white).clocksMs, { w: 116_000, b: 0 })
})

const TIMEOUTS = [
  { material: 'a pawn against a king', fen: '7k/8/8/8/8/8/P7/K7', loses: false },
  { material: 'a queen against a knight', fen: '6nk/8/8/8/8/8/8/KQ6', loses: false },
  { material: 'a rook against a bishop', fen: '6bk/8/8/8/8/8/8/KR6', loses: false },
  { material: 'a rook against a knight', fen: '6nk/8/8/8/8/8/8/KR6', loses: true },
  // White's only move is a7, after which Nb6 is checkmate.
  { material: 'a pawn against a knight', fen: 'K1n5/2k5/P7/8/8/8/8/8', loses: true },
]

for (const { material, fen, loses } of TIMEOUTS) {
  test(`running out of time with ${material} ${loses ? 'loses' : 'is a draw'}`, async () => {
    const { match, black, setUp } = await newGame()

    setUp({ fen: `${fen} w - - 0 1` })
    match.advance(180_000)

    assert.deepEqual(
      match.result,
      loses
        ? { winner: black, reason: 'timeout' }
        : { winner: null, reason: 'timeoutVsInsufficientMaterial' },
    )
  })
}

test('a draw offer stands until the opponent moves, and only the opponent can accept it', async () => {
  const { match, white, black, play } = await newGame()

  match.move(white, { action: 'offerDraw' })
  assert.throws(() => match.move(white, { action: 'acceptDraw' }), /has not offered/)
  play('e4 e5')
  assert.throws(() => match.move(black, { action: 'acceptDraw' }), /has not offered/)

  play('d4')
  match.move(black, { action: 'offerDraw' })
  play('d5')
  match.move(white, { action: 'acceptDraw' })
  assert.deepEqual(match.result, { winner: null, reason: 'agreement' })
})

test('a daily game has no draw offers until both players have moved', async () => {
  const { match, white, black } = await newGame({ queue: 'daily-1', async: true })
  assert.throws(() => match.move(white, { action: 'offerDraw' }), /Both players must move/)
  assert.equal(match.view(black).canOfferDraw, false)
})

test('a player must move before offering another draw, and two offers agree', async () => {
  const { match, white, black, play } = await newGame()

  match.move(white, { action: 'offerDraw' })
  match.move(black, { action: 'declineDraw' })
  assert.throws(() => match.move(white, { action: 'offerDraw' }), /Make a move/)

  play('e4')
  for (const player of [white, black]) match.move(player, { action: 'offerDraw' })
  assert.deepEqual(match.result, { winner: null, reason: 'agreement' })
})

test('a player who leaves has resigned', async () => {
  const { match, white, black } = await newGame()

  match.leave(black)

  assert.deepEqual(match.result, { winner: white, reason: 'resignation' })
})

test('a player who is away for a minute forfeits', async () => {
  const { match, white, black } = await newGame()

  match.away(black)
  match.advance(60_000)

  assert.deepEqual(match.result, { winner: white, reason: 'disconnect' })
})

test('coming back cancels the forfeit, but gains no time', async () => {
  const { match, white, black } = await newGame()

  match.away(white)
  match.advance(59_000)
  match.back(white)
  match.advance(121_000)

  assert.deepEqual(match.result, { winner: black, reason: 'timeout' })
})

for (const days of [1, 3]) {
  test(`in the queue daily-${days}, every move has the same time, whatever the host's settings`, async () => {
    const moveMs = days * 24 * 3_600_000
    const { match, black, play } = await newGame({
      queue: `daily-${days}`,
      async: true,
      settings: { timeControl: '1+0' },
    })

    match.advance(moveMs - 1)
    play('e4 e5')
    match.advance(moveMs - 1)
    assert.equal(match.result, undefined)

    match.advance(1)
    assert.deepEqual(match.result, { winner: black, reason: 'timeout' })
  })
}

test('leaving a daily game is a loss only after a move', async () => {
  const early = await newGame({ queue: 'daily-1', async: true })
  early.play('e4')
  early.match.leave(early.black)
  assert.deepEqual(early.match.result, { winner: null, reason: 'canceled' })

  const late = await newGame({ queue: 'daily-1', async: true })
  late.play('e4')
  late.match.leave(late.white)
  assert.deepEqual(late.match.result, { winner: late.black, reason: 'resignation' })
})

test('only the player who stayed is notified of a canceled game', async (context) => {
  const { match, white, black } = await newGame({ queue: 'daily-1', async: true })
  match.leave(black)
  const log = context.mock.method(console, 'log', () => {})

  const teams = [[{ user_id: white }], [{ user_id: black }]]
  const data = { queue: 'daily-1', result: match.result, teams, left: [black] }
  const event = { type: 'match.ended', data } as unknown as MatchEvent
  notifyPlayers(event)

  assert.equal(log.mock.callCount(), 1)
  assert.match(log.mock.calls[0].arguments[0], new RegExp(`for ${white}: "Your opponent left before moving`))
})

test('the summary has the position and the last move', async () => {
  const { match, white, play } = await newGame()
  const { whiteTeam } = match.state

  play('e4 d5')
  assert.deepEqual(match.summary, { whiteTeam, fen: match.view(white).fen, lastMove: '1… d5' })

  play('exd5')
  assert.deepEqual(match.summary, { whiteTeam, fen: match.view(white).fen, lastMove: '2. exd5' })
  assert.deepEqual(match.view(white).lastMove, { from: 'e4', to: 'd5', captured: 'p' })
})

test('a game needs a listed time control and two ready players', async () => {
  for (const settings of [{ timeControl: '0+0' }, '3+2', []])
    await assert.rejects(newGame({ settings }), /time controls/)

  await assert.rejects(newGame({ players: ['alice', { userId: 'bob', ready: false }] }), /must be ready/)
})

test('any profile gives a short name on one line', async () => {
  const players = [
    { userId: 'alice', profile: { name: `Al\n\u202e${'x'.repeat(100)}` } },
    { userId: 'bob', profile: { name: {} } },
  ]
  const { match } = await newGame({ players })

  const names = players.map(({ userId }) => match.state.game.names[match.view(userId).myColor])
  assert.deepEqual(names, [`Al ${'x'.repeat(16)}`, 'Anonymous'])
})

/** Alice plays White. The previous game's summary decides the colors. */
function newComputerGame(options: Partial<MatchOptions> = {}) {
  return newGame({ players: ['alice'], previousSummary: { whiteTeam: 1 }, ...options })
}

test('the computer takes the empty seat, and its answer must be a legal move', async () => {
  const { match, play } = await newComputerGame({ settings: { timeControl: '10+0', level: 'Hard' } })
  assert.equal(match.view('alice').names.b, 'Computer (Hard)')

  play('e4')
  assert.deepEqual(match.task, { fen: match.view('alice').fen, level: 'Hard', turnStartedAtMs: match.nowMs })
  assert.deepEqual(match.turn, [])
  assert.throws(() => match.move('alice', { san: 'e5' }), /not your turn/)
  for (const answer of [{ san: 'e4' }, { san: '--' }, null])
    assert.throws(() => match.answer(answer as never), /not legal/)

  match.answer({ san: 'e5', score: 0 })
  assert.deepEqual(match.turn, ['alice'])
  assert.equal(match.task, undefined)
})

test('a rematch against the computer swaps the colors', async () => {
  const { match } = await newComputerGame()
  const rematch = await newComputerGame({ previousSummary: match.summary })

  assert.equal(rematch.black, 'alice')
  assert.deepEqual(rematch.match.task, {
    fen: match.view('alice').fen,
    level: 'Medium',
    turnStartedAtMs: rematch.match.nowMs,
  })
})

test('only the player can lose on time against the computer', async () => {
  const { match, play } = await newComputerGame()

  play('e4')
  match.advance(600_000)
  match.answer({ san: 'e5', score: 0 })
  match.advance(182_000)

  assert.deepEqual(match.result, { winner: '\tcomputer', reason: 'timeout' })
})

test('reconnecting and offering a draw keep the same task', async () => {
  const { match, play } = await newComputerGame()
  play('e4')
  const { task } = match
  assert.ok(task)

  match.away('alice')
  assert.deepEqual(match.task, task)
  match.advance(5000)
  match.move('alice', { action: 'offerDraw' })
  match.back('alice')
  match.advance(60_000)
  assert.deepEqual(match.task, task)
})

test('the computer accepts a draw only if its next search finds that it is losing', async () => {
  const { match, play } = await newComputerGame()

  play('e4')
  match.move('alice', { action: 'offerDraw' })
  match.answer({ san: 'e5', score: 0 })
  play('d4')
  match.answer({ san: 'd5', score: -900 })
  assert.equal(match.result, undefined)

  match.move('alice', { action: 'offerDraw' })
  play('c4')
  match.answer({ san: 'c5', score: -900 })
  assert.deepEqual(match.result, { winner: null, reason: 'agreement' })
})

test('leaving or staying away while the computer thinks is a loss', async () => {
  const daily = await newComputerGame({ queue: 'daily-1', async: true })
  daily.play('e4')
  daily.match.leave('alice')
  assert.deepEqual(daily.match.result, { winner: '\tcomputer', reason: 'resignation' })

  const live = await newComputerGame()
  live.play('e4')
  live.match.away('alice')
  live.match.advance(60_000)
  assert.deepEqual(live.match.result, { winner: '\tcomputer', reason: 'disconnect' })
})
