import { useMatch } from '@gamemesh/client/react'
import { QRCodeSVG } from 'qrcode.react'
import { Messages } from './chat.tsx'
import { Headline, Members, SeatLabel } from './room-parts.tsx'
import type { RoomProps, Session } from './types.ts'

const showError = (error: Error) => alert(error.message)

export function OpenRoom({ session }: { session: Session }) {
  // The TV starts the match alone, so that the rules run the waiting room and its chat.
  async function open() {
    const room = await session.createLobby('room')
    await room.start()
  }

  return (
    <main className="menu">
      <h1>Moles</h1>
      <p>Everyone knows the secret word, except two moles. Find them before they fool you twice.</p>
      <button onClick={() => void open().catch(showError)}>Open a room</button>
    </main>
  )
}

export function Tv({ session, room, isConnected }: RoomProps) {
  const { state: view, ended } = useMatch(room)
  if (!view || ended) return <OpenRoom session={session} />

  const link = `${location.origin}/room/${room.code}`
  return (
    <main className="room">
      <section className="stage">
        <Headline room={room} view={view} isConnected={isConnected} />
        {view.game && !view.game.winner ? (
          <ul className="seats">
            {view.game.seats.map((seat) => (
              <li key={seat.userId} data-dimmed={seat.isOut} data-marked={seat.hasVoted}>
                <SeatLabel seat={seat} />
              </li>
            ))}
          </ul>
        ) : (
          <Members view={view} />
        )}
      </section>

      <section className="invitation">
        <a href={link} target="_blank">
          <QRCodeSVG value={link} marginSize={3} title="Join this room" />
        </a>
        <p>Join at {location.host}</p>
        <p className="code">{room.code}</p>
        <Messages room={room} />
        <button
          className="quiet"
          onClick={() => confirm('Close the room for everyone?') && void room.leave().catch(showError)}
        >
          Close the room
        </button>
      </section>
    </main>
  )
}
