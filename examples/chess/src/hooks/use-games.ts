import { useEffect, useState } from 'react'
import type { ChessSession, GameEntry } from '../types.ts'

/** Returns the player's games once they have loaded, and counts the player's turns in the tab's title. */
export function useGames(session: ChessSession): readonly GameEntry[] | undefined {
  const [games, setGames] = useState<readonly GameEntry[]>()
  useEffect(() => session.on('matches', setGames), [session])

  const turnCount = games?.filter(({ isMyTurn }) => isMyTurn).length
  useEffect(() => {
    document.title = turnCount ? `(${turnCount}) Chess` : 'Chess'
  }, [turnCount])

  return games
}
