// @ts-check
/**
 * @typedef {{ userId: string, hand: string[], misses: number, isOpen?: boolean, skips?: number }} Seat
 * @typedef {{ seats: Seat[], deck: string[], pile: string[], suit: string, turn: string }} Table
 * @typedef {Table & { deadlineMs: number, last?: { userId: string, action: string } }} State
 * @typedef {'draw' | { card: string, suit?: string }} Move
 * @typedef {{ type: 'played', userId: string, card: string }} Played
 * @typedef {{ type: 'drew', userId: string, count: number }} Drew
 * @typedef {{ type: 'received', cards: string[] }} Received
 * @typedef {Played | Drew | Received} LogEntry
 * @typedef {import('gamemesh').RulesLogEntry<LogEntry>[]} Log
 * @typedef {import('gamemesh').RulesContext} Context
 * @typedef {import('gamemesh').RulesOutcome<State, { winner: string }, LogEntry>} Outcome
 */
const TURN_MS = 20_000
const REPLACEMENT_MS = 60_000
const HAND_SIZE = 5
const MAX_MISSES = 3
const MAX_PENALTY_CARDS = 3
const SUITS = ['spades', 'hearts', 'clubs', 'diamonds']
const RANKS = '2 3 4 5 6 7 8 9 10 J Q K A'.split(' ')
const CARDS = SUITS.flatMap((suit) => RANKS.map((rank) => `${rank} of ${suit}`))
const NO_SEAT = { error: 'You have no seat.' }

/** @type {(state: State | null, event: import('gamemesh').RulesEvent, context: Context) => Outcome} */
export function reduce(state, event, context) {
  // Only the `start` event has no state.
  if (state === null) return onStart(context)

  switch (event.type) {
    case 'join':
      return onJoin(state, event.userId, context)
    case 'leave':
      return onLeave(state, event.userId, context)
    case 'move':
      return onMove(state, event.userId, event.move, context)
    case 'timer':
      return onTimer(state, context)
    default:
      return { state }
  }
}

/**
 * Players receive only this, so it must never contain another hand.
 * @param {State} state
 * @param {string} me
 */
export function view(state, me) {
  const { pile, suit, deadlineMs, last } = state
  const turn = isPaused(state) ? null : state.turn
  const seats = seatsAfter(state, me)
  const own = seats.pop()

  const hand = CARDS.filter((card) => own?.hand.includes(card))
  const playable = hand.filter((card) => turn === me && fits(state, card))
  const opponents = seats.map((seat) => ({
    userId: seat.userId,
    isOpen: seat.isOpen,
    cards: seat.hand.length,
  }))
  return { hand, playable, opponents, top: pile[0] ?? '', suit, turn, deadlineMs, last }
}

/**
 * `gamemesh playtest` chooses from these moves. Drawing is always legal, but games would drag on if players drew at random.
 * @type {(seen: ReturnType<typeof view>, me: string) => Move[]}
 */
export function moves({ turn, playable }, me) {
  if (turn !== me) return []
  if (playable.length === 0) return ['draw']

  return playable.flatMap((card) => (rankOf(card) === '8' ? SUITS.map((suit) => ({ card, suit })) : { card }))
}

/** @type {(context: Context) => Outcome} */
function onStart(context) {
  /** @type {State} */
  const state = { seats: [], deck: [...CARDS], pile: [], suit: '', turn: '', deadlineMs: 0 }
  for (const { userId } of context.players) addSeat(state, userId, context)

  drawInto(state, state.pile, 1, context)
  state.suit = suitOf(state.pile[0])

  passTurn(state, context)
  return keepPlaying(state)
}

/** @type {(state: State, userId: string, context: Context) => Outcome} */
function onJoin(state, userId, context) {
  const wasPaused = isPaused(state)
  const openSeat = seatOf(state, userId) ?? state.seats.find((seat) => seat.isOpen)
  const log = openSeat ? takeSeat(state, openSeat, userId, context) : []
  if (!openSeat) addSeat(state, userId, context)
  state.last = { userId, action: 'joined the game' }

  // A player who joins a running game must not give the current player more time.
  if (wasPaused) restartClock(state, context)
  return keepPlaying(state, log)
}

/** @type {(state: State, userId: string, context: Context) => Outcome} */
function onLeave(state, userId, context) {
  const seat = seatOf(state, userId)
  if (!seat) return NO_SEAT

  seat.isOpen = true
  seat.skips = userId === state.turn ? 1 : 0
  state.last = { userId, action: 'left the game' }

  if (userId === state.turn) passTurn(state, context)
  else if (isPaused(state)) restartClock(state, context)
  return keepPlaying(state)
}

/** @type {(state: State, userId: string, move: unknown, context: Context) => Outcome} */
function onMove(state, userId, move, context) {
  const seat = seatOf(state, userId)
  if (!seat) return NO_SEAT
  if (userId !== state.turn || isPaused(state)) return { error: 'It is not your turn.' }

  // If the move is rejected, Gamemesh discards this change.
  seat.misses = 0
  return move === 'draw' ? drawCard(state, seat, context) : playCard(state, seat, move, context)
}

/** @type {(state: State, context: Context) => Outcome} */
function onTimer(state, context) {
  const userId = state.turn
  const seat = seatOf(state, userId)
  if (!seat) return NO_SEAT
  if (isPaused(state)) return { state, result: { winner: userId } }

  const log = deal(state, seat, 1, context)
  seat.misses += 1
  seat.isOpen = seat.misses >= MAX_MISSES
  const action = seat.isOpen ? `missed ${MAX_MISSES} turns and lost the seat` : 'ran out of time'
  state.last = { userId, action }

  passTurn(state, context)
  return { ...keepPlaying(state, log), remove: seat.isOpen ? [userId] : [] }
}

/** @type {(state: State, seat: Seat, context: Context) => Outcome} */
function drawCard(state, seat, context) {
  const log = deal(state, seat, 1, context)
  state.last = { userId: seat.userId, action: 'drew a card' }

  passTurn(state, context)
  return keepPlaying(state, log)
}

/** @type {(state: State, seat: Seat, move: unknown, context: Context) => Outcome} */
function playCard(state, { userId, hand }, move, context) {
  // A modified page can send any JSON value, so nothing about the move is trusted.
  const { card, suit } = Object(move)
  if (!hand.includes(card) || !fits(state, card)) return { error: 'You cannot play that card.' }
  const rank = rankOf(card)
  if (rank === '8' && !SUITS.includes(suit)) return { error: 'Choose a suit.' }

  hand.splice(hand.indexOf(card), 1)
  state.pile.unshift(card)
  state.suit = rank === '8' ? suit : suitOf(card)
  state.last = { userId, action: `played the ${card}` }
  /** @type {Log} */
  const log = [{ data: { type: 'played', userId, card } }]
  if (hand.length === 0) return { state, log, result: { winner: userId } }

  const next = nextSeat(state)
  if (rank === '2' && next) log.push(...deal(state, next, 2, context))
  if (rank === 'Q') passTurn(state, context)

  passTurn(state, context)
  return keepPlaying(state, log)
}

/** @type {(state: State, log?: Log) => Outcome} */
function keepPlaying(state, log = []) {
  return {
    state,
    log,
    turn: isPaused(state) ? [] : [state.turn],
    timerAtMs: state.deadlineMs,
    backfill: state.seats.some((seat) => seat.isOpen),
  }
}

/** @type {(state: State, userId: string, context: Context) => void} */
function addSeat(state, userId, context) {
  const seat = { userId, hand: [], misses: 0 }
  drawInto(state, seat.hand, HAND_SIZE, context)
  state.seats.push(seat)
}

/**
 * A skipped turn costs a card, as a pass does. Otherwise, a player could pass for free by leaving and rejoining.
 * @type {(state: State, seat: Seat, userId: string, context: Context) => Log}
 */
function takeSeat(state, seat, userId, context) {
  const penalty = Math.min(seat.skips ?? 0, MAX_PENALTY_CARDS)
  Object.assign(seat, { userId, misses: 0, skips: 0, isOpen: false })
  return deal(state, seat, penalty, context)
}

/**
 * Everyone learns how many cards the player drew, but only that player learns which.
 * @type {(state: State, seat: Seat, count: number, context: Context) => Log}
 */
function deal(state, { userId, hand }, count, context) {
  const sizeBefore = hand.length
  drawInto(state, hand, count, context)
  const cards = hand.slice(sizeBefore)
  if (cards.length === 0) return []

  return [
    { data: { type: 'drew', userId, count: cards.length } },
    { data: { type: 'received', cards }, to: [userId] },
  ]
}

/**
 * Moves random cards from the deck to `target`. The pile refills an empty deck, but keeps its top card.
 * @type {(state: State, target: string[], count: number, context: Context) => void}
 */
function drawInto(state, target, count, { random }) {
  for (let drawn = 0; drawn < count; drawn++) {
    if (state.deck.length === 0) state.deck = state.pile.splice(1)

    const index = Math.floor(random() * state.deck.length)
    const [card] = state.deck.splice(index, 1)
    if (card) target.push(card)
  }
}

/** @type {(state: State, context: Context) => void} */
function passTurn(state, context) {
  for (const seat of seatsAfter(state, state.turn)) {
    if (!seat.isOpen) break
    seat.skips = (seat.skips ?? 0) + 1
  }

  state.turn = nextSeat(state)?.userId ?? ''
  restartClock(state, context)
}

/** @type {(state: State, context: Context) => void} */
function restartClock(state, { nowMs }) {
  state.deadlineMs = nowMs + (isPaused(state) ? REPLACEMENT_MS : TURN_MS)
}

/** @type {(state: State) => boolean} */
function isPaused({ seats }) {
  return seats.filter((seat) => !seat.isOpen).length < 2
}

/** @type {(state: State, userId: string) => Seat | undefined} */
function seatOf({ seats }, userId) {
  return seats.find((seat) => seat.userId === userId)
}

/** @type {(state: State) => Seat | undefined} */
function nextSeat(state) {
  return seatsAfter(state, state.turn).find((seat) => !seat.isOpen)
}

/**
 * Lists the seats clockwise, ending with this player's.
 * @type {(state: State, userId: string) => Seat[]}
 */
function seatsAfter({ seats }, userId) {
  const next = seats.findIndex((seat) => seat.userId === userId) + 1
  return [...seats.slice(next), ...seats.slice(0, next)]
}

/** @type {(state: State, card: string) => boolean} */
function fits({ pile, suit }, card) {
  const rank = rankOf(card)
  return rank === '8' || rank === rankOf(pile[0]) || suitOf(card) === suit
}

function rankOf(card = '') {
  return card.split(' of ')[0] ?? ''
}

function suitOf(card = '') {
  return card.split(' of ')[1] ?? ''
}
