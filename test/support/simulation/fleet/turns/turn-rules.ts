import type { Rules } from '#src/backend/matches/rules/rules.ts'

export const TURN_MS = 15_000

export interface TurnState {
  readonly turn: number
  readonly mover: string | undefined
  /** The type and the match time of the event that began the turn. */
  readonly event: string
  readonly nowMs: number
}

/** The players take turns forever. A move is the number of its turn. */
export const TURN_RULES: Rules<TurnState, number, TurnState> = {
  reduce(state, event, { players, nowMs }) {
    if (event.type === 'move' && event.move !== state?.turn) return { error: 'The turn is over.' }

    const turn = (state?.turn ?? 0) + 1
    const mover = players[turn % players.length]?.userId
    return { state: { turn, mover, event: event.type, nowMs }, timerAtMs: nowMs + TURN_MS }
  },
  view: (state) => state,
}
