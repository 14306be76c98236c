import { connect, loginAsGuest } from '@gamemesh/client'
import { StrictMode } from 'react'
import { createRoot } from 'react-dom/client'
import type * as rules from '../rules.ts'
import { describeError } from './errors.ts'
import { seat, watchedId } from './links.ts'
import { PlayerApp } from './player-app.tsx'
import { Failure } from './screens/failure.tsx'
import { SpectatorApp } from './spectator-app.tsx'
import { Page } from './ui/page.tsx'

async function connectApp() {
  const guest = await loginAsGuest(location.origin, { key: String(seat) })
  const client = await connect(location.origin, { token: guest.token })

  if (watchedId) return <SpectatorApp match={await client.spectate<typeof rules>(watchedId)} />
  return <PlayerApp session={await client.start<typeof rules>(guest.userId)} />
}

const root = createRoot(document.body)
root.render(
  <Page connection="connecting">
    <div className="spinner" />
  </Page>,
)

const app = await connectApp().catch((error) => <Failure message={describeError(error)} />)
root.render(<StrictMode>{app}</StrictMode>)
