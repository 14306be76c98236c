import type { Color, PieceSymbol } from 'chess.js'

export const PIECE_NAMES = { p: 'pawn', n: 'knight', b: 'bishop', r: 'rook', q: 'queen', k: 'king' }

const BASE = <path d="M23 88v-4q0-7 8-7h38q8 0 8 7v4z" />

const SHAPES = {
  p: (
    <>
      <path d="M43 50q0 18-10 28h34q-10-10-10-28z" />
      <circle cx="50" cy="33" r="12.5" />
      <rect x="36" y="44" width="28" height="8" rx="4" />
      <path d="M27 88v-4q0-7 8-7h30q8 0 8 7v4z" />
    </>
  ),
  n: (
    <>
      <path d="M32 77c0-14 14-18 17-31-4 4-10 4-14 6-3 2-4 7-9 6-5-1-10-5-8-10l12-19q3-5 9-7l1-11 10 8c21 2 30 24 22 58z" />
      <path className="detail" d="M37 33l-1 2M56 29c9 7 11 20 9 36" />
      {BASE}
    </>
  ),
  b: (
    <>
      <path d="M41 63q-1 9-7 14h32q-6-5-7-14z" />
      <path d="M50 19C33 31 26 46 39 59h22c13-13 6-28-11-40z" />
      <circle cx="50" cy="15" r="5" />
      <rect x="33" y="58" width="34" height="8" rx="4" />
      <path className="detail" d="M56 34l-7 12" />
      {BASE}
    </>
  ),
  r: (
    <>
      <path d="M36 41l-4 36h36l-4-36z" />
      <path d="M27 17h11v9h6v-9h12v9h6v-9h11v17l-8 8H35l-8-8z" />
      <path className="detail" d="M40 69h20" />
      {BASE}
    </>
  ),
  q: (
    <>
      <path d="M31 77L16 33l19 18 3-30 12 27 12-27 3 30 19-18-15 44z" />
      <circle cx="15" cy="30" r="5.5" />
      <circle cx="37" cy="17" r="5.5" />
      <circle cx="63" cy="17" r="5.5" />
      <circle cx="85" cy="30" r="5.5" />
      <path className="detail" d="M37 68q13-4 26 0" />
      {BASE}
    </>
  ),
  k: (
    <>
      <path d="M46 7h8v7h7v8h-7v14h-8V22h-7v-8h7z" />
      <path d="M31 77c-1-11-14-16-14-28 0-15 21-18 33-4 12-14 33-11 33 4 0 12-13 17-14 28z" />
      <path d="M50 60c-14-18-11-30 0-30s14 12 0 30z" />
      <path className="detail" d="M37 69q13-4 26 0" />
      {BASE}
    </>
  ),
}

export function Piece({ color, type }: { color: Color; type: PieceSymbol }) {
  return (
    <svg className="piece" data-color={color} viewBox="0 0 100 100" aria-hidden>
      {SHAPES[type]}
    </svg>
  )
}
