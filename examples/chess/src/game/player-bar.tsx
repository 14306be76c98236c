import type { Match } from '@gamemesh/client'
import { useMatchTime } from '@gamemesh/client/react'
import type { Color } from 'chess.js'
import { use } from 'react'
import { COLOR_NAMES, type Game, hasClock, isToMove, timeLeftMs } from '../../shared/game.ts'
import { Piece } from '../board/piece.tsx'
import { formatTime } from '../format-time.ts'
import { ConnectionContext } from '../ui/page.tsx'

const LOW_TIME_MS = 10_000

interface Props {
  game: Game
  color: Color
  clock: Pick<Match, 'nowMs'>
}

export function PlayerBar({ game, color, clock }: Props) {
  const isConnected = use(ConnectionContext) !== 'reconnecting'
  const nowMs = useMatchTime(clock, isConnected) ?? game.turnStartedAtMs
  const leftMs = timeLeftMs(game, color, nowMs)
  const forfeitAtMs = game.forfeitAtMs[color]

  return (
    <div className="player" role="group" aria-label={COLOR_NAMES[color]}>
      <Piece color={color} type="k" />
      <div>
        <p>
          <strong>{game.names[color]}</strong>
        </p>
        {forfeitAtMs && <p className="hint away">Away, forfeits in {formatTime(forfeitAtMs - nowMs)}</p>}
      </div>
      {hasClock(game, color) ? (
        <div
          className="clock"
          role="timer"
          data-running={isConnected && isToMove(game, color)}
          data-low={leftMs < LOW_TIME_MS}
        >
          {formatTime(leftMs)}
          {leftMs < LOW_TIME_MS && <small>.{Math.floor(leftMs / 100) % 10}</small>}
        </div>
      ) : (
        isToMove(game, color) && <p className="hint">Thinking…</p>
      )}
    </div>
  )
}
