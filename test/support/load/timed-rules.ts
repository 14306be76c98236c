// The rules of a game in which two players take timed turns. The state records everything that the benchmark checks.
import type { RulesContext, RulesEvent, RulesOutcome } from '#src/backend/index.ts'

export const TURN_MS = 15_000

export interface State {
  /** The first player has the even turns. */
  readonly players: readonly string[]
  readonly turnStartedAtMs: number
  /** The finished turns, with the time that a chess clock charged for each. */
  readonly turns: readonly { readonly chargedMs: number; readonly isLost: boolean }[]
  readonly moveIds: readonly number[]
}

export interface Move {
  readonly id: number
  readonly turn: number
  /** Replaces `TURN_MS` for the opponent's next turn. */
  readonly nextTurnMs?: number
}

export function reduce(
  state: State | null,
  event: RulesEvent,
  { players, nowMs }: RulesContext,
): RulesOutcome<State> {
  if (!state) {
    const userIds = players.map(({ userId }) => userId).sort()
    return startTurn({ players: userIds, turns: [], moveIds: [] }, nowMs)
  }
  if (event.type === 'timer') return finishTurn(state, nowMs, true)
  if (event.type === 'leave') return { state, result: { loser: event.userId } }
  if (event.type !== 'move') return { state }

  const { id, turn, nextTurnMs } = event.move as Move
  if (state.players[turn % 2] !== event.userId) return { error: 'That turn is not yours.' }

  // A move for a finished turn is recorded too. Rejecting it would hide a move that is applied twice.
  const next = { ...state, moveIds: [...state.moveIds, id] }
  return turn === state.turns.length ? finishTurn(next, nowMs, false, nextTurnMs) : { state: next }
}

export function view(state: State): State {
  return state
}

function finishTurn(state: State, nowMs: number, isLost: boolean, nextTurnMs?: number): RulesOutcome<State> {
  const turn = { chargedMs: nowMs - state.turnStartedAtMs, isLost }
  return startTurn({ ...state, turns: [...state.turns, turn] }, nowMs, nextTurnMs)
}

function startTurn(
  state: Omit<State, 'turnStartedAtMs'>,
  nowMs: number,
  turnMs = TURN_MS,
): RulesOutcome<State> {
  return { state: { ...state, turnStartedAtMs: nowMs }, timerAtMs: nowMs + turnMs }
}
