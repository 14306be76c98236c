import { useEffect, useState } from 'react'
import { seat } from '../links.ts'
import { storage } from '../storage.ts'
import type { ChessMatch, ChessSession } from '../types.ts'

const SHOWN_GAME_KEY = `chess game ${seat}`

/** Returns the game that this tab showed before a reload. The `match` event does not repeat a game that has ended. */
export async function findShownGame(session: ChessSession): Promise<ChessMatch | undefined> {
  const id = storage('sessionStorage')?.getItem(SHOWN_GAME_KEY)
  return id ? session.open(id).catch(() => undefined) : undefined
}

/** Follows the player's lobby and latest game. While they wait for a rematch, they have both. */
export function useMatches(session: ChessSession, shownGame: ChessMatch | undefined) {
  const [lobby, setLobby] = useState<ChessMatch>()
  const [game, setGame] = useState(shownGame)

  useEffect(() => storage('sessionStorage')?.setItem(SHOWN_GAME_KEY, game?.id ?? ''), [game])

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
