import type { Piece as ChessPiece, Square } from 'chess.js'
import type { ComponentProps } from 'react'
import { COLOR_NAMES } from '../../shared/game.ts'
import { Piece, PIECE_NAMES } from './piece.tsx'

interface Props extends ComponentProps<'button'> {
  square: Square
  piece: ChessPiece | undefined
  isDark: boolean
  isMovable: boolean
  isSelected: boolean
  isTarget: boolean
  isLastMove: boolean
  isInCheck: boolean
}

export function BoardSquare(props: Props) {
  const { square, piece, isDark, isMovable, isSelected, isTarget, isLastMove, isInCheck, ...button } = props
  const label = [
    square,
    piece && `${COLOR_NAMES[piece.color]} ${PIECE_NAMES[piece.type]}`,
    isInCheck && 'in check',
    isTarget && 'legal move',
  ]

  return (
    <button
      className="square"
      aria-label={label.filter(Boolean).join(', ')}
      aria-pressed={isMovable ? isSelected : undefined}
      data-file={square[0]}
      data-rank={square[1]}
      data-dark={isDark}
      data-target={isTarget}
      data-last-move={isLastMove}
      data-check={isInCheck}
      onDragOver={(event) => isTarget && event.preventDefault()}
      {...button}
    >
      {piece && (
        <span draggable={isMovable}>
          <Piece {...piece} />
        </span>
      )}
    </button>
  )
}
