// Shows where the session is, and explains a failover. The client reconnects by itself, so a game needs none of this.
import type { GameSession } from '@gamemesh/client'
import { element } from './dom.ts'
import type { Cards, Server } from './player.ts'

export function showRegion(session: GameSession<Cards>, server: Server) {
  /** The region that the session was in when its connection last broke. */
  let lostRegion: string | undefined

  const showLabel = () => (element('connection').textContent = `Region: ${session.region}`)
  const showNotice = (text: string, kind: 'hint' | 'failover') => {
    element('notice').textContent = text
    element('notice').dataset['kind'] = kind
  }
  const showHint = () => {
    // The console cannot kill the main server, which hosts sessions only if no region is left.
    const canKill = server.has_demo && session.region !== 'main'
    showNotice(canKill ? `To test a failover, kill region ${session.region} in the console.` : '', 'hint')
  }

  session.on('connection', ({ status }) => {
    const wasLive = document.body.dataset['connection'] === 'live'
    document.body.dataset['connection'] = status
    if (status === 'live') return showLabel()

    element('connection').textContent = 'Reconnecting…'
    if (!wasLive) return

    // Another server takes the player at once, but needs a few seconds to confirm that the region has failed.
    lostRegion = session.region
    showNotice(`The connection to region ${lostRegion} was interrupted. Your game is saved.`, 'failover')
  })
  session.on('moved', ({ from, to, pausedMs }) => {
    showLabel()
    // A session also moves without a failure, for example when an operator drains its region.
    const hasFailed = from === lostRegion && pausedMs > 0
    if (hasFailed) showNotice(`Region ${from} failed. Your game continues in region ${to}.`, 'failover')
    else showHint()
  })
  session.on('match', showHint)
}
