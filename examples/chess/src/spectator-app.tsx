import { useEffect, useState } from 'react'
import { Table } from './game/table.tsx'
import type { WatchedMatch } from './types.ts'
import { Page } from './ui/page.tsx'

export function SpectatorApp({ match }: { match: WatchedMatch }) {
  const { game, isLive, hasEnded } = useSpectatedGame(match)

  return (
    <Page connection={isLive ? 'live' : 'reconnecting'}>
      {game ? (
        <Table match={match} game={game} hasEnded={hasEnded}>
          <a className="button" href="/">
            Play a game
          </a>
        </Table>
      ) : (
        <h2 className="card">{hasEnded ? 'This game was canceled' : 'This game has not started yet'}</h2>
      )}
    </Page>
  )
}

function useSpectatedGame(match: WatchedMatch) {
  const [game, setGame] = useState(match.state)
  const [isLive, setIsLive] = useState(true)
  const [hasEnded, setHasEnded] = useState(false)

  useEffect(() => {
    return match.on('change', ({ state }) => {
      setGame(state)
      setIsLive(true)
    })
  }, [match])
  useEffect(() => match.on('error', () => setIsLive(false)), [match])
  useEffect(() => match.on('ended', () => setHasEnded(true)), [match])

  return { game, isLive, hasEnded }
}
