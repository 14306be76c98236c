import { Chess, type Color, SQUARES } from 'chess.js'
import { memo } from 'react'
import { Piece } from '../board/piece.tsx'

/** The list renders every second for its countdowns, which must not redraw 70 boards. */
export const Thumbnail = memo(function Thumbnail({ fen, side }: { fen: string; side: Color }) {
  const chess = new Chess(fen)
  const squares = side === 'w' ? SQUARES : SQUARES.toReversed()

  return (
    <div className="thumbnail">
      {squares.map((square) => {
        const piece = chess.get(square)
        return piece ? <Piece key={square} {...piece} /> : <span key={square} />
      })}
    </div>
  )
})
