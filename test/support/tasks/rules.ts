// A game in which each move and each answer says what the rules return.
import type { RulesContext, RulesEvent, RulesOutcome } from '#src/backend/index.ts'

export interface Plan {
  readonly task?: unknown
  readonly timerMs?: number
  readonly result?: string
  readonly error?: string
  readonly throws?: true
}

/** Lists the timers, and the tasks whose answers were applied. */
export type State = readonly unknown[]

export function reduce(
  state: State | null,
  event: RulesEvent,
  { players, nowMs }: RulesContext,
): RulesOutcome<State> {
  if (!state) return { state: [], task: players[0]?.data }
  if (event.type === 'timer') return { state: [...state, 'timer'], task: null }
  if (event.type !== 'move' && event.type !== 'answer') return { state }

  const { task, timerMs, result, error, throws }: Plan = Object(
    event.type === 'move' ? event.move : event.answer,
  )
  if (throws) throw new Error('a bug in the rules')
  if (error) return { error }

  const next = event.type === 'answer' ? [...state, event.task] : state
  return { state: next, task, result, timerAtMs: timerMs && nowMs + timerMs }
}

export const view = (state: State) => state
