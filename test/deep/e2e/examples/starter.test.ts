import { expect, it } from '@jest/globals'
import { userId } from '#src/backend/schemas/session.ts'
import type { Rules } from '#src/backend/index.ts'
import { startMatch } from '#src/testing/index.ts'

type State = { seats: string[]; board: (number | null)[][] }

const RULES = new URL('../../../../template/rules.ts', import.meta.url)

const startAlone = () => startMatch<Rules<State>>(RULES, { players: ['ann'], seed: 1 })

// Each string is a column from the bottom up, with Ann's and the computer's discs.
it.each([
  ['blocks a line', ['aa', '', '', '', '', '', 'cc'], 0],
  ['prefers winning to blocking', ['aa', 'a', '', '', '', '', 'ccc'], 6],
])('[GAME-901] the computer %s', async (_title, columns, expected) => {
  const match = await startAlone()
  const ann = match.state.seats.indexOf('ann')
  const seatOf = (disc = '') => ({ a: ann, c: 1 - ann })[disc] ?? null
  const board = columns.map((discs) => Array.from({ length: 6 }, (_, row) => seatOf(discs[row])))
  match.state = { ...match.state, board }

  match.move('ann', 0)

  expect(match.state.board[expected]?.[3]).toBe(1 - ann)
})

it('[GAME-901] a player who leaves loses to the computer, whose ID no player can have', async () => {
  const match = await startAlone()
  const computer = match.state.seats.find((seat) => seat !== 'ann')
  match.leave('ann')

  expect(match.result).toEqual({ winner: computer, reason: 'resigned' })
  expect(() => userId.parse(computer)).toThrow('control characters')
})
