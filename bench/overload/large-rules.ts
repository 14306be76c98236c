// The timed game with a large state. The players do not see the padding, so it loads only the server and the store.
import type { RulesContext, RulesEvent, RulesOutcome } from '../../src/backend/index.ts'
import * as timed from '../../test/support/load/timed-rules.ts'

type State = timed.State & { readonly padding?: string }

export function createRules(stateKib: number) {
  return {
    reduce(state: State | null, event: RulesEvent, context: RulesContext): RulesOutcome<State> {
      const outcome = timed.reduce(state, event, context)
      // The timed rules copy the padding into every later state.
      if (state || !('state' in outcome)) return outcome
      return { ...outcome, state: { ...outcome.state, padding: 'x'.repeat(stateKib * 1024) } }
    },

    view: (state: State): State => ({ ...state, padding: '' }),
  }
}
