import { useMatch } from '@gamemesh/client/react'
import { PlayerTable } from '../game/player-table.tsx'
import type { Router } from '../router.ts'
import type { ChessMatch, ChessSession } from '../types.ts'
import { Canceled } from './canceled.tsx'
import { DailyLobby } from './daily-lobby.tsx'

interface Props {
  session: ChessSession
  match: ChessMatch
  router: Router
}

export function Play({ session, match, router }: Props) {
  const { state: view, ended } = useMatch(match)
  const goHome = () => router.go()

  if (!view && !ended && match.status === 'lobby') return <DailyLobby match={match} onClose={goHome} />

  // The player who left gets no view, so this is the one who stayed.
  if (view?.outcome?.reason === 'canceled')
    return <Canceled session={session} queue={match.queue} router={router} />

  return <PlayerTable match={match} onRematch={(next) => router.showDaily(next)} onClose={goHome} />
}
