import { useMatch } from '@gamemesh/client/react'
import { useAction } from '../hooks/use-action.ts'
import type { ChessMatch } from '../types.ts'
import { Alert } from '../ui/alert.tsx'

interface Props {
  match: ChessMatch
  onRematch: (next: ChessMatch) => void
  onClose: () => void
}

export function AfterGameActions({ match, onRematch, onClose }: Props) {
  const isOffered = !!useMatch(match).rematch?.userIds.length
  const { run, isPending, error } = useAction({ lobby_closed: 'A rematch is no longer possible.' })
  const rematch = () => run(match.rematch().then(onRematch))
  // If the opponent has left, the computer takes their seat in the rematch.
  const label = match.left.length > 0 ? 'Play the computer' : 'Rematch'

  return (
    <>
      <Alert message={error} />
      {isOffered && (
        <p className="offer" role="alert">
          Your opponent wants a rematch.
        </p>
      )}

      <div className="buttons">
        <button className="button primary" disabled={isPending} onClick={rematch}>
          {isOffered ? 'Accept' : label}
        </button>
        <button className="button" onClick={onClose}>
          New game
        </button>
      </div>
    </>
  )
}
