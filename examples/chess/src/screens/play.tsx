import { useMatch } from '@gamemesh/client/react'
import { AfterGameActions } from '../game/after-game-actions.tsx'
import { GameActions } from '../game/game-actions.tsx'
import { predict } from '../game/predict.ts'
import { ReplayControls } from '../game/replay-controls.tsx'
import { Table } from '../game/table.tsx'
import { useAction } from '../hooks/use-action.ts'
import { useReplay } from '../hooks/use-replay.ts'
import type { Router } from '../router.ts'
import type { ChessMatch, ChessSession } from '../types.ts'
import { Alert } from '../ui/alert.tsx'
import { Canceled } from './canceled.tsx'
import { Closed } from './closed.tsx'
import { DailyLobby } from './daily-lobby.tsx'

interface Props {
  session: ChessSession
  match: ChessMatch
  router: Router
}

export function Play({ session, match, router }: Props) {
  const { state: view, pendingMoves, ended } = useMatch(match)
  const hasEnded = !!ended
  const replay = useReplay(match)
  const { run, error } = useAction()
  const goHome = () => router.go()

  if (!view && !hasEnded && match.status === 'lobby') return <DailyLobby match={match} onClose={goHome} />
  if (!view) return <Closed title="You are no longer in this game" onClose={goHome} />

  // The player who left gets no view, so this is the one who stayed.
  if (view.outcome?.reason === 'canceled')
    return <Canceled session={session} queue={match.queue} router={router} />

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
          <AfterGameActions match={match} router={router} />
        </>
      ) : (
        <>
          <Alert message={error} />
          <GameActions match={match} view={view} onCanceled={goHome} />
        </>
      )}
    </Table>
  )
}
