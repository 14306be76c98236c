import type { Color } from 'chess.js'
import { COLOR_NAMES, type Game, type Outcome } from '../../shared/game.ts'
import { describeTimeControl } from '../../shared/time-controls.ts'

export const REASONS: Record<Outcome['reason'], string> = {
  checkmate: 'By checkmate',
  resignation: 'By resignation',
  timeout: 'On time',
  disconnect: 'By forfeit after a disconnect',
  canceled: 'A player left before making a move',
  agreement: 'By agreement',
  stalemate: 'By stalemate',
  repetition: 'By threefold repetition',
  fiftyMoves: 'By the fifty-move rule',
  insufficientMaterial: 'By insufficient material',
  timeoutVsInsufficientMaterial: 'By timeout against insufficient material',
  moveLimit: 'By the move limit',
}

interface Props {
  game: Game
  myColor?: Color
  hasEnded: boolean
}

export function Status(props: Props) {
  const [title, detail] = describe(props)

  return (
    <div className="status" role="status">
      <h2>{title}</h2>
      <p className="hint">{detail}</p>
    </div>
  )
}

function describe({ game: { outcome, turn, timeControl }, myColor, hasEnded }: Props): [string, string] {
  if (outcome) return [describeWinner(outcome, myColor), REASONS[outcome.reason]]
  if (hasEnded) return ['Game over', 'The game ended without a result.']

  const format = describeTimeControl(timeControl)
  if (!myColor) return [`${COLOR_NAMES[turn]} to move`, `${format} · You are watching`]
  return [turn === myColor ? 'Your turn' : 'Opponent’s turn', `${format} · You play ${COLOR_NAMES[myColor]}`]
}

function describeWinner({ winner, reason }: Outcome, myColor?: Color): string {
  if (reason === 'canceled') return 'Game canceled'
  if (!winner) return 'Draw'
  if (!myColor) return `${COLOR_NAMES[winner]} wins`
  return winner === myColor ? 'You win' : 'You lose'
}
