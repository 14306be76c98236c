// An ordinary boardgame.io board. It uses only the props that boardgame.io's client passes to it.
import type { BoardProps } from 'boardgame.io/react'
import { type Gem, GEMS, POINTS, scoreOf, type State } from '../game.ts'
import './board.css'

export function Board({ G, ctx, moves, playerID, isActive, isConnected, matchData }: BoardProps<State>) {
  // A spectator has no hand, and watches from the first seat.
  const player = playerID ? G.players[playerID] : undefined
  const [near, far] = playerID === '1' ? ['1', '0'] : ['0', '1']
  const nameOf = (id: string) => matchData?.[Number(id)]?.name || `Player ${Number(id) + 1}`
  const canBid = isActive && player?.bid === null

  function status() {
    if (ctx.gameover)
      return ctx.gameover.winner === playerID ? 'You win!' : `${nameOf(ctx.gameover.winner)} wins.`
    if (!isConnected) return 'Reconnecting…'
    if (canBid) return 'Choose your bid.'
    return player ? `You bid ${player.bid}. Waiting for ${nameOf(far)}…` : 'The players are bidding.'
  }

  function activityOf(id: string) {
    if (ctx.gameover) return ''
    if (matchData?.[Number(id)]?.isConnected === false) return 'Away'
    return ctx.activePlayers?.[id] ? 'Thinking…' : 'Has bid'
  }

  return (
    <div className="board">
      <ul className="players" aria-label="Players">
        {[near, far].map((id) => (
          <li key={id}>
            <b>{nameOf(id)}</b>
            <strong>{scoreOf(G, id)}</strong>
            <small>{activityOf(id)}</small>
          </li>
        ))}
      </ul>

      <div className="sale">
        {G.gem && (
          <>
            <GemIcon key={G.gem} gem={G.gem} />
            <p>
              The {G.gem} is worth {POINTS[G.gem]}.
            </p>
          </>
        )}
        <p role="status">{status()}</p>
      </div>

      <div className="hand" role="group" aria-label="Your cards">
        {player?.hand.map((card) => (
          <button key={card} disabled={!canBid} onClick={() => moves.bid(card, G.gem)}>
            {card}
          </button>
        ))}
      </div>

      <ol className="rounds" aria-label="Rounds">
        {G.rounds.map(({ gem, bids, winner }) => (
          <li key={gem}>
            <GemIcon gem={gem} />
            {[near, far].map((id) => (
              <span key={id} title={nameOf(id)} data-won={id === winner}>
                {bids[id]}
              </span>
            ))}
          </li>
        ))}
        {GEMS.slice(G.rounds.length).map((_, index) => (
          <li key={index} aria-hidden />
        ))}
      </ol>
    </div>
  )
}

function GemIcon({ gem }: { gem: Gem }) {
  return (
    <svg className={`gem ${gem}`} viewBox="0 0 64 56" role="img" aria-label={gem}>
      <path d="M16 2h32l14 18-30 34L2 20z" fill="currentColor" />
      <path d="M16 2h16L20 20H2zM20 20h24L32 54z" fill="white" opacity="0.35" />
      <path d="M48 2l14 18-30 34 12-34z" opacity="0.15" />
      <text x="32" y="32">
        {POINTS[gem]}
      </text>
    </svg>
  )
}
