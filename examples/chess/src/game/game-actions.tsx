import { useState } from 'react'
import type { View } from '../../rules.ts'
import { type Action, canCancel, opposite } from '../../shared/game.ts'
import { useAction } from '../hooks/use-action.ts'
import type { ChessMatch } from '../types.ts'
import { Alert } from '../ui/alert.tsx'
import { Dialog } from '../ui/dialog.tsx'

interface Props {
  match: ChessMatch
  view: View
  onCanceled: () => void
}

export function GameActions({ match, view, onCanceled }: Props) {
  const [dialog, setDialog] = useState<'resign' | 'cancel'>()
  const closeDialog = () => setDialog(undefined)
  const { run, isPending, error } = useAction()
  const send = (action: Action) => run(match.move({ action }))

  // Resigning is a move, because a player who calls `match.leave()` gets no final position and no rematch.
  function resign() {
    closeDialog()
    send('resign')
  }

  function cancel() {
    closeDialog()
    run(match.leave().then(onCanceled))
  }

  return (
    <>
      <Alert message={error} />
      {view.computer && view.drawOfferBy && <p className="hint">The computer will decide on its turn.</p>}

      {view.drawOfferBy === opposite(view.myColor) ? (
        <>
          <p className="offer" role="alert">
            Your opponent offers a draw.
          </p>
          <div className="buttons">
            <button className="button primary" disabled={isPending} onClick={() => send('acceptDraw')}>
              Accept draw
            </button>
            <button className="button" disabled={isPending} onClick={() => send('declineDraw')}>
              Decline
            </button>
          </div>
        </>
      ) : (
        <div className="buttons">
          <button
            className="button"
            disabled={isPending || !view.canOfferDraw}
            onClick={() => send('offerDraw')}
          >
            {view.drawOfferBy ? 'Draw offered' : 'Offer a draw'}
          </button>
          {canCancel(view, view.myColor) ? (
            <button className="button" disabled={isPending} onClick={() => setDialog('cancel')}>
              Cancel game
            </button>
          ) : (
            <button className="button" onClick={() => setDialog('resign')}>
              Resign
            </button>
          )}
        </div>
      )}

      {dialog === 'cancel' && (
        <Dialog title="Cancel this game?" closeLabel="Keep playing" onClose={closeDialog}>
          <p className="hint">
            You have not moved yet, so this is not a loss. If you cancel three games with strangers, you may
            have to wait a day for the next.
          </p>
          <button className="button primary" onClick={cancel}>
            Yes, cancel it
          </button>
        </Dialog>
      )}
      {dialog === 'resign' && (
        <Dialog title="Resign this game?" onClose={closeDialog}>
          <button className="button primary" onClick={resign}>
            Yes, resign
          </button>
        </Dialog>
      )}
    </>
  )
}
