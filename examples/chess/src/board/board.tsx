import { Chess, type Color, type Move, type Square, SQUARES } from 'chess.js'
import { useMemo, useState } from 'react'
import type { Game } from '../../shared/game.ts'
import { BoardSquare } from './board-square.tsx'
import { Promotion } from './promotion.tsx'
import { findSlides } from './slides.ts'
import { useArrowKeys } from './use-arrow-keys.ts'
import './board.css'

interface Props extends Pick<Game, 'fen' | 'lastMove'> {
  /** The color at the bottom. A spectator has none, and sees the board as White does. */
  myColor?: Color
  isReplay: boolean
  /** Without this function, the pieces cannot be moved. */
  onMove?: (move: Move) => void
}

export function Board({ fen, lastMove, myColor, isReplay, onMove }: Props) {
  const chess = useMemo(() => new Chess(fen), [fen])
  const [firstFen] = useState(fen)
  const [selected, setSelected] = useState<Square>()
  const [promotions, setPromotions] = useState<Move[]>()
  const { onKeyDown, focusProps } = useArrowKeys()

  const side = myColor ?? 'w'
  const squares = side === 'w' ? SQUARES : SQUARES.toReversed()
  const legalMoves = onMove && selected ? chess.moves({ square: selected, verbose: true }) : []
  const [checkedKing] = chess.inCheck() ? chess.findPiece({ type: 'k', color: chess.turn() }) : []
  const isMovable = (square: Square) => !!onMove && chess.get(square)?.color === side

  // The opponent's move is animated when it arrives, and more slowly if it was made before this visit.
  const isOpponentsMove = !myColor || chess.turn() === myColor
  const slides = lastMove && isOpponentsMove && !isReplay ? findSlides(chess, lastMove, side) : {}

  function choose(square: Square) {
    const choices = legalMoves.filter(({ to }) => to === square)
    if (choices.length === 1) onMove?.(choices[0])
    if (choices.length > 1) setPromotions(choices)

    setSelected(isMovable(square) && square !== selected ? square : undefined)
  }

  function promote(move: Move) {
    setPromotions(undefined)
    onMove?.(move)
  }

  return (
    <>
      <div
        className="board"
        role="group"
        aria-label="Board"
        data-recap={fen === firstFen}
        onKeyDown={onKeyDown}
      >
        {squares.map((square, index) => (
          <BoardSquare
            key={square}
            square={square}
            piece={chess.get(square)}
            slide={slides[square]}
            isDark={chess.squareColor(square) === 'dark'}
            isMovable={isMovable(square)}
            isSelected={isMovable(square) && square === selected}
            isTarget={legalMoves.some(({ to }) => to === square)}
            isLastMove={square === lastMove?.from || square === lastMove?.to}
            isInCheck={square === checkedKing}
            onClick={() => choose(square)}
            onDragStart={() => setSelected(square)}
            onDrop={() => choose(square)}
            {...focusProps(index)}
          />
        ))}
      </div>

      {onMove && promotions && (
        <Promotion moves={promotions} onChoose={promote} onClose={() => setPromotions(undefined)} />
      )}
    </>
  )
}
