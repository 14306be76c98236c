import type { Match, StateOf } from '@gamemesh/client'
import { afterAnimations, animate } from './animations.ts'
import { create, createCard, element, elementOf } from './dom.ts'
import { displayName, MAX_NAME_LENGTH, nickname } from './names.ts'
import { type Cards, startSession } from './player.ts'
import type * as rules from './rules.js'

type Game = Match<Cards>
type View = StateOf<Cards>
type Screen = 'home' | 'searching' | 'lobby' | 'game' | 'result' | 'rematch'

/** The players of the game on the screen. */
let players: Game['players'] = []
const nameOf = (userId: string) => (userId === me ? 'You' : displayName(userId, players))

const suitDialog = elementOf(HTMLDialogElement, 'suits')
const nameInput = elementOf(HTMLInputElement, 'name')
const showError = (error: Error & { code?: string }) =>
  error.code === 'match_ended' || (element('detail').textContent = error.message)
const setHash = (hash = '') => history.replaceState(null, '', location.pathname + location.search + hash)
let search = new AbortController()

function show(screen: Screen, status: string, detail = '') {
  document.body.dataset['screen'] = screen
  element('status').textContent = status
  element('detail').textContent = detail
}

function showAway() {
  for (const seat of document.querySelectorAll<HTMLElement>('[data-user-id]')) {
    const isAway = session.match?.away.includes(seat.dataset['userId'] ?? '')
    seat.querySelector('.away')?.remove()
    if (isAway) seat.append(create('small', { className: 'away', textContent: 'Away' }))
  }
}

/** Without `play`, the cards are disabled. */
function showTable({ hand, playable, opponents, top, suit, turn }: View, play?: (card: string) => unknown) {
  const seats = opponents.map(({ userId, cards, isOpen = false }) => {
    const ariaCurrent = String(!!play && userId === turn)
    const seat = create('li', { ariaCurrent }, { userId, isOpen })
    if (isOpen) seat.append(create('small', { textContent: 'Open seat' }))
    seat.append(create('bdi', { textContent: nameOf(userId) }))
    seat.append(create('span', { textContent: cards, role: 'img', ariaLabel: `Cards: ${cards}` }, { cards }))
    return seat
  })
  const cards = hand.map((card) =>
    createCard('button', card, { disabled: !play || !playable.includes(card), onclick: () => play?.(card) }),
  )
  element('opponents').replaceChildren(...seats)
  element('hand').replaceChildren(...cards)
  element('pile').replaceChildren(createCard('span', top, { role: 'img', ariaLabel: `Top card: ${top}` }))
  element('suit').dataset['suit'] = suit
  element('suit').ariaLabel = `Suit to follow: ${suit}`
  element('draw').toggleAttribute('disabled', !play || turn !== me)
  if (!play || turn !== me) suitDialog.close('')
}

function showGame(view: View, play?: (card: string) => unknown) {
  const { turn, last } = view
  const status = turn === me ? 'Your turn' : `${nameOf(turn)}’s turn`
  show('game', status, last ? `${nameOf(last.userId)} ${last.action}.` : 'Match the suit or the rank.')
  showTable(view, play)
  showAway()
}

function showLobby({ host = '', rematchOf }: Game) {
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
function saveResult(match: Game, reason: string, winner: string | undefined) {
  const cause =
    { left: 'You left the game.', removed: 'You missed too many turns.' }[reason] ?? 'The game expired.'
  const status = winner === me ? 'You win!' : winner ? `${nameOf(winner)} wins` : cause

  sessionStorage['result'] = JSON.stringify({ status, players, table: winner && match.state })
}

function showResultOrHome() {
  const saved = JSON.parse(sessionStorage['result'] ?? 'null')
  if (!saved) return show('home', 'Be the first to run out of cards', 'Match the suit or the rank.')

  players = saved.players
  if (saved.table) showTable(saved.table)
  show(saved.table ? 'result' : 'home', saved.status)
}

function showRematchOffer(userIds: readonly string[]) {
  if (document.body.dataset['screen'] !== 'result') return

  const names = new Intl.ListFormat('en').format(userIds.map(nameOf))
  element('detail').textContent = names && `${names} ${userIds.length > 1 ? 'want' : 'wants'} a rematch.`
}

function run(match: Game) {
  const move = (next: rules.Move) =>
    match.move(next).catch((error) => afterAnimations(() => showError(error)))
  const play = (card: string) => {
    if (!card.startsWith('8')) return move({ card })
    suitDialog.returnValue = ''
    suitDialog.onclose = () => suitDialog.returnValue && move({ card, suit: suitDialog.returnValue })
    return suitDialog.showModal()
  }
  const url = new URL(`#${match.code}`, location.href).href
  const copyLink = () => navigator.clipboard.writeText(url).then(() => 'The invite link is copied.')
  const share = async () => (navigator.share ? navigator.share({ url }).then(() => '') : copyLink())
  element('invite').onclick = async () => (element('detail').textContent = await share().catch(() => url))
  element('invite').hidden = !match.code
  Object.assign(element('code'), { href: url, textContent: match.code })
  element('draw').onclick = () => move('draw')
  element('start').onclick = () => match.start().catch(showError)
  element('leave').onclick = () => match.leave().catch(showError)
  element('withdraw').onclick = element('leave').onclick
  element('rematch').onclick = () => match.rematch().catch(showError)
  setHash(match.code && `#${match.code}`)
  const timer = setInterval(() => {
    element('timer').setAttribute('value', String((match.state?.deadlineMs ?? 0) - (match.nowMs() ?? 0)))
  }, 100)

  match.on('roster', (roster) => {
    players = roster.players
    if (match.status === 'lobby') showLobby(match)
    showAway()
  })
  const stopAnimating = match.on('log', ({ data }) => animate(data, me))
  match.on('change', ({ state }) => {
    const isWaiting = match.pendingMoves.length > 0
    if (state) afterAnimations(() => showGame(state, isWaiting ? undefined : play))
  })
  match.on('ended', ({ reason, result }) => {
    clearInterval(timer)
    stopAnimating()
    setHash()
    // A player who withdraws from a rematch returns to the previous result.
    const isWithdrawal = match.rematchOf && !match.state
    if (!isWithdrawal) saveResult(match, reason, result?.winner)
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
  show('searching', target === 'quick' ? 'Looking for players…' : 'Finding your seat…')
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

addEventListener('error', ({ error }) => showError(error))
const region = new URLSearchParams(location.search).get('region')
const session = await startSession(new URL('.', location.href).href, region ? { region } : {})
const me = session.userId

nameInput.value = sessionStorage['name'] ?? ''
nameInput.placeholder = nickname(me)
nameInput.maxLength = MAX_NAME_LENGTH
nameInput.onchange = changeName

const showRegion = () => (element('connection').textContent = `Region: ${session.region}`)
session.on('connection', ({ status }) => {
  document.body.dataset['connection'] = status
  if (status === 'live') showRegion()
  else element('connection').textContent = 'Reconnecting…'
})
session.on('moved', showRegion)
session.on('ended', () => showError(new Error('The session has ended. Reload the page.')))
session.on('match', run)
addEventListener('hashchange', route)
route()
