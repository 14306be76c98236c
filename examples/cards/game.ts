import type { GameSession } from '@gamemesh/client'
import { afterAnimations } from './animations.ts'
import { create, element, elementOf } from './dom.ts'
import { MAX_NAME_LENGTH, nickname } from './names.ts'
import { type Cards, describeServer, startSession } from './player.ts'
import { showRegion } from './region.ts'
import { type Game, nameOf, seating, show, showAway, showError, showMatch, showTable } from './table.ts'

const EARLY_ENDS: Record<string, string> = {
  left: 'You left the game.',
  removed: 'You missed too many turns.',
  expired: 'The game reached its time limit.',
  // The rules always name a winner, so only an operator can finish a game without one.
  finished: 'An operator ended the game.',
}

const nameInput = elementOf(HTMLInputElement, 'name')
const setHash = (hash = '') => history.replaceState(null, '', location.pathname + location.search + hash)
const query = new URLSearchParams(location.search)
let session: GameSession<Cards>
let search = new AbortController()

function showLobby({ host = '', rematchOf }: Game) {
  const { me, players } = seating
  const rows = players.map(({ userId }) => {
    const row = create('li', {}, { userId, isHost: userId === host && !rematchOf })
    row.append(create('bdi', { textContent: nameOf(userId) }))
    return row
  })
  element('players').replaceChildren(...rows)
  element('start').hidden = host !== me
  element('start').toggleAttribute('disabled', players.length < 2)

  if (rematchOf) show('rematch', 'Waiting for a rematch…', 'It starts when everyone has accepted.')
  else
    show(
      'lobby',
      host === me ? 'Invite your friends' : `Waiting for ${nameOf(host)}`,
      'Two to four can play.',
    )
}

/** Keeps the result across a reload. */
function saveResult(match: Game, reason: string, winner: string | undefined, isTimeUp = false) {
  const { me, players } = seating
  const isPlayedOut = reason === 'finished' && winner
  const howWon = isTimeUp ? 'Time ran out, so the fewest cards win.' : ''
  const detail = isPlayedOut ? howWon : (EARLY_ENDS[reason] ?? 'The server could not continue the game.')
  const status = winner === me ? 'You win!' : winner ? `${nameOf(winner)} wins` : 'Game over'

  sessionStorage['result'] = JSON.stringify({ status, detail, players, table: winner && match.state })
}

function showResultOrHome() {
  const saved = JSON.parse(sessionStorage['result'] ?? 'null')
  if (!saved) return show('home', 'Be the first to run out of cards', 'Match the suit or the rank.')

  seating.players = saved.players
  if (saved.table) showTable(saved.table)
  show(saved.table ? 'result' : 'home', saved.status, saved.detail)
}

function showRematchOffer(userIds: readonly string[]) {
  if (document.body.dataset['screen'] !== 'result') return

  const names = new Intl.ListFormat('en').format(userIds.map(nameOf))
  element('detail').textContent = names && `${names} ${userIds.length > 1 ? 'want' : 'wants'} a rematch.`
}

function run(match: Game) {
  const url = new URL(`#${match.code}`, location.href).href
  const copyLink = () => navigator.clipboard.writeText(url).then(() => 'The invite link is copied.')
  const share = async () => (navigator.share ? navigator.share({ url }).then(() => '') : copyLink())
  element('invite').onclick = async () => (element('detail').textContent = await share().catch(() => url))
  element('invite').hidden = !match.code
  Object.assign(element('code'), { href: url, textContent: match.code })
  element('start').onclick = () => match.start().catch(showError)
  element('leave').onclick = () => match.leave().catch(showError)
  element('withdraw').onclick = element('leave').onclick
  element('rematch').onclick = () => match.rematch().catch(showError)
  setHash(match.code && `#${match.code}`)

  const stopShowing = showMatch(match, session.userId)
  match.on('roster', (roster) => {
    seating.players = roster.players
    if (match.status === 'lobby') showLobby(match)
    showAway(match)
  })
  match.on('ended', ({ reason, result }) => {
    stopShowing()
    setHash()
    // A player who withdraws from a rematch returns to the previous result.
    const isWithdrawal = match.rematchOf && !match.state
    if (!isWithdrawal) saveResult(match, reason, result?.winner, result?.isTimeUp)
    element('rematch').hidden = !isWithdrawal && match.players.length - match.left.length < 2
    afterAnimations(showResultOrHome)
  })
  match.on('rematch', ({ userIds }) => afterAnimations(() => showRematchOffer(userIds)))
}

function changeName() {
  sessionStorage['name'] = nameInput.value
  if (session.match?.status === 'lobby')
    session.match.updateLobby({ profile: { name: nameInput.value } }).catch(showError)
}

// The hash says what the player wants, so a reload resumes it: #new, #quick, or the code of an invite link.
function route() {
  search.abort()
  if (session.match) return
  const target = location.hash.slice(1)
  if (!target) return showResultOrHome()
  sessionStorage.removeItem('result')
  if (target === 'quick')
    show('searching', 'Looking for players…', 'If no one joins in a few seconds, you play the computer.')
  else show('searching', 'Finding your seat…')
  const { signal } = (search = new AbortController())
  const fail = (error: Error) => {
    if (signal.aborted) return
    setHash()
    show('home', 'You could not join', error.message)
  }

  const options = { signal, profile: { name: nameInput.value } }
  if (target === 'quick') session.play('cards', options).catch(fail)
  else if (target === 'new') session.createLobby('cards', options).catch(fail)
  else session.joinLobby(target, options).catch(fail)
}

async function playOnline() {
  const region = query.get('region')
  const server = await describeServer()
  session = await startSession(new URL('.', location.href).href, server, region ? { region } : {})
  seating.me = session.userId

  nameInput.value = sessionStorage['name'] ?? ''
  nameInput.placeholder = nickname(session.userId)
  nameInput.maxLength = MAX_NAME_LENGTH
  nameInput.onchange = changeName

  showRegion(session, server)
  session.on('ended', () => showError(new Error('The session has ended. Reload the page.')))
  session.on('match', run)
  addEventListener('hashchange', route)
  route()
}

addEventListener('error', ({ error }) => showError(error))

// Pass and play needs no session, and an online game downloads neither the rules nor the engine.
const playerCount = Number(query.get('players'))
if ([2, 3, 4].includes(playerCount))
  import('./pass-and-play.ts').then(({ passAndPlay }) => passAndPlay(playerCount)).catch(showError)
else playOnline().catch(showError)
