import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startMatch } from 'gamemesh/testing'
import type * as rules from './rules.ts'

const RULES = new URL('./rules.ts', import.meta.url)

/** Starts a match, in which the players take turns dropping discs into these columns. */
async function play(...columns: number[]) {
  const match = await startMatch<typeof rules>(RULES, { players: ['alice', 'bob'], seed: 1 })
  const [first, second] = match.state.seats

  for (const [turn, column] of columns.entries()) match.move(turn % 2 === 0 ? first : second, column)
  return { match, first, second }
}

const WINNING_GAMES = {
  row: [0, 0, 1, 1, 2, 2, 3],
  column: [0, 1, 0, 1, 0, 1, 0],
  'rising diagonal': [0, 1, 1, 2, 2, 3, 2, 3, 3, 5, 3],
  'falling diagonal': [6, 5, 5, 4, 4, 3, 4, 3, 3, 1, 3],
}

for (const [line, columns] of Object.entries(WINNING_GAMES)) {
  test(`four discs in a ${line} win`, async () => {
    const { match, first } = await play(...columns)

    assert.deepEqual(match.result, { winner: first, reason: 'line' })
  })
}

test('a full board without a line is a draw', async () => {
  const row = [0, 2, 1, 3, 4, 6, 5]
  const { match } = await play(...row, ...row, ...row, ...row, ...row, ...row)

  assert.deepEqual(match.result, { winner: null, reason: 'draw' })
})

test('illegal moves are rejected', async () => {
  const { match, first, second } = await play(0, 0, 0, 0, 0, 0)

  assert.throws(() => match.move(second, 1), /not your turn/)
  for (const move of [0, -1, 1.5]) assert.throws(() => match.move(first, move), /cannot play/)

  // A player can send any JSON value, and `as never` lets a test do the same.
  assert.throws(() => match.move(first, '1' as never), /cannot play/)
})

test('a player who runs out of time loses', async () => {
  const { match, first } = await play(0)

  match.advance(60_000)

  assert.deepEqual(match.result, { winner: first, reason: 'timeout' })
})

test('a player who leaves loses', async () => {
  const { match, first, second } = await play(0)

  match.leave(first)

  assert.deepEqual(match.result, { winner: second, reason: 'resigned' })
})

test('the computer takes the empty seat, and beats a careless player', async () => {
  const match = await startMatch<typeof rules>(RULES, { players: ['alice'], seed: 1 })
  const computer = match.state.seats.find((userId) => userId !== 'alice')

  while (!match.endReason) match.move('alice', match.moves('alice')[0])

  assert.deepEqual(match.result, { winner: computer, reason: 'line' })
})
