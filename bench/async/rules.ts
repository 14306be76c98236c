// The card game of the `play` benchmark, with three days per move.
import type { RulesContext, RulesEvent, RulesOutcome } from '../../src/backend/index.ts'
import { reduce as reduceLive, type State } from '../play/rules.ts'

export { view } from '../play/rules.ts'

export const TURN_MS = 3 * 24 * 3_600_000

/** The host's ticket data can shorten the first turn. */
export interface TicketData {
  readonly firstTurnMs: number
}

export function reduce(
  previous: State | null,
  event: RulesEvent,
  context: RulesContext,
): RulesOutcome<State> {
  const outcome = reduceLive(previous, event, context)
  if ('error' in outcome) return outcome

  const { state, result } = outcome
  const summary = { turn: state.turn }
  if (event.type === 'start') {
    const data = context.players[0]?.data as TicketData | null
    // The first turn sends no notification, so that a measurement can begin right after the start.
    return { state, summary, timerAtMs: context.nowMs + (data?.firstTurnMs ?? TURN_MS) }
  }

  const turn = state.players.filter((_, seat) => seat === state.turn % 2)
  return { state, result, summary, turn, timerAtMs: context.nowMs + TURN_MS }
}
