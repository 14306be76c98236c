// What both the TV and the phones show.
import { useMatchTime } from '@gamemesh/client/react'
import { MIN_PLAYERS } from '../limits.ts'
import type { View } from '../rules.ts'
import type { Room } from './types.ts'

interface Props {
  room: Room
  view: View
  isConnected: boolean
}

export function Headline(props: Props) {
  const { game } = props.view
  if (!game) return <h1>Who is playing?</h1>

  if (game.winner) {
    const moles = game.seats.filter(({ role }) => role === 'mole').map(({ name }) => name)
    return (
      <header>
        <h1>{game.winner === 'mole' ? 'The moles win!' : 'The crew wins!'}</h1>
        <p>
          {game.announcement} The moles were <b>{moles.join(' and ')}</b>, and the word was <b>{game.word}</b>
          .
        </p>
      </header>
    )
  }

  return (
    <header>
      <h1>Topic: {game.topic}</h1>
      <Countdown {...props} />
      <p aria-live="polite">
        {game.announcement} {game.missesLeft === 1 && <b>One more miss, and the moles win.</b>}
      </p>
    </header>
  )
}

function Countdown({ room, view, isConnected }: Props) {
  const nowMs = useMatchTime(room, isConnected) ?? view.deadlineMs
  const seconds = Math.max(0, Math.round((view.deadlineMs - nowMs) / 1_000))
  return (
    <div role="timer" data-dimmed={!isConnected}>
      {seconds}
    </div>
  )
}

export function Members({ view: { members } }: { view: View }) {
  const missing = MIN_PLAYERS - members.filter(({ isAway }) => !isAway).length

  return (
    <>
      <ul className="seats">
        {members.map(({ userId, name, isAway }) => (
          <li key={userId} data-dimmed={isAway}>
            <strong>{name}</strong> <small>{isAway ? 'Away' : 'Here'}</small>
          </li>
        ))}
      </ul>
      <p>{missing > 0 ? `Waiting for ${missing} more…` : 'Anyone can start the game from their phone.'}</p>
    </>
  )
}

export function SeatLabel({ seat }: { seat: NonNullable<View['game']>['seats'][number] }) {
  const activity = seat.hasVoted ? 'Voted' : 'Thinking…'

  return (
    <>
      <strong>{seat.name}</strong>{' '}
      <small>
        {seat.role === 'mole' && 'Mole · '}
        {seat.isOut ? 'Out' : activity}
      </small>
    </>
  )
}
