// What the rules and the page both know about a game.
import type { Color, PieceSymbol, Square } from 'chess.js'
import type { Level } from './computer.ts'
import type { TimeControl } from './time-controls.ts'

export type Action = 'resign' | 'offerDraw' | 'acceptDraw' | 'declineDraw'
export type Move = { san: string } | { action: Action }

export interface Outcome {
  winner: Color | null
  reason:
    | 'checkmate'
    | 'resignation'
    | 'timeout'
    | 'disconnect'
    | 'canceled'
    | 'agreement'
    | 'stalemate'
    | 'repetition'
    | 'fiftyMoves'
    | 'insufficientMaterial'
    | 'timeoutVsInsufficientMaterial'
    | 'moveLimit'
}

export interface LastMove {
  from: Square
  to: Square
  /** The piece that stood on `to`. */
  captured?: PieceSymbol
}

/** What players and spectators see. All times are match time, which stands still during an outage. */
export interface Game {
  names: Record<Color, string>
  computer?: { color: Color; level: Level }
  timeControl: TimeControl
  startedAtMs: number
  fen: string
  turn: Color
  /** Every move so far, in standard algebraic notation (SAN). */
  history: string[]
  lastMove: LastMove | null
  /** The clocks as they stood at the start of this turn, or at the end of the game. */
  clocksMs: Record<Color, number>
  turnStartedAtMs: number
  drawOfferBy: Color | null
  /** When each disconnected player loses. */
  forfeitAtMs: Partial<Record<Color, number>>
  outcome: Outcome | null
}

/** An entry of the match's log, which has the position at the start and after each move. */
export type Position = Pick<Game, 'fen' | 'lastMove' | 'clocksMs'>

/** What the home page and a notification know about a game without opening it. */
export interface Summary {
  whiteTeam: number
  computerLevel?: Level
  fen: string
  /** The last move with its number, such as "12… Nf6". */
  lastMove: string | null
}

export const COLOR_NAMES = { w: 'White', b: 'Black' }

export function opposite(color: Color): Color {
  return color === 'w' ? 'b' : 'w'
}

/** A player who leaves a daily game before moving cancels it, and does not lose. */
export function canCancel({ timeControl, history }: Game, color: Color): boolean {
  return timeControl.isDaily && history.length <= (color === 'w' ? 0 : 1)
}

export function isToMove(game: Game, color: Color): boolean {
  return game.turn === color && !game.outcome
}

/** The computer has no clock, so that a busy server cannot make it lose on time. */
export function hasClock(game: Game, color: Color): boolean {
  return color !== game.computer?.color
}

export function timeLeftMs(game: Game, color: Color, nowMs: number): number {
  const spentMs =
    isToMove(game, color) && hasClock(game, color) ? Math.max(0, nowMs - game.turnStartedAtMs) : 0
  return Math.max(0, game.clocksMs[color] - spentMs)
}
