import type { RulesContext, RulesEvent } from 'gamemesh'

type State = { board: string[]; turn: string }
const LINES = ['012', '345', '678', '036', '147', '258', '048', '246']

export function reduce(state: State | null, event: RulesEvent, context: RulesContext) {
  if (!state) return { state: { board: Array(9).fill(''), turn: 'X' } }
  if (event.type === 'timer') return mark(state, chooseSquare(state, context))
  if (event.type !== 'move') return { state }

  if (state.turn !== 'X') return { error: 'It is not your turn.' }
  if (state.board[Number(event.move)] !== '') return { error: 'That square is taken.' }
  return { ...mark(state, Number(event.move)), timerAtMs: context.nowMs + 300 }
}

export const view = (state: State) => state

function mark({ board, turn }: State, square: number) {
  board[square] = turn
  const state = { board, turn: turn === 'X' ? 'O' : 'X' }
  const line = LINES.find((squares) => squares.split('').every((i) => board[+i] === turn))
  if (line) return { state, result: { winner: turn, line } }
  return board.includes('') ? { state } : { state, result: { winner: null, line: '' } }
}

// The computer wins if it can, blocks if it must, and otherwise guesses.
function chooseSquare({ board }: State, { random }: RulesContext) {
  const free = [...board.keys()].filter((i) => !board[i])
  const win = (turn: string) => free.find((i) => mark({ board: [...board], turn }, i).result)
  return win('O') ?? win('X') ?? free[Math.floor(random() * free.length)] ?? 0
}
