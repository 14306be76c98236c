// @ts-check
/**
 * @typedef {{ userId: string, isOpen?: boolean, isAway?: boolean, leftBy?: string }} Owner
 * @typedef {Owner & { hand: string[], misses: number }} Seat
 * @typedef {{ seats: Seat[], deck: string[], pile: string[], suit: string, turn: string }} Table
 * @typedef {{ deadlineMs: number, endsAtMs?: number }} Clock
 * @typedef {Table & Clock & { last?: { userId: string, action: string } }} State
 * @typedef {'draw' | { card: string, suit?: string }} Move
 * @typedef {{ type: 'played', userId: string, card: string }} Played
 * @typedef {{ type: 'drew', userId: string, count: number }} Drew
 * @typedef {{ type: 'received', cards: string[] }} Received
 * @typedef {Played | Drew | Received} LogEntry
 * @typedef {import('gamemesh').RulesLogEntry<LogEntry>[]} Log
 * @typedef {import('gamemesh').RulesContext} Context
 * @typedef {import('gamemesh').RulesOutcome<State, { winner: string, isTimeUp?: boolean }, LogEntry>} Outcome
 */
/** Keep this below the queue's `max_minutes`, or a losing player could stall until the match expires. */
const GAME_MS = 60 * 60_000
/** Even a lone player's turns are timed for this long before the end, so that they cannot sit on an early lead. */
const ENDGAME_MS = 15 * 60_000
const TURN_MS = 20_000
const COMPUTER_TURN_MS = 1_000
const HAND_SIZE = 5
const MAX_MISSES = 3
const SUITS = ['spades', 'hearts', 'clubs', 'diamonds']
const RANKS = '2 3 4 5 6 7 8 9 10 J Q K A'.split(' ')
const CARDS = SUITS.flatMap((suit) => RANKS.map((rank) => `${rank} of ${suit}`))
/** No player can have an ID that starts with this, because a user ID cannot contain a tab. */
const COMPUTER = '\tComputer'
const NO_SEAT = { error: 'You have no seat.' }

/** @type {(state: State | null, event: import('gamemesh').RulesEvent, context: Context) => Outcome} */
export function reduce(state, event, context) {
  // Only the `start` event has no state.
  if (state === null) return onStart(context)

  // A game that was saved by an earlier version of these rules has no end yet.
  state.endsAtMs ??= context.nowMs + GAME_MS
  if (context.nowMs >= state.endsAtMs) return onTimeUp(state)

  switch (event.type) {
    case 'join':
      return onJoin(state, event.userId, context)
    case 'leave':
      return onLeave(state, event.userId)
    case 'away':
    case 'back':
      return onPresence(state, event.userId, event.type === 'away')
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
  const { pile, suit, turn, last, endsAtMs = Infinity } = state
  const deadlineMs = isTimed(state) ? Math.min(state.deadlineMs, endsAtMs) : null
  const own = seatOf(state, me)
  const seats = seatsAfter(state, me).filter((seat) => seat !== own)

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
 * `gamemesh playtest` chooses from these moves.
 * A player who can play may also draw, but games would drag on if players drew at random.
 * @type {(seen: ReturnType<typeof view>, me: string) => Move[]}
 */
export function moves({ turn, playable }, me) {
  if (turn !== me) return []
  if (playable.length === 0) return ['draw']

  return playable.flatMap((card) => (rankOf(card) === '8' ? SUITS.map((suit) => ({ card, suit })) : { card }))
}

/**
 * `gamemesh playtest` looks for ways in which a player could learn where these cards are.
 * @param {State} state
 * @param {string} me
 */
export function secrets({ deck, seats }, me) {
  return [{ in: [deck, ...seats.filter(({ userId }) => userId !== me).map(({ hand }) => hand)] }]
}

/**
 * Chooses the computer's move. It gets a view instead of the state, so it cannot see the other hands.
 * @type {(seen: ReturnType<typeof view>) => Move}
 */
function chooseMove({ hand, playable }) {
  const ordinaryCards = hand.filter((card) => rankOf(card) !== '8')
  const countSuit = (card = '') => ordinaryCards.filter((other) => suitOf(other) === suitOf(card)).length
  const longestSuitFirst = [...ordinaryCards].sort((a, b) => countSuit(b) - countSuit(a))

  // An 8 always fits, so the computer saves it until nothing else does.
  const card = longestSuitFirst.find((other) => playable.includes(other)) ?? playable[0]
  return card ? { card, suit: suitOf(longestSuitFirst[0] ?? card) } : 'draw'
}

/** @type {(context: Context) => Outcome} */
function onStart(context) {
  const endsAtMs = context.nowMs + GAME_MS
  /** @type {State} */
  const state = { seats: [], deck: [...CARDS], pile: [], suit: '', turn: '', deadlineMs: 0, endsAtMs }
  for (const { userId } of context.players) addSeat(state, { userId }, context)
  // A player who found no opponent plays the computer, whose seat stays open for the next player.
  if (state.seats.length === 1) addSeat(state, { userId: COMPUTER, isOpen: true }, context)

  drawInto(state, state.pile, 1, context)
  state.suit = suitOf(state.pile[0])

  passTurn(state, context)
  return keepPlaying(state)
}

/** @type {(state: State, userId: string, context: Context) => Outcome} */
function onJoin(state, userId, context) {
  // A lone player's turn had no time limit, so its countdown starts now.
  if (!isTimed(state) && !isComputersTurn(state)) state.deadlineMs = context.nowMs + TURN_MS

  // A player who returns gets their own hand back, unless someone else has taken it since.
  const openSeats = state.seats.filter(({ isOpen }) => isOpen)
  const seat = openSeats.find(({ leftBy }) => leftBy === userId) ?? openSeats[0]
  if (seat) handOver(state, seat, { userId, isOpen: false })
  else addSeat(state, { userId }, context)

  state.last = { userId, action: 'joined the game' }
  return keepPlaying(state)
}

/** @type {(state: State, userId: string) => Outcome} */
function onLeave(state, userId) {
  const seat = seatOf(state, userId)
  if (!seat) return NO_SEAT

  state.last = { userId, action: 'left the game' }
  return seatComputer(state, seat)
}

/** @type {(state: State, userId: string, isAway: boolean) => Outcome} */
function onPresence(state, userId, isAway) {
  const seat = seatOf(state, userId)
  if (seat) seat.isAway = isAway
  return keepPlaying(state)
}

/** @type {(state: State, userId: string, move: unknown, context: Context) => Outcome} */
function onMove(state, userId, move, context) {
  const seat = seatOf(state, userId)
  if (!seat) return NO_SEAT
  if (userId !== state.turn) return { error: 'It is not your turn.' }

  // If the move is rejected, Gamemesh discards this change.
  seat.misses = 0
  return move === 'draw' ? drawCard(state, seat, context) : playCard(state, seat, move, context)
}

/** @type {(state: State, context: Context) => Outcome} */
function onTimer(state, context) {
  const userId = state.turn
  const seat = seatOf(state, userId)
  if (!seat) return NO_SEAT
  if (seat.isOpen) return onMove(state, userId, chooseMove(view(state, userId)), context)

  const log = deal(state, seat, 1, context)
  seat.misses += 1
  const isOut = seat.misses >= MAX_MISSES
  state.last = { userId, action: isOut ? `missed ${MAX_MISSES} turns and lost the seat` : 'ran out of time' }

  passTurn(state, context)
  return isOut ? { ...seatComputer(state, seat, log), remove: [userId] } : keepPlaying(state, log)
}

/** @type {(state: State) => Outcome} */
function onTimeUp(state) {
  // The player to move comes last, so they cannot win a tie by running out the clock.
  const winner = leaderOf(seatsAfter(state, state.turn))
  state.turn = ''
  state.last = { userId: winner, action: 'had the fewest cards when time ran out' }
  return { state, result: { winner, isTimeUp: true } }
}

/** @type {(state: State, seat: Seat, context: Context) => Outcome} */
function drawCard(state, seat, context) {
  // Without this rule, a losing player could hoard every card that fits, and pass until time runs out.
  const isDeckEmpty = state.deck.length === 0 && state.pile.length === 1
  if (isDeckEmpty && seat.hand.some((card) => fits(state, card)))
    return { error: 'The deck is empty, so you must play a card.' }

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
  const { seats, turn, deadlineMs, endsAtMs = Infinity } = state
  // An untimed game keeps running after its player closes the tab, and nobody wants to join that table.
  const isAnyoneHere = seats.some(({ isOpen, isAway }) => !isOpen && !isAway)
  const backfill = isAnyoneHere && seats.some(({ isOpen }) => isOpen)

  const turnStartMs = deadlineMs - TURN_MS
  if (isComputersTurn(state))
    return { state, log, backfill, turn: [], timerAtMs: Math.min(turnStartMs + COMPUTER_TURN_MS, endsAtMs) }

  const timerAtMs = isTimed(state) ? Math.min(deadlineMs, endsAtMs) : endsAtMs - ENDGAME_MS
  return { state, log, backfill, turn: [turn], timerAtMs }
}

/**
 * A turn has a time limit if another person is waiting for it, or if the game is about to end.
 * @type {(state: State) => boolean}
 */
function isTimed({ seats, deadlineMs, endsAtMs = Infinity }) {
  return seats.filter(({ isOpen }) => !isOpen).length > 1 || deadlineMs > endsAtMs - ENDGAME_MS
}

/** @type {(state: State) => boolean} */
function isComputersTurn(state) {
  return seatOf(state, state.turn)?.isOpen === true
}

/** @type {(state: State, owner: Owner, context: Context) => void} */
function addSeat(state, owner, context) {
  const seat = { ...owner, hand: [], misses: 0 }
  drawInto(state, seat.hand, HAND_SIZE, context)
  state.seats.push(seat)
}

/** @type {(state: State, seat: Seat, log?: Log) => Outcome} */
function seatComputer(state, seat, log = []) {
  const userId = `${COMPUTER} ${state.seats.indexOf(seat) + 1}`
  handOver(state, seat, { userId, isOpen: true, leftBy: seat.userId })
  if (state.seats.some(({ isOpen }) => !isOpen)) return keepPlaying(state, log)

  // Without a result, the match would end as abandoned, and the last player could avoid a loss by leaving.
  return { state, log, result: { winner: leaderOf(state.seats) } }
}

/**
 * Returns the owner of the first seat with the fewest cards.
 * @type {(seats: Seat[]) => string}
 */
function leaderOf(seats) {
  return seats.reduce((best, other) => (other.hand.length < best.hand.length ? other : best)).userId
}

/**
 * The seat keeps its turn and its deadline, so a player gains no time by leaving and rejoining.
 * @type {(state: State, seat: Seat, owner: Owner) => void}
 */
function handOver(state, seat, owner) {
  if (state.turn === seat.userId) state.turn = owner.userId
  Object.assign(seat, owner, { misses: 0, isAway: false })
}

/**
 * Everyone learns how many cards the player drew, but only that player learns which.
 * @type {(state: State, seat: Seat, count: number, context: Context) => Log}
 */
function deal(state, { userId, hand, isOpen }, count, context) {
  const sizeBefore = hand.length
  drawInto(state, hand, count, context)
  const cards = hand.slice(sizeBefore)
  if (cards.length === 0) return []

  /** @type {Log} */
  const log = [{ data: { type: 'drew', userId, count: cards.length } }]
  // A computer is not a member, so it cannot receive an entry.
  if (!isOpen) log.push({ data: { type: 'received', cards }, to: [userId] })
  return log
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
function passTurn(state, { nowMs }) {
  state.turn = nextSeat(state)?.userId ?? ''
  state.deadlineMs = nowMs + TURN_MS
}

/** @type {(state: State, userId: string) => Seat | undefined} */
function seatOf({ seats }, userId) {
  return seats.find((seat) => seat.userId === userId)
}

/** @type {(state: State) => Seat | undefined} */
function nextSeat(state) {
  return seatsAfter(state, state.turn)[0]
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
