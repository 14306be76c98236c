import { useCallback, useSyncExternalStore } from 'react'
import type { ChessMatch } from '../types.ts'

/** Returns the confirmed view, and this player's moves that it does not include yet. */
export function useView(match: ChessMatch) {
  const subscribe = useCallback((onChange: () => void) => match.on('change', onChange), [match])
  const view = useSyncExternalStore(subscribe, () => match.state)
  const pendingMoves = useSyncExternalStore(subscribe, () => match.pendingMoves)

  return { view, pendingMoves }
}
