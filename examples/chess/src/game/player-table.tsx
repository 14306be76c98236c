import { useMatch } from '@gamemesh/client/react'
import { useAction } from '../hooks/use-action.ts'
import { useReplay } from '../hooks/use-replay.ts'
import { Closed } from '../screens/closed.tsx'
import type { ChessMatch } from '../types.ts'
import { Alert } from '../ui/alert.tsx'
import { AfterGameActions } from './after-game-actions.tsx'
import { GameActions } from './game-actions.tsx'
import { predict } from './predict.ts'
import { ReplayControls } from './replay-controls.tsx'
import { Table } from './table.tsx'

interface Props {
  match: ChessMatch
  onRematch: (next: ChessMatch) => void
  onClose: () => void
}

/** Shows a game to one of its players, online or offline. */
export function PlayerTable({ match, onRematch, onClose }: Props) {
  const { state: view, pendingMoves, ended } = useMatch(match)
  const hasEnded = !!ended
  const replay = useReplay(match)
  const { run, error } = useAction()

  if (!view) return <Closed title="You are no longer in this game" onClose={onClose} />

  // The board shows a move at once, and takes it back if the server rejects it.
  const game = hasEnded ? { ...view, ...replay.position } : pendingMoves.reduce(predict, view)
  const canMove = !hasEnded && view.turn === view.myColor && game.fen === view.fen

  return (
    <Table
      match={match}
      game={game}
      hasEnded={hasEnded}
      shownMoves={replay.position && replay.index}
      myColor={view.myColor}
      onMove={canMove ? ({ san }) => run(match.move({ san })) : undefined}
    >
      {hasEnded ? (
        <>
          <ReplayControls {...replay} />
          <AfterGameActions match={match} onRematch={onRematch} onClose={onClose} />
        </>
      ) : (
        <>
          <Alert message={error} />
          <GameActions match={match} view={view} onCanceled={onClose} />
        </>
      )}
    </Table>
  )
}
