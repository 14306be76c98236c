import type { Move } from 'chess.js'
import { Dialog } from '../ui/dialog.tsx'
import { Piece, PIECE_NAMES } from './piece.tsx'

interface Props {
  moves: Move[]
  onChoose: (move: Move) => void
  onClose: () => void
}

export function Promotion({ moves, onChoose, onClose }: Props) {
  return (
    <Dialog title="Promote to" onClose={onClose}>
      <div className="promotion">
        {/* chess.js lists the queen last. */}
        {moves.toReversed().map(
          (move) =>
            move.promotion && (
              <button key={move.san} aria-label={PIECE_NAMES[move.promotion]} onClick={() => onChoose(move)}>
                <Piece color={move.color} type={move.promotion} />
              </button>
            ),
        )}
      </div>
    </Dialog>
  )
}
