import { useGuest, useSession } from '@gamemesh/client/react'
import { StrictMode } from 'react'
import { createRoot } from 'react-dom/client'
import { Join } from './join.tsx'
import { Phone } from './phone.tsx'
import { OpenRoom, Tv } from './tv.tsx'
import type { Rules } from './types.ts'

const isTv = location.pathname.split('/')[1] === 'tv'
// A browser keeps one guest for each key, so one laptop can be the TV and every phone.
const guestKey = isTv ? 'tv' : new URLSearchParams(location.search).get('seat')

function App() {
  const login = useGuest(location.origin, { key: guestKey })
  const { status, session, match: room, retry } = useSession<Rules>(location.origin, login.guest)

  if (login.error || status === 'failed')
    return (
      <main className="menu">
        <h1>No connection</h1>
        <button onClick={login.error ? login.retry : retry}>Try again</button>
      </main>
    )
  if (!session) return <main className="menu">Connecting…</main>

  const [RoomScreen, EntryScreen] = isTv ? [Tv, OpenRoom] : [Phone, Join]
  return (
    <>
      {status === 'reconnecting' && <aside role="status">Reconnecting…</aside>}
      {room ? (
        <RoomScreen key={room.id} session={session} room={room} isConnected={status !== 'reconnecting'} />
      ) : (
        <EntryScreen session={session} />
      )}
    </>
  )
}

document.documentElement.className = isTv ? 'tv' : 'phone'
createRoot(document.body).render(
  <StrictMode>
    <App />
  </StrictMode>,
)
