import { type Login, useSession } from '@gamemesh/client/react'
import { useEffect, useMemo, useState, useSyncExternalStore } from 'react'
import { describeError } from './errors.ts'
import { useGames } from './hooks/use-games.ts'
import { useLiveLobby } from './hooks/use-live-lobby.ts'
import { Router } from './router.ts'
import { Closed } from './screens/closed.tsx'
import { Failure } from './screens/failure.tsx'
import { Home } from './screens/home.tsx'
import { Lobby } from './screens/lobby.tsx'
import { Play } from './screens/play.tsx'
import { RematchLobby } from './screens/rematch-lobby.tsx'
import type { ChessSession, Rules } from './types.ts'
import { Link } from './ui/link.tsx'
import { Connecting, type Connection, Page } from './ui/page.tsx'

export function PlayerApp({ login }: { login: Login }) {
  const { session, status, error } = useSession<Rules>(location.origin, login)

  if (status === 'failed') return <Failure message={describeError(error)} />
  if (status === 'signedOut' || !session) return <Connecting />
  return <Screens session={session} connection={status} />
}

function Screens({ session, connection }: { session: ChessSession; connection: Connection }) {
  const router = useMemo(() => new Router(session), [session])
  useEffect(() => router.start(), [router])

  const route = useSyncExternalStore(router.subscribe, router.current)
  const games = useGames(session)
  const { lobby, closeLobby } = useLiveLobby(session)
  const [isLobbyHidden, setIsLobbyHidden] = useState(false)

  function screen() {
    if (lobby?.code && !isLobbyHidden)
      return (
        <Lobby key={lobby.id} match={lobby} code={lobby.code} userId={session.userId} onClose={closeLobby} />
      )

    switch (route.page) {
      case 'home':
        return <Home session={session} games={games} router={router} setIsLobbyHidden={setIsLobbyHidden} />
      case 'loading':
        return <div className="spinner" />
      case 'game':
        return <Play key={route.match.id} session={session} match={route.match} router={router} />
      case 'error':
        return (
          <Closed title="This game cannot be opened" message={route.message} onClose={() => router.go()} />
        )
    }
  }

  // Nothing invites a player to walk away from a running live game.
  const canGoBack = route.page === 'game' && (route.match.isAsync || route.match.status === 'ended')
  const backLink = canGoBack && (
    <Link className="back" router={router}>
      My games
    </Link>
  )

  return (
    <Page connection={connection} navigation={backLink}>
      {screen()}
      {lobby?.rematchOf && <RematchLobby key={lobby.id} match={lobby} onClose={closeLobby} />}
    </Page>
  )
}
