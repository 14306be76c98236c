import { useState } from 'react'
import type { View } from '../../rules.ts'
import { type Action, opposite } from '../../shared/game.ts'
import { useAction } from '../hooks/use-action.ts'
import type { ChessMatch } from '../types.ts'
import { Alert } from '../ui/alert.tsx'
import { Dialog } from '../ui/dialog.tsx'

export function GameActions({ match, view }: { match: ChessMatch; view: View }) {
  const [isResigning, setIsResigning] = useState(false)
  const { run, isPending, error } = useAction()
  const send = (action: Action) => run(match.move({ action }))

  // Resigning is a move, because a player who calls `match.leave()` gets no final position and no rematch.
  function resign() {
    setIsResigning(false)
    send('resign')
  }

  return (
    <>
      <Alert message={error} />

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
          <button className="button" onClick={() => setIsResigning(true)}>
            Resign
          </button>
        </div>
      )}

      {isResigning && (
        <Dialog title="Resign this game?" onClose={() => setIsResigning(false)}>
          <button className="button primary" onClick={resign}>
            Yes, resign
          </button>
        </Dialog>
      )}
    </>
  )
}
