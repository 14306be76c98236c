import { useConnection } from './hooks/use-connection.ts'
import { useMatches } from './hooks/use-matches.ts'
import { Failure } from './screens/failure.tsx'
import { Home } from './screens/home.tsx'
import { Lobby } from './screens/lobby.tsx'
import { Play } from './screens/play.tsx'
import { RematchLobby } from './screens/rematch-lobby.tsx'
import type { ChessMatch, ChessSession } from './types.ts'
import { Page } from './ui/page.tsx'

export function PlayerApp({ session, shownGame }: { session: ChessSession; shownGame?: ChessMatch }) {
  const connection = useConnection(session)
  const { lobby, game, closeLobby, closeGame } = useMatches(session, shownGame)
  if (connection === 'ended') return <Failure message="Your session has ended." />

  function screen() {
    if (lobby?.code)
      return (
        <Lobby key={lobby.id} match={lobby} code={lobby.code} userId={session.userId} onClose={closeLobby} />
      )
    if (game) return <Play key={game.id} match={game} onClose={closeGame} />
    return <Home session={session} />
  }

  return (
    <Page connection={connection}>
      {screen()}
      {lobby?.rematchOf && <RematchLobby key={lobby.id} match={lobby} onClose={closeLobby} />}
    </Page>
  )
}
