import { Chess } from 'chess.js'
import type { View } from '../../rules.ts'
import type { Move } from '../../shared/game.ts'

/** Moves the piece before the server confirms it. The turn and the clocks change only with the confirmation. */
export function predict(view: View, move: Move): View {
  const chess = new Chess(view.fen)
  if (!('san' in move) || chess.turn() !== view.myColor) return view

  const legal = chess.moves({ verbose: true }).find(({ san }) => san === move.san)
  return legal ? { ...view, fen: legal.after, lastMove: { from: legal.from, to: legal.to } } : view
}
