// A card game for two, in which a move swaps a card with the deck. Every measured system runs these functions.
import type { RulesContext, RulesEvent, RulesOutcome } from '../../src/backend/index.ts'

export const HAND_SIZE = 7
/** A timer is always pending, but fires during a measurement only if a move shortens it. */
const TURN_MS = 600_000
export const LOG_ENTRY_BYTES = 150
const LOG_ENTRY = { data: { text: '.'.repeat(LOG_ENTRY_BYTES - '{"text":""}'.length) } }

export interface State {
  turn: number
  /** The first player has the even turns. */
  readonly players: readonly string[]
  readonly hands: readonly string[][]
  readonly deck: string[]
}

export interface Move {
  readonly card: number
  readonly endsMatch?: boolean
  readonly nextTurnMs?: number
  /** How many entries the move logs. The default is none. */
  readonly logEntries?: number
}

export type View = ReturnType<typeof view>

export function deal(players: readonly string[]): State {
  const deck = Array.from({ length: 52 }, (_, index) => `card ${index}`)
  return { turn: 0, players, hands: players.map(() => deck.splice(0, HAND_SIZE)), deck }
}

/** Changes the state in place. Returns false if the move is out of turn. */
export function playCard(state: State, userId: string, { card }: Move): boolean {
  const seat = state.turn % 2
  const hand = state.hands[seat]
  if (!hand || state.players[seat] !== userId) return false

  state.deck.push(...hand.splice(card, 1, ...state.deck.splice(0, 1)))
  state.turn++
  return true
}

export function reduce(
  state: State | null,
  event: RulesEvent,
  { players, nowMs }: RulesContext,
): RulesOutcome<State> {
  const timerAtMs = nowMs + TURN_MS
  if (!state) return { state: deal(players.map(({ userId }) => userId).sort()), timerAtMs }
  if (event.type === 'timer') return { state: { ...state, turn: state.turn + 1 }, timerAtMs }
  if (event.type !== 'move') return { state }

  const move = event.move as Move
  if (!playCard(state, event.userId, move)) return { error: 'It is not your turn.' }
  if (move.endsMatch) return { state, result: { winner: event.userId } }

  const log = move.logEntries ? Array.from({ length: move.logEntries }, () => LOG_ENTRY) : undefined
  return { state, timerAtMs: nowMs + (move.nextTurnMs ?? TURN_MS), log }
}

export function view({ turn, players, hands, deck }: State, userId: string) {
  return { turn, hand: hands[players.indexOf(userId)], top: deck.at(-1) }
}
