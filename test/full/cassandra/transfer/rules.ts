// The timed game of the benchmarks, which ends here after a few turns.
import { reduce as reduceTurn } from '#support/load/timed-rules.ts'

export { view } from '#support/load/timed-rules.ts'

export const TURNS = 6

export const reduce: typeof reduceTurn = (...args) => {
  const outcome = reduceTurn(...args)
  if (!('state' in outcome) || outcome.state.turns.length < TURNS) return outcome
  return { ...outcome, result: { lostTurns: outcome.state.turns.filter(({ isLost }) => isLost).length } }
}
