import { DEFAULT_POSITION } from 'chess.js'
import { computerName } from '../../shared/computer.ts'
import { readName } from '../../shared/profile.ts'
import { describeTimeControl, readTimeControl } from '../../shared/time-controls.ts'
import { formatTime } from '../format-time.ts'
import { REASONS } from '../game/status.tsx'
import type { Router } from '../router.ts'
import type { GameEntry } from '../types.ts'
import { Link } from '../ui/link.tsx'
import { Thumbnail } from './thumbnail.tsx'

const URGENT_MS = 6 * 3_600_000

interface Props {
  game: GameEntry
  userId: string
  nowMs: number
  router: Router
}

export function GameRow({ game, userId, nowMs, router }: Props) {
  const { summary, teams } = game
  const timeControl = readTimeControl(game)
  const side = !summary || teams[summary.whiteTeam].includes(userId) ? 'w' : 'b'
  const isOffered = !game.isOpen && game.rematchAccepted.length > 0 && !game.rematchAccepted.includes(userId)

  return (
    <li data-status={game.status}>
      <Link className="game-row" router={router} matchId={game.id}>
        <Thumbnail fen={summary?.fen ?? DEFAULT_POSITION} side={side} />
        <div>
          <p>
            <strong>{describeOpponent(game, userId)}</strong>
          </p>
          {isOffered ? <p className="offer">Wants a rematch</p> : <p>{describeProgress(game, userId)}</p>}
          <p className="hint">{timeControl && describeTimeControl(timeControl)}</p>
        </div>
        {game.isOpen ? <Deadline game={game} nowMs={nowMs} /> : <Result game={game} userId={userId} />}
      </Link>
    </li>
  )
}

function describeOpponent({ players, code, rematchOf, summary }: GameEntry, userId: string): string {
  if (summary?.computerLevel) return computerName(summary.computerLevel)

  const opponent = players.find((player) => player.userId !== userId)
  if (opponent) return readName(opponent.profile)
  if (rematchOf) return 'Rematch'
  return code ? 'Invitation' : 'Open game'
}

function describeProgress({ status, isOpen, summary, result, left }: GameEntry, userId: string): string {
  if (status === 'lobby') return 'Waiting for an opponent'
  if (isOpen) return summary?.lastMove ?? 'No moves yet'
  if (result?.reason === 'canceled')
    return left.includes(userId) ? 'You left before moving' : 'Left before moving'
  return result ? REASONS[result.reason] : 'No result'
}

function Deadline({ game: { deadlineAt, isMyTurn }, nowMs }: Pick<Props, 'game' | 'nowMs'>) {
  if (!deadlineAt) return null
  const leftMs = deadlineAt.getTime() - nowMs

  return (
    <time
      className="badge"
      dateTime={deadlineAt.toISOString()}
      data-tone={isMyTurn ? (leftMs < URGENT_MS ? 'bad' : 'accent') : undefined}
    >
      {formatTime(leftMs)}
    </time>
  )
}

function Result({ game: { result }, userId }: Pick<Props, 'game' | 'userId'>) {
  if (!result) return null
  if (!result.winner)
    return <span className="badge">{result.reason === 'canceled' ? 'Canceled' : 'Draw'}</span>

  const hasWon = result.winner === userId
  return (
    <span className="badge" data-tone={hasWon ? 'good' : undefined}>
      {hasWon ? 'Won' : 'Lost'}
    </span>
  )
}
