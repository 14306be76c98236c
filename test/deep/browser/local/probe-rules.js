// Each move names one thing that rules can do. The players see its outcome as `seen`.
import { CARD } from './card'
import plainText from './words.txt'
import rawText from './words.txt?raw'

const topLevelNowMs = Date.now()
const savedRandom = Math.random

const MOVES = {
  count: (state) => ({ state: { ...state, count: state.count + 1 } }),
  illegal: (state) => {
    state.count = 99
    return { error: 'No.' }
  },
  context: (state, { players, queue, settings, previousSummary }) =>
    show(state, { players, queue, settings, previousSummary }),
  date: (state, { nowMs }) => show(state, [Date.now() - nowMs, new Date().getTime() - nowMs]),
  temporal: (state, { nowMs }) =>
    show(state, (globalThis.Temporal?.Now.instant().epochMilliseconds ?? nowMs) - nowMs),
  timeZone: (state) => show(state, new Date(0).getHours()),
  locale: (state) => show(state, (1234.5).toLocaleString()),
  topLevelDate: (state) => show(state, topLevelNowMs > 0),
  globals: (state) => show(state, typeof fetch),
  plainText: (state) => show(state, plainText),
  rawText: (state) => show(state, rawText),
  constant: (state) => show(state, CARD.name),
  image: (state) => show(state, CARD.image),

  revealRandom: (_state, { random }) => ({ error: `You would roll ${random()}.` }),
  revealMathRandom: () => ({ error: `You would roll ${Math.random()}.` }),
  revealSavedRandom: () => ({ error: `You would roll ${savedRandom()}.` }),

  throw: () => {
    throw new Error('a planted bug')
  },
  hugeState: (state) => show(state, 'x'.repeat(17_000)),
  setInState: (state) => show(state, new Set([1])),
  misspelledField: (state) => ({ state, timerAt: 5 }),
  misspelledRecipient: (state) => ({ state, log: [{ data: 'secret', too: [state.bobId] }] }),
  strangersTurn: (state) => ({ state, turn: ['nobody'] }),
  hugeSummary: (state) => ({ state, summary: 'é'.repeat(150) }),

  log: (state) => ({ state, log: [{ data: 'for Bob', to: [state.bobId] }, { data: 'for all' }] }),
  hugeLog: (state) => ({ state, log: [{ data: 'x'.repeat(5_000) }] }),
  timer: (state, { nowMs }) => ({ state, timerAtMs: nowMs }),
  timerInAnHour: (state, { nowMs }) => ({ state, timerAtMs: nowMs + 3_600_000 }),
  task: (state) => ({ state, task: 20 }),
  removeBob: (state) => ({ state, remove: [state.bobId] }),
  finish: (state) => ({ state, summary: { wins: 1 }, result: { winner: 'ann' } }),
}

export function reduce(state, event, context) {
  if (event.type === 'start') {
    const [annId, bobId] = context.players.map(({ userId }) => userId)
    return { state: { count: 0, seen: null, bobId }, turn: [annId] }
  }
  return event.type === 'move' ? MOVES[event.move](state, context) : show(state, event)
}

export function view({ count, seen }, userId) {
  return { count, seen, viewer: userId }
}

function show(state, seen) {
  return { state: { ...state, seen } }
}
