import { use, useEffect, useState } from 'react'
import type { Router } from '../router.ts'
import type { GameEntry } from '../types.ts'
import { ConnectionContext } from '../ui/page.tsx'
import { Banner } from '../ui/banner.tsx'
import { GameRow } from './game-row.tsx'
import './list.css'

interface Props {
  games: readonly GameEntry[]
  userId: string
  router: Router
}

/** Gamemesh sorts the games, so the most urgent one of each section comes first. */
export function GameList({ games, userId, router }: Props) {
  const nowMs = useWallTime()
  const sections = [
    { title: 'Your move', entries: games.filter((game) => game.isMyTurn) },
    { title: 'Their move', entries: games.filter((game) => game.isOpen && !game.isMyTurn) },
    // An invitation that expired has no summary, and is not worth a row.
    { title: 'Finished', entries: games.filter((game) => !game.isOpen && game.summary) },
  ].filter(({ entries }) => entries.length > 0)

  if (sections.length === 0) {
    return (
      <div className="no-games">
        <Banner />
        <p className="hint">Your games will appear here. You can play many daily games at once.</p>
      </div>
    )
  }

  return (
    <div className="games">
      {sections.map(({ title, entries }) => (
        <section key={title} aria-label={title}>
          <h2>
            {title} <span className="count">{entries.length}</span>
          </h2>
          <ul>
            {entries.map((game) => (
              <GameRow key={game.id} game={game} userId={userId} nowMs={nowMs} router={router} />
            ))}
          </ul>
        </section>
      ))}
    </div>
  )
}

function useWallTime(): number {
  const [nowMs, setNowMs] = useState(Date.now)
  const isConnected = use(ConnectionContext) !== 'reconnecting'

  useEffect(() => {
    if (!isConnected) return undefined

    const timer = setInterval(() => setNowMs(Date.now()), 1000)
    return () => clearInterval(timer)
  }, [isConnected])

  return nowMs
}
