import { useEffect, useState } from 'react'
import type { ChessMatch, ChessSession } from '../types.ts'

/** Follows the player's lobby and latest game. While they wait for a rematch, they have both. */
export function useMatches(session: ChessSession) {
  const [lobby, setLobby] = useState<ChessMatch>()
  const [game, setGame] = useState<ChessMatch>()

  useEffect(() => {
    // Every match arrives here, whether it comes from a button, a rematch or a reload.
    return session.on('match', (match) => {
      const closeLobby = () => setLobby((current) => (current === match ? undefined : current))
      setLobby(match.status === 'lobby' ? match : undefined)

      match.on('started', () => {
        closeLobby()
        setGame(match)
      })
      match.on('ended', ({ reason }) => {
        if (reason === 'left') closeLobby()
      })
    })
  }, [session])

  return { lobby, game, closeLobby: () => setLobby(undefined), closeGame: () => setGame(undefined) }
}
