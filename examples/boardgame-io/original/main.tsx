import { SocketIO } from 'boardgame.io/multiplayer'
import { Client } from 'boardgame.io/react'
import { createRoot } from 'react-dom/client'
import { game } from '../game.ts'
import { Board } from '../src/board.tsx'

const query = new URLSearchParams(location.search)
const Game = Client({ game, board: Board, debug: false, multiplayer: SocketIO() })

createRoot(document.body).render(
  <main>
    <h1>Gem Auction</h1>
    <Game matchID={query.get('match') ?? 'default'} playerID={query.get('player') ?? undefined} />
  </main>,
)
