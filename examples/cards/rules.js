// @ts-check
/**
 * @typedef {{ userId: string, hand: string[], misses: number, isOpen?: boolean }} Seat
 * @typedef {{ seats: Seat[], deck: string[], pile: string[], suit: string, turn: string }} Table
 * @typedef {Table & { deadlineMs: number, last?: { userId: string, action: string } }} State
 * @typedef {'draw' | { card: string, suit?: string }} Move
 */
const TURN_MS = 20_000
const REPLACEMENT_MS = 60_000
const HAND_SIZE = 5
const MAX_MISSES = 3
const SUITS = ['spades', 'hearts', 'clubs', 'diamonds']
const RANKS = '2 3 4 5 6 7 8 9 10 J Q K A'.split(' ')
const CARDS = SUITS.flatMap((suit) => RANKS.map((rank) => `${rank} of ${suit}`))

const rankOf = (card = '') => card.split(' of ')[0] ?? ''
const suitOf = (card = '') => card.split(' of ')[1] ?? ''
/** @type {(state: State, card: string) => boolean} */
const fits = ({ pile, suit }, card) => suitOf(card) === suit || ['8', rankOf(pile[0])].includes(rankOf(card))
const isPaused = (/** @type {State} */ { seats }) => seats.filter((seat) => !seat.isOpen).length < 2

/** Lists the seats clockwise, ending with this player's. @param {State} state @param {string} userId */
function seatsAfter({ seats }, userId) {
  const next = seats.findIndex((seat) => seat.userId === userId) + 1
  return [...seats.slice(next), ...seats.slice(0, next)]
}

/** @type {import('gamemesh').Rules<State, Move>['reduce']} */
export function reduce(state, event, { players, nowMs, random }) {
  state ??= { seats: [], deck: [...CARDS], pile: [], suit: '', turn: '', deadlineMs: 0 }
  const { seats, deck, pile } = state
  const draw = (/** @type {number} */ count) =>
    Array.from({ length: count }).flatMap(() => {
      if (deck.length === 0) deck.push(...pile.splice(1))
      return deck.splice(Math.floor(random() * deck.length), 1)
    })
  const deal = (/** @type {string} */ userId) => seats.push({ userId, hand: draw(HAND_SIZE), misses: 0 })
  const nextSeat = () => seatsAfter(state, state.turn).find((seat) => !seat.isOpen)
  const passTurn = () => (state.turn = nextSeat()?.userId ?? '')
  const userId = 'userId' in event ? event.userId : state.turn
  const seat = seats.find((other) => other.userId === userId)
  const [previousTurn, wasPaused] = [state.turn, isPaused(state)]
  const report = (/** @type {string} */ action) => (state.last = { userId, action })

  if (event.type === 'start') {
    for (const player of players) deal(player.userId)
    pile.push(...draw(1))
    state.suit = suitOf(pile[0])
    passTurn()
  } else if (event.type === 'join') {
    const openSeat = seat ?? seats.find((other) => other.isOpen)
    if (openSeat) Object.assign(openSeat, { userId, misses: 0, isOpen: false })
    else deal(userId)
    report('joined the game')
  } else if (!seat) {
    return { error: 'You have no seat.' }
  } else if (event.type === 'leave') {
    seat.isOpen = true
    report('left the game')
    if (userId === state.turn) passTurn()
  } else if (event.type === 'move') {
    if (userId !== state.turn || wasPaused) return { error: 'It is not your turn.' }
    // A modified page can send any JSON value, so nothing about the move is trusted.
    const { card, suit } = Object(event.move)
    if (event.move === 'draw') seat.hand.push(...draw(1))
    else if (!seat.hand.includes(card) || !fits(state, card)) return { error: 'You cannot play that card.' }
    else if (rankOf(card) === '8' && !SUITS.includes(suit)) return { error: 'Choose a suit.' }
    else pile.unshift(...seat.hand.splice(seat.hand.indexOf(card), 1))
    if (card) state.suit = rankOf(card) === '8' ? suit : suitOf(card)
    seat.misses = 0
    report(card ? `played the ${card}` : 'drew a card')
    if (card && seat.hand.length === 0) return { state, result: { winner: userId } }
    if (rankOf(card) === '2') nextSeat()?.hand.push(...draw(2))
    if (rankOf(card) === 'Q') passTurn()
    passTurn()
  } else {
    if (wasPaused) return { state, result: { winner: userId } }
    seat.hand.push(...draw(1))
    seat.isOpen = ++seat.misses >= MAX_MISSES
    report(seat.isOpen ? `missed ${MAX_MISSES} turns and lost the seat` : 'ran out of time')
    passTurn()
  }
  // A player who joins or leaves must not give the current player more time.
  if (event.type === 'move' || state.turn !== previousTurn || isPaused(state) !== wasPaused)
    state.deadlineMs = nowMs + (isPaused(state) ? REPLACEMENT_MS : TURN_MS)
  const remove = event.type === 'timer' && seat?.isOpen ? [userId] : []
  return { state, timerAtMs: state.deadlineMs, remove, backfill: seats.some(({ isOpen }) => isOpen) }
}

/** Players receive only this, so it must never contain another hand. @param {State} state @param {string} me */
export function view(state, me) {
  const { pile, suit, deadlineMs, last } = state
  const turn = isPaused(state) ? null : state.turn
  const seats = seatsAfter(state, me)
  const own = seats.pop()
  const hand = CARDS.filter((card) => own?.hand.includes(card))
  const playable = hand.filter((card) => turn === me && fits(state, card))
  const opponents = seats.map(({ userId, isOpen, hand: { length } }) => ({ userId, isOpen, cards: length }))
  return { hand, playable, opponents, top: pile[0] ?? '', suit, turn, deadlineMs, last }
}
