import type { Match } from '@gamemesh/client'
import type { Color, Move } from 'chess.js'
import { type ReactNode, use } from 'react'
import { type Game, opposite } from '../../shared/game.ts'
import { Board } from '../board/board.tsx'
import { spectatorLink } from '../links.ts'
import { ConnectionContext } from '../ui/page.tsx'
import { ShareLink } from '../ui/share-link.tsx'
import { MoveList } from './move-list.tsx'
import { PauseNotice } from './pause-notice.tsx'
import { downloadPgn } from './pgn.ts'
import { PlayerBar } from './player-bar.tsx'
import { Status } from './status.tsx'
import './game.css'

interface Props {
  match: Pick<Match, 'id' | 'nowMs' | 'isPaused'>
  game: Game
  hasEnded: boolean
  /** In a replay, the number of half moves that the board shows. */
  shownMoves?: number
  myColor?: Color
  onMove?: (move: Move) => void
  children: ReactNode
}

/** Shows a game to a player or a spectator. */
export function Table({ match, game, hasEnded, shownMoves, myColor, onMove, children }: Props) {
  const side = myColor ?? 'w'
  const hasServer = use(ConnectionContext) !== 'offline'

  return (
    <div className="game">
      <div>
        <PlayerBar game={game} color={opposite(side)} clock={match} />
        <Board
          fen={game.fen}
          lastMove={game.lastMove}
          myColor={myColor}
          isReplay={shownMoves !== undefined}
          onMove={onMove}
        />
        <PlayerBar game={game} color={side} clock={match} />
      </div>

      <div className="panel">
        <Status game={game} myColor={myColor} hasEnded={hasEnded} />
        {children}
        {hasServer && <PauseNotice match={match} />}
        <MoveList history={game.history} shownMoves={shownMoves ?? game.history.length} />
        {hasEnded ? (
          <button className="button" onClick={() => downloadPgn(game)}>
            Download PGN
          </button>
        ) : (
          hasServer && <ShareLink label="Spectator link" url={spectatorLink(match.id)} />
        )}
      </div>
    </div>
  )
}
