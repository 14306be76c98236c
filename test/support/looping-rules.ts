// A rules module for tests. A move names the step that loops forever from then on, or is an ordinary `count`.
import type { RulesContext, RulesEvent, RulesOutcome } from '#src/backend/index.ts'

export type Step = 'move' | 'timer' | 'view'

interface State {
  readonly count: number
  readonly loopsIn?: Step
}

export function reduce(state: State | null, event: RulesEvent, { nowMs }: RulesContext): RulesOutcome<State> {
  // These early returns also check that `RulesEvent` narrows.
  if (event.type === 'start' || state === null) return { state: { count: 0 } }
  if (event.type === 'timer') return loop()
  if (event.type === 'join') return { state }
  if (event.type !== 'move') return { state }

  if (event.move === 'count') return { state: { ...state, count: state.count + 1 } }
  if (event.move === 'move') return loop()
  return {
    state: { ...state, loopsIn: event.move as Step },
    timerAtMs: event.move === 'timer' ? nowMs : null,
  }
}

export function view({ count, loopsIn }: State): number {
  return loopsIn === 'view' ? loop() : count
}

function loop(): never {
  for (;;);
}
