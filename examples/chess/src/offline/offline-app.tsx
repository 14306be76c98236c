import { useState } from 'react'
import { PlayerTable } from '../game/player-table.tsx'
import { Page } from '../ui/page.tsx'
import { NewGame } from './new-game.tsx'
import { SaveFailure } from './save-failure.tsx'
import { type GameRequest, useLocalGame } from './use-local-game.ts'

export default function OfflineApp() {
  const [request, setRequest] = useState<GameRequest>({ type: 'resume' })
  const [isSaved, setIsSaved] = useState(true)
  const { game, showRematch } = useLocalGame(request)
  const showMenu = () => setRequest({ type: 'none' })

  function playWithoutSaving() {
    setIsSaved(false)
    showMenu()
  }

  function screen() {
    switch (game.status) {
      case 'opening':
        return <div className="spinner" />
      case 'none':
        return (
          <NewGame isSaved={isSaved} onStart={(settings) => setRequest({ type: 'new', settings, isSaved })} />
        )
      case 'open':
        return (
          <PlayerTable key={game.match.id} match={game.match} onRematch={showRematch} onClose={showMenu} />
        )
      case 'failed':
        return (
          <SaveFailure
            error={game.error}
            onResume={() => setRequest({ type: 'resume' })}
            onNewGame={showMenu}
            onPlayWithoutSaving={playWithoutSaving}
          />
        )
    }
  }

  const backLink = (
    <a className="back" href="#">
      Play online
    </a>
  )

  return (
    <Page connection="offline" navigation={backLink}>
      {screen()}
    </Page>
  )
}
