import { connect, loginAsGuest } from '@gamemesh/client'
import { type ReactNode, StrictMode } from 'react'
import { createRoot } from 'react-dom/client'
import type * as rules from '../rules.ts'
import { describeError } from './errors.ts'
import { followRematches } from './follow-rematches.ts'
import { seat, watchedId } from './links.ts'
import { OfflineSwitch } from './offline/offline-switch.tsx'
import { PlayerApp } from './player-app.tsx'
import { Failure } from './screens/failure.tsx'
import { SpectatorApp } from './spectator-app.tsx'
import type { WatchedMatch } from './types.ts'
import { Connecting } from './ui/page.tsx'

const root = createRoot(document.body)
const show = (app: ReactNode) =>
  root.render(
    <StrictMode>
      <OfflineSwitch>{app}</OfflineSwitch>
    </StrictMode>,
  )
const watch = (match: WatchedMatch) => show(<SpectatorApp key={match.id} match={match} />)

async function start() {
  const guest = await loginAsGuest(location.origin, { key: String(seat) })
  if (!watchedId) return show(<PlayerApp login={guest} />)

  const client = await connect(location.origin, { token: guest.token })
  const match = await client.spectate<typeof rules>(watchedId)
  watch(match)
  await followRematches(client, match, watch)
}

show(<Connecting />)
start().catch((error) => show(<Failure message={describeError(error)} />))
