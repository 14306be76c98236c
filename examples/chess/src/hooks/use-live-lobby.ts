import { useEffect, useState } from 'react'
import type { ChessMatch, ChessSession } from '../types.ts'

/** Follows the lobby of a live game. A player can be in only one, and it survives a reload. */
export function useLiveLobby(session: ChessSession) {
  const [lobby, setLobby] = useState<ChessMatch>()

  useEffect(() => {
    return session.on('match', (match) => {
      const close = () => setLobby((current) => (current === match ? undefined : current))
      setLobby(match.status === 'lobby' ? match : undefined)

      match.on('started', close)
      match.on('ended', ({ reason }) => {
        if (reason === 'left') close()
      })
    })
  }, [session])

  return { lobby, closeLobby: () => setLobby(undefined) }
}
