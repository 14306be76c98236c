import type { Move } from 'chess.js'
import { useState } from 'react'
import { AfterGameActions } from '../game/after-game-actions.tsx'
import { GameActions } from '../game/game-actions.tsx'
import { Table } from '../game/table.tsx'
import { useAction } from '../hooks/use-action.ts'
import { useMatchEvent } from '../hooks/use-match-event.ts'
import type { ChessMatch } from '../types.ts'
import { Alert } from '../ui/alert.tsx'
import { Closed } from './closed.tsx'

export function Play({ match, onClose }: { match: ChessMatch; onClose: () => void }) {
  const { state: view } = useMatchEvent(match, 'change') ?? match
  const hasEnded = !!useMatchEvent(match, 'ended')
  const [sentMove, setSentMove] = useState<Move>()
  const { run, error } = useAction()
  if (!view) return <Closed title="You are no longer in this game" onClose={onClose} />

  // The board shows a move at once, and takes it back if the server rejects it.
  const isUnconfirmed = !hasEnded && sentMove?.before === view.fen
  const game = isUnconfirmed ? { ...view, fen: sentMove.after, lastMove: sentMove } : view
  const canMove = view.turn === view.myColor && !hasEnded && !isUnconfirmed

  function send(move: Move) {
    const forget = () => setSentMove((latest) => (latest === move ? undefined : latest))
    setSentMove(move)
    run(match.move({ san: move.san }).finally(forget))
  }

  return (
    <Table
      match={match}
      game={game}
      hasEnded={hasEnded}
      myColor={view.myColor}
      onMove={canMove ? send : undefined}
    >
      {!hasEnded && <Alert message={error} />}
      {hasEnded ? (
        <AfterGameActions match={match} onClose={onClose} />
      ) : (
        <GameActions match={match} view={view} />
      )}
    </Table>
  )
}
