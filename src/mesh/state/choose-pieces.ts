import type { Piece } from '../wire/messages.ts'
import type { KeySpace } from './key-space.ts'
import { missingFrom, UNKNOWN, type Version } from './versions.ts'

/** Which owners come first if not everything fits into a frame. */
export type PieceOrder =
  /** The owner that changed last. */
  | 'newest'
  /** The owner of which the fewest versions are missing, so that most owners are complete soon. */
  | 'smallest-lag'

/** A key space and the sequence number of its last local change. */
interface Candidate {
  readonly space: KeySpace
  readonly changed: number
}

/**
 * Chooses the pieces that a peer needs, within a budget of bytes. A piece begins where the peer's knowledge of the owner ends
 * and stops at the first entry that does not fit, so there is never a gap: scuttlebutt reconciliation (van Renesse, Dumitriu,
 * Gough, Thomas: "Efficient Reconciliation and Flow Control for Anti-Entropy Protocols", 2008).
 */
export function choosePieces(
  candidates: readonly Candidate[],
  peer: ReadonlyMap<string, Version>,
  budget: number,
  order: PieceOrder,
) {
  const needs = candidates.flatMap((candidate) => findMissingRange(candidate, peer, order))
  needs.sort((a, b) => a.rank - b.rank)
  const pieces: Piece[] = []
  let bytes = 0
  /** Some entries did not fit. */
  let more = false
  for (const { space, from } of needs) {
    const part = space.cut(from, budget - bytes)
    more ||= part === undefined || part.cut
    if (part === undefined || (part.cut && part.piece.to === from)) continue
    pieces.push(part.piece)
    bytes += part.bytes
  }
  return { pieces, bytes, more }
}

function findMissingRange(
  { space, changed }: Candidate,
  peer: ReadonlyMap<string, Version>,
  order: PieceOrder,
) {
  const from = missingFrom(space, peer.get(space.owner) ?? UNKNOWN)
  if (from === undefined) return []
  return [{ space, from, rank: order === 'newest' ? -changed : space.max - from }]
}
