// Plays seeded games in `LocalGame` and in `gamemesh/testing`, and throws at the first difference. A test copies this
// file into an installed chess project, so that it imports the packed packages. It prints how each game went.
import assert from 'node:assert/strict'
import { setImmediate, setTimeout } from 'node:timers/promises'
import { LocalGame } from '@gamemesh/client/local'
import { startMatch } from 'gamemesh/testing'
import * as rules from './rules.ts'

const MAX_HALF_MOVES = 100

// A local match starts at `Date.now()`, and then follows `performance.now()`.
let nowMs = Date.UTC(2030, 0, 1)
Date.now = () => nowMs
performance.now = () => nowMs

async function compare(players, seed, timeControl) {
  const options = { players, seed, settings: { timeControl, level: 'Easy' } }
  const expected = await startMatch('rules.ts', { ...options, nowMs })
  const requests = []
  const onTask = ({ task }) => new Promise((resolve) => requests.push({ task, resolve }))
  const game = new LocalGame(rules, { ...options, onTask })
  const seats = new Map(players.map((userId) => [userId, game.seat(userId)]))
  let tasks = 0

  async function compareViews() {
    await setImmediate()
    // A task starts after the players have the state.
    while (expected.task && !requests[tasks]) await setTimeout(1)

    for (const [userId, seat] of seats) assert.deepEqual(seat.state, expected.view(userId))
  }

  async function playMove(userId, move) {
    const sent = seats.get(userId).move(move)
    // If the player's time is up, the timer goes first.
    if (expected.endReason) return assert.rejects(sent, { code: 'match_ended' })

    expected.move(userId, move)
    return sent
  }

  function answerTask(answer) {
    const { task, resolve } = requests[tasks++]
    assert.deepEqual(task, expected.task)
    expected.answer(answer)
    resolve(answer)
  }

  await compareViews()
  for (let count = 0; !expected.endReason; count++) {
    const [userId] = expected.turn
    const position = expected.state.game
    const moves = rules.moves({ ...position, myColor: position.turn })
    const move = moves[(seed * 31 + count * 17) % moves.length]

    const thinkingMs = 2_000 + count * 37
    nowMs += thinkingMs
    expected.advance(thinkingMs)

    if (userId) await playMove(userId, count < MAX_HALF_MOVES ? move : { action: 'resign' })
    else answerTask({ ...move, score: 0 })
    await compareViews()
  }

  for (const [userId, seat] of seats)
    assert.deepEqual(await Array.fromAsync(seat.readLog()), expected.log(userId))
  assert.equal(requests.length, tasks)
  game.stop()

  const { history, outcome, computer } = expected.state.game
  return { halfMoves: history.length, tasks, reason: outcome.reason, computerColor: computer?.color }
}

const games = []
for (const players of [['ann', 'bob'], ['ann']]) {
  for (let seed = 1; seed <= 6; seed++) games.push(await compare(players, seed, seed % 2 ? '3+2' : '1+0'))
}
process.stdout.write(JSON.stringify(games))
