import { MAX_RULES_STATE_BYTES } from '#src/backend/matches/match-config.ts'
import type { Rules } from '#src/backend/matches/rules/rules.ts'
import { largeMatchServer } from '#support/backend/large-matches.ts'
import { memoryMatchStore } from '#support/memory-matches.ts'

/** A row escapes the quotes of these cards, so it is larger than its state, as with a real game. */
const CARDS = Array.from({ length: MAX_RULES_STATE_BYTES / 64 - 1 }, () => ({
  zone: 'deck',
  text: '.'.repeat(38),
}))
const LARGEST_VIEW = CARDS.slice(0, CARDS.length / 2)

const view = (state: unknown) => (state === 'small' ? null : LARGEST_VIEW)

/** A state stays small until the move `grow`. The move `large view` enlarges only the view. */
const RULES: Rules = {
  reduce(_state, event) {
    const move = event.type === 'move' ? event.move : 'small'
    if (move === 'illegal') return { error: 'That move is illegal.' }
    if (move === 'log') return { state: 'small', log: [{ data: '.'.repeat(4_000) }] }
    return { state: move === 'grow' ? CARDS : move }
  },
  view,
  spectate: view,
}

/**
 * Counts the bytes of the matches that the server reads. Its `move` is an operator's, so it costs the player nothing.
 */
export function meteredServer() {
  const store = memoryMatchStore()
  const traffic = { readBytes: 0 }
  const read = store.read.bind(store)
  store.read = async (table, ...rest) => {
    const row = await read(table, ...rest)
    if (table === 'matches') traffic.readBytes += row?.data.length ?? 0
    return row
  }
  return { ...largeMatchServer(store, RULES), traffic }
}
