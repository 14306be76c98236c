import { Piece } from '../board/piece.tsx'

export function Banner() {
  return (
    <div className="banner">
      <Piece color="w" type="r" />
      <Piece color="w" type="q" />
      <Piece color="b" type="k" />
      <Piece color="b" type="b" />
      <Piece color="b" type="n" />
    </div>
  )
}
