import { connect, GamemeshError, type GameSession, loginAsGuest, type SessionEvents } from '@gamemesh/client'
import type * as rules from '../rules.ts'
import { findUnseenResult, markSeenAtEnd } from './last-result.ts'
import { showMatch } from './match.ts'
import { startMode } from './modes.ts'
import { element, showConnection, showError, showScreen } from './screen.ts'

const query = new URLSearchParams(location.search)

// A browser keeps one guest for each seat, so /?seat=2 is a second player.
const seat = Number(query.get('seat')) || 1

const search = new AbortController()
let pendingSearch: Promise<unknown> | undefined

async function playOnline() {
  const guest = await loginAsGuest(location.origin, { key: String(seat) })
  const client = await connect(location.origin, { token: guest.token })
  const session = await client.start<typeof rules>(guest.userId)

  session.on('connection', ({ status }) => showConnection(status))
  session.on('ended', ({ reason }) => handleSessionEnd(reason))

  // This event also delivers the match in progress after a reload.
  session.on('match', (match) => showMatch(match, guest.userId))
  session.on('match', (match) => markSeenAtEnd(match, guest.userId))

  element('again').onclick = () => findMatch(session).catch(showError)
  if (!session.match) await welcome(session)
}

/** Shows a result that the player has missed, or else looks for an opponent. */
async function welcome(session: GameSession<typeof rules>) {
  const unseen = await findUnseenResult(session).catch(() => undefined)

  // In a new tab, the match in progress can arrive during that request.
  if (session.match) return
  if (!unseen) return findMatch(session)

  showMatch(unseen, session.userId)
  markSeenAtEnd(unseen, session.userId)
}

async function findMatch(session: GameSession) {
  showScreen('waiting', 'Looking for an opponent…', 'If nobody joins, you play the computer.')

  try {
    pendingSearch = session.play('duel', { signal: search.signal })
    await pendingSearch
  } catch (error) {
    if (search.signal.aborted) return
    if (session.match) return
    if (!(error instanceof GamemeshError)) throw error

    if (error.code === 'ticket_timed_out') await findMatch(session)
    else if (error.code === 'cooldown') await findMatchAfter(error.retryAfterMs, session)
    else throw error
  }
}

/** The server makes a player wait after they resign early or start many matches in a row. */
async function findMatchAfter(delayMs: number, session: GameSession) {
  showScreen('waiting', 'Taking a break…', `The search starts after a wait of ${delayMs / 1000} s.`)
  await new Promise((resolve) => setTimeout(resolve, delayMs))

  // Another tab may have found a match in the meantime.
  if (!session.match) await findMatch(session)
}

async function leaveQueue() {
  search.abort()
  // The search rejects once the server has canceled its ticket.
  await pendingSearch?.catch(() => {})
}

function handleSessionEnd(reason: SessionEvents['ended']['reason']) {
  showConnection('ended')

  // A session ends while a device sleeps or after a restore. A reload starts a new one, and resumes the match.
  if (['expired', 'not_found', 'restored'].includes(reason)) location.reload()
  else showError(new Error('Your session has ended.'))
}

element('next-seat').setAttribute('href', `?seat=${seat + 1}`)
element('retry').onclick = () => location.reload()

startMode(playOnline, leaveQueue).catch(showError)
