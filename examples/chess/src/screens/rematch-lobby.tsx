import { useMatch } from '@gamemesh/client/react'
import { useAction } from '../hooks/use-action.ts'
import type { ChessMatch } from '../types.ts'
import { Alert } from '../ui/alert.tsx'
import { Dialog } from '../ui/dialog.tsx'

/** A rematch starts by itself when the opponent accepts. Leaving its lobby withdraws the offer. */
export function RematchLobby({ match, onClose }: { match: ChessMatch; onClose: () => void }) {
  const { ended, startError } = useMatch(match)
  const { run, error } = useAction()

  return (
    <Dialog title="Rematch offered" onClose={ended ? onClose : () => run(match.leave())}>
      <p className="hint">
        {ended ? 'Your opponent did not accept.' : 'Waiting for your opponent to accept…'}
      </p>
      <Alert message={error ?? (startError && 'The rematch could not start. Cancel and try again.')} />
    </Dialog>
  )
}
