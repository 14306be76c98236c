import { useAction } from '../hooks/use-action.ts'
import { useMatchEvent } from '../hooks/use-match-event.ts'
import type { ChessMatch } from '../types.ts'
import { Alert } from '../ui/alert.tsx'

export function AfterGameActions({ match, onClose }: { match: ChessMatch; onClose: () => void }) {
  const isOffered = !!useMatchEvent(match, 'rematch')?.userIds.length
  const { run, isPending, error } = useAction()

  return (
    <>
      <Alert message={error} />
      {isOffered && (
        <p className="offer" role="alert">
          Your opponent wants a rematch.
        </p>
      )}

      <div className="buttons">
        <button className="button primary" disabled={isPending} onClick={() => run(match.rematch())}>
          {isOffered ? 'Accept' : 'Rematch'}
        </button>
        <button className="button" onClick={onClose}>
          New game
        </button>
      </div>
    </>
  )
}
