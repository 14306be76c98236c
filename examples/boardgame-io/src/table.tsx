// Connects boardgame.io's own client to a match. Only the `multiplayer` option differs from original/main.tsx.
import type { GameSession, Match } from '@gamemesh/client'
import { gamemeshTransport } from '@gamemesh/client/boardgame-io'
import { useMatch, useMatchTime } from '@gamemesh/client/react'
import { Client } from 'boardgame.io/react'
import { useMemo } from 'react'
import { game } from '../game.ts'
import type * as rules from '../rules.ts'
import { Board } from './board.tsx'

export interface TableProps {
  match: Match<typeof rules>
  /** An offline game has no session. */
  session?: GameSession<typeof rules>
  isConnected?: boolean
  onClose: () => void
}

export function Table({ match, session, isConnected = true, onClose }: TableProps) {
  const { state, ended } = useMatch(match)
  // `Client` returns a new component each time, which would reset the board on every render.
  const Game = useMemo(
    () => Client({ game, board: Board, debug: false, multiplayer: gamemeshTransport(match, { session }) }),
    [match, session],
  )
  const leave = () => void match.leave().then(onClose, (error: Error) => alert(error.message))
  // The board always names a winner, but a match can also be aborted, or expire.
  const hasNoWinner = ended && ended.reason !== 'left' && !Object(state?.ctx.gameover).winner

  return (
    <>
      {hasNoWinner ? (
        <p role="status">The match ended early, so nobody wins.</p>
      ) : (
        state && <Game matchID={match.id} playerID={state.playerID} />
      )}
      {ended ? (
        <button onClick={onClose}>Back to the menu</button>
      ) : (
        <footer>
          <Countdown match={match} isConnected={isConnected} />
          <button className="quiet" onClick={leave}>
            Leave
          </button>
        </footer>
      )}
    </>
  )
}

/** The turn timer belongs to Gamemesh, so the board knows nothing about it. */
function Countdown({ match, isConnected }: { match: Match<typeof rules>; isConnected: boolean }) {
  const deadlineMs = useMatch(match).state?.deadlineMs
  const nowMs = useMatchTime(match, isConnected)

  if (!deadlineMs || nowMs === undefined) return null
  return <p role="timer">{Math.max(0, Math.round((deadlineMs - nowMs) / 1000))} s left</p>
}
