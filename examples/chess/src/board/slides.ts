import type { Chess, Color, Piece, Square } from 'chess.js'
import type { LastMove } from '../../shared/game.ts'

/** Where a piece comes from, in squares to the right of and below its destination. */
export interface Slide {
  x: number
  y: number
  captured?: Piece
}

/** The rook's move for each destination of a castling king. */
const ROOK_MOVES: Partial<Record<Square, LastMove>> = {
  g1: { from: 'h1', to: 'f1' },
  c1: { from: 'a1', to: 'd1' },
  g8: { from: 'h8', to: 'f8' },
  c8: { from: 'a8', to: 'd8' },
}

/** Returns the slides that led to this position, by destination. `side` is the color at the bottom. */
export function findSlides(chess: Chess, move: LastMove, side: Color): Partial<Record<Square, Slide>> {
  const direction = side === 'w' ? 1 : -1
  const slide = ({ from, to, captured }: LastMove): Slide => ({
    x: direction * (from.charCodeAt(0) - to.charCodeAt(0)),
    y: direction * (Number(to[1]) - Number(from[1])),
    captured: captured && { type: captured, color: chess.turn() },
  })

  const isCastling = chess.get(move.to)?.type === 'k' && Math.abs(slide(move).x) === 2
  const rookMove = isCastling && ROOK_MOVES[move.to]
  return { [move.to]: slide(move), ...(rookMove && { [rookMove.to]: slide(rookMove) }) }
}
