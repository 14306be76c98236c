// Draws a match. Nothing here knows whether it runs on a server or in this page.
import type { Match, StateOf } from '@gamemesh/client'
import { afterAnimations, animate } from './animations.ts'
import { create, createCard, element, elementOf } from './dom.ts'
import { displayName } from './names.ts'
import type { Cards } from './player.ts'
import type * as rules from './rules.js'

export type Game = Match<Cards>
type View = StateOf<Cards>
type Screen = 'home' | 'searching' | 'lobby' | 'game' | 'result' | 'rematch' | 'covered'

/** Who is looking at the screen, and the players of the game on it. */
export const seating: { me: string; players: Game['players'] } = { me: '', players: [] }
export const nameOf = (userId: string) =>
  userId === seating.me ? 'You' : displayName(userId, seating.players)

const suitDialog = elementOf(HTMLDialogElement, 'suits')
export const showError = (error: Error & { code?: string }) =>
  error.code === 'match_ended' || (element('detail').textContent = error.message)

export function show(screen: Screen, status: string, detail = '') {
  document.body.dataset['screen'] = screen
  element('status').textContent = status
  element('detail').textContent = detail
}

export function showAway({ away }: Game) {
  for (const seat of document.querySelectorAll<HTMLElement>('[data-user-id]')) {
    const isAway = away.includes(seat.dataset['userId'] ?? '')
    seat.querySelector('.away')?.remove()
    if (isAway) seat.append(create('small', { className: 'away', textContent: 'Away' }))
  }
}

/** Without `play`, the cards are disabled. */
export function showTable(
  { hand, playable, opponents, top, suit, turn }: View,
  play?: (card: string) => unknown,
) {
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
  element('draw').toggleAttribute('disabled', !play || turn !== seating.me)
  if (!play || turn !== seating.me) suitDialog.close('')
}

function showGame(view: View, play?: (card: string) => unknown) {
  const { turn, last } = view
  const status = turn === seating.me ? 'Your turn' : `${nameOf(turn)}’s turn`
  show('game', status, last ? `${nameOf(last.userId)} ${last.action}.` : 'Match the suit or the rank.')
  showTable(view, play)
}

/** Removes the cards instead of hiding them, so that they are nowhere in the page. */
export function removeHand() {
  element('hand').replaceChildren()
  element('draw').toggleAttribute('disabled', true)
  suitDialog.close('')
}

/** Returns a function that stops the countdown. */
export function showCountdown(match: Game): () => void {
  const timer = setInterval(() => {
    const deadlineMs = match.state?.deadlineMs
    element('timer').style.visibility = deadlineMs ? '' : 'hidden'
    if (deadlineMs) element('timer').setAttribute('value', String(deadlineMs - (match.nowMs() ?? 0)))
  }, 100)
  return () => clearInterval(timer)
}

/** Shows the match to this player, and sends their moves. Returns a function that stops following it. */
export function showMatch(match: Game, me: string): () => void {
  const move = (next: rules.Move) =>
    match.move(next).catch((error) => afterAnimations(() => showError(error)))
  const play = (card: string) => {
    if (!card.startsWith('8')) return move({ card })
    suitDialog.returnValue = ''
    suitDialog.onclose = () => suitDialog.returnValue && move({ card, suit: suitDialog.returnValue })
    return suitDialog.showModal()
  }
  element('draw').onclick = () => move('draw')
  seating.me = me

  const stopCountdown = showCountdown(match)
  const stopAnimating = match.on('log', ({ data }) => animate(data, me))
  const stopDrawing = match.on('change', ({ state }) => {
    if (!state) return

    const isWaiting = match.pendingMoves.length > 0
    afterAnimations(() => {
      showGame(state, isWaiting ? undefined : play)
      showAway(match)
    })
  })

  return () => {
    stopCountdown()
    stopAnimating()
    stopDrawing()
  }
}
