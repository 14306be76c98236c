// The card game with large views. Small ones would take the whole run to fill the view cache, which looks like a leak.
import { type State, view as smallView } from '../play/rules.ts'

export { reduce } from '../play/rules.ts'

const PADDING = 'x'.repeat(8_000)

export function view(state: State, userId: string) {
  return { ...smallView(state, userId), padding: PADDING }
}
