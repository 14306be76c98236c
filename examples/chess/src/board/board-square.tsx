import type { Piece as ChessPiece, Square } from 'chess.js'
import type { ComponentProps, CSSProperties } from 'react'
import { COLOR_NAMES } from '../../shared/game.ts'
import { Piece, PIECE_NAMES } from './piece.tsx'
import type { Slide } from './slides.ts'

interface Props extends ComponentProps<'button'> {
  square: Square
  piece: ChessPiece | undefined
  slide: Slide | undefined
  isDark: boolean
  isMovable: boolean
  isSelected: boolean
  isTarget: boolean
  isLastMove: boolean
  isInCheck: boolean
}

export function BoardSquare(props: Props) {
  const { square, piece, slide, isDark, isMovable, isSelected, isTarget, isLastMove, isInCheck, ...button } =
    props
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
      {slide?.captured && (
        <span key={`captured ${slide.captured.color}`} className="captured">
          <Piece {...slide.captured} />
        </span>
      )}
      {piece && (
        // The key restarts the animation when a piece recaptures.
        <span
          key={piece.color}
          className={slide && 'sliding'}
          style={slide && ({ '--x': slide.x, '--y': slide.y } as CSSProperties)}
          draggable={isMovable}
        >
          <Piece {...piece} />
        </span>
      )}
    </button>
  )
}
