// The card game of the `play` benchmark. Its view also names the next player, as the view of a real game would.
import { type State, view as handView } from '../play/rules.ts'

export { reduce } from '../play/rules.ts'

export function view(state: State, userId: string) {
  return { ...handView(state, userId), next: state.players[state.turn % 2] }
}
