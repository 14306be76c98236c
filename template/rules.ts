// The rules of Four in a Row. Online, they run on the server, so a modified page cannot cheat.
// Offline, they run in the page, so anyone can read this file.
import type { RulesContext, RulesEvent, RulesOutcome } from 'gamemesh'

const COLUMNS = 7
const ROWS = 6
const LINE_LENGTH = 4
const TURN_MS = 60_000

/** Stands in for a user ID. No player can have this one, because a user ID cannot contain a tab. */
const COMPUTER = '\tcomputer'

const DIRECTIONS = [
  { right: 1, up: 0 },
  { right: 0, up: 1 },
  { right: 1, up: 1 },
  { right: 1, up: -1 },
]

/** `board[column][row]` is the seat that has a disc there, or null. Row 0 is at the bottom. */
type Board = (number | null)[][]

interface Cell {
  column: number
  row: number
}

export interface State {
  /** The user IDs in seats 0 and 1. */
  seats: string[]
  board: Board
  /** The seat that moves next. */
  turn: number
  deadlineMs: number
  winningLine: Cell[]
}

export interface Result {
  winner: string | null
  reason: 'line' | 'draw' | 'timeout' | 'resigned'
}

export type View = ReturnType<typeof view>

/** The page gets its types from what `reduce`, `view` and `moves` return. */
type Outcome = RulesOutcome<State, Result>

/** Applies an event. `state` is a copy, so you can modify it. It is null only for `start`. */
export function reduce(state: State | null, event: RulesEvent, context: RulesContext): Outcome {
  if (state === null) return startTurn(newGame(context), 0, context.nowMs)

  switch (event.type) {
    case 'move':
      return dropDisc(state, event.userId, event.move, context.nowMs)
    case 'timer':
      if (state.seats[state.turn] === COMPUTER)
        return dropDisc(state, COMPUTER, chooseColumn(state, context.random), context.nowMs)
      return finish(state, { winner: opponentOf(state, state.seats[state.turn]), reason: 'timeout' })
    case 'leave':
      return finish(state, { winner: opponentOf(state, event.userId), reason: 'resigned' })
    default:
      return { state }
  }
}

/** Returns all that a player receives. Leave out anything secret, such as the opponent's cards. */
export function view({ seats, board, turn, deadlineMs, winningLine }: State, userId: string) {
  const mySeat = seats.indexOf(userId)
  const playableColumns = turn === mySeat ? openColumns(board) : []
  const hasComputer = seats.includes(COMPUTER)

  return { mySeat, hasComputer, playableColumns, board, deadlineMs, winningLine }
}

/** Lists a player's legal moves, from which `gamemesh playtest` and `gamemesh loadtest` choose. */
export function moves({ playableColumns }: View): number[] {
  return playableColumns
}

function newGame({ players, random }: RulesContext): State {
  const seats = players.map(({ userId }) => userId)
  // With `min_players: 1` in queues.json, a player who has waited for `widen_seconds` starts alone.
  if (seats.length === 1) seats.push(COMPUTER)
  if (random() < 0.5) seats.reverse()

  const board = Array.from({ length: COLUMNS }, () => Array(ROWS).fill(null))
  return { seats, board, turn: 0, deadlineMs: 0, winningLine: [] }
}

function startTurn(state: State, turn: number, nowMs: number): Outcome {
  const deadlineMs = nowMs + TURN_MS

  // A timer fires about half a second late, so the player sees their own disc land before the computer's.
  if (state.seats[turn] === COMPUTER)
    return { state: { ...state, turn, deadlineMs }, turn: [], timerAtMs: nowMs }

  return { state: { ...state, turn, deadlineMs }, turn: [state.seats[turn]], timerAtMs: deadlineMs }
}

function dropDisc(state: State, userId: string, move: unknown, nowMs: number): Outcome {
  const { seats, board, turn } = state
  if (userId !== seats[turn]) return { error: 'It is not your turn.' }

  // A player can send any JSON as a move.
  const column = openColumns(board).find((open) => open === move)
  if (column === undefined) return { error: 'You cannot play that column.' }

  board[column][board[column].indexOf(null)] = turn

  const winningLine = findLine(board, turn)
  if (winningLine) return finish({ ...state, winningLine }, { winner: userId, reason: 'line' })
  if (openColumns(board).length === 0) return finish(state, { winner: null, reason: 'draw' })
  return startTurn(state, 1 - turn, nowMs)
}

/** The computer looks only at its own move and the reply, so a player can beat it with two threats at once. */
function chooseColumn({ board, turn }: State, random: () => number): number {
  const opponent = 1 - turn

  function rate(column: number): number {
    const next = withDisc(board, column, turn)
    if (findLine(next, turn)) return 100
    if (openColumns(next).some((reply) => findLine(withDisc(next, reply, opponent), opponent))) return -100

    // More lines pass through the center. The random part makes each game different.
    return 3 * random() - Math.abs(column - (COLUMNS - 1) / 2)
  }

  const columns = openColumns(board)
  const ratings = columns.map(rate)
  return columns[ratings.indexOf(Math.max(...ratings))]
}

function withDisc(board: Board, column: number, seat: number): Board {
  const next = board.map((cells) => [...cells])
  next[column][next[column].indexOf(null)] = seat
  return next
}

function finish(state: State, result: Result): Outcome {
  return { state, result }
}

function opponentOf({ seats }: State, userId: string): string {
  return seats[1 - seats.indexOf(userId)]
}

function openColumns(board: Board): number[] {
  return [...board.keys()].filter((column) => board[column].includes(null))
}

function findLine(board: Board, seat: number): Cell[] | undefined {
  const isOwned = ({ column, row }: Cell) => board[column]?.[row] === seat
  const cells = board.flatMap((rows, column) => rows.map((_, row) => ({ column, row })))

  return cells
    .filter(isOwned)
    .flatMap(linesFrom)
    .find((line) => line.every(isOwned))
}

function linesFrom({ column, row }: Cell): Cell[][] {
  const steps = [...Array(LINE_LENGTH).keys()]
  return DIRECTIONS.map(({ right, up }) =>
    steps.map((step) => ({ column: column + step * right, row: row + step * up })),
  )
}
