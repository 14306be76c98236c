import type { Color } from 'chess.js'
import { COLOR_NAMES, type Game, hasClock, isToMove, timeLeftMs } from '../../shared/game.ts'
import { Piece } from '../board/piece.tsx'
import { formatTime } from '../format-time.ts'
import { type MatchClock, useMatchTime } from '../hooks/gamemesh.ts'

const LOW_TIME_MS = 10_000

export function PlayerBar({ game, color, clock }: { game: Game; color: Color; clock: MatchClock }) {
  const nowMs = useMatchTime(clock) ?? game.turnStartedAtMs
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
          data-running={isToMove(game, color)}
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
