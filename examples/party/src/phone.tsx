import { useMatch } from '@gamemesh/client/react'
import type { View } from '../rules.ts'
import { Chat } from './chat.tsx'
import { Join, linkedCode } from './join.tsx'
import { Headline, Members, SeatLabel } from './room-parts.tsx'
import type { Room, RoomProps } from './types.ts'
import { useRequest } from './use-request.tsx'

export function Phone({ session, room, isConnected }: RoomProps) {
  const { state: view, ended } = useMatch(room)
  const { send, alert } = useRequest()
  const isLinkedRoom = (linkedCode() ?? room.code) === room.code

  if (ended && !isLinkedRoom) return <Join session={session} />
  if (ended)
    return (
      <Join
        session={session}
        notice={ended.result ? 'The room has closed.' : 'You are no longer in the room.'}
      />
    )
  if (!view || !isLinkedRoom)
    return <Join session={session} notice="If you join this room, you leave your current one." />

  const game = view.game?.winner ? null : view.game
  return (
    <main className="room">
      <nav>
        <strong>{view.members.find(({ userId }) => userId === session.userId)?.name}</strong>
        <button className="quiet" onClick={() => confirm('Leave the room?') && send(room.leave())}>
          Leave
        </button>
      </nav>
      {alert}
      <Headline room={room} view={view} isConnected={isConnected} />
      {game ? (
        <Ballot key={view.round} room={room} game={game} round={view.round} myId={session.userId} />
      ) : (
        <WaitingRoom room={room} view={view} />
      )}
      <Chat room={room} canWhisper={game?.myRole === 'mole'} />
    </main>
  )
}

function WaitingRoom({ room, view }: { room: Room; view: View }) {
  const { send, isPending, alert } = useRequest()

  return (
    <>
      <Members view={view} />
      <button
        disabled={!view.canDeal || isPending}
        onClick={() => send(room.move({ type: 'deal', round: view.round }))}
      >
        {view.game ? 'Play again' : 'Start the game'}
      </button>
      {alert}
    </>
  )
}

interface BallotProps {
  room: Room
  game: NonNullable<View['game']>
  round: number
  myId: string
}

function Ballot({ room, game, round, myId }: BallotProps) {
  const { pendingMoves } = useMatch(room)
  const { send, alert } = useRequest()
  const me = game.seats.find(({ userId }) => userId === myId)
  if (!me) return <p className="card">You will play in the next game.</p>

  // A vote shows at once, even while the phone reconnects.
  const { suspectId } = pendingMoves.filter((move) => move.type === 'vote').at(-1) ?? me
  return (
    <>
      <p className="card">
        {game.word ? 'The secret word is' : 'Pretend to know the word.'}{' '}
        <strong>{game.word ?? 'You are a mole'}</strong>
      </p>
      <h2>{me.isOut ? 'You are out of this game' : 'Who is a mole?'}</h2>
      <div className="seats">
        {game.seats
          .filter((seat) => seat !== me)
          .map((seat) => (
            <button
              key={seat.userId}
              disabled={me.isOut || seat.isOut}
              aria-pressed={seat.userId === suspectId}
              onClick={() => send(room.move({ type: 'vote', round, suspectId: seat.userId }))}
            >
              <SeatLabel seat={seat} />
            </button>
          ))}
      </div>
      {alert}
    </>
  )
}
