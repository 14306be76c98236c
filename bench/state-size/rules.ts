// A trading card game whose state has a given size.
// Each card has its own text, and a player sees just under half of them.
import type { RulesContext, RulesEvent, RulesOutcome } from '../../src/backend/index.ts'

const WORDS =
  `when enters play deal damage to target creature player draw a card gain life until end of turn each opponent
  discards destroy exile return your hand graveyard search library for put onto battlefield tapped sacrifice another counter
  spell unless its controller pays create token with flying if you control three or more artifacts attacks blocks`.split(
    /\s+/,
  )
const NAMES = 'Ancient Ember Storm Grave Silver Thorn Tide Iron Warden Drake Seer Golem Knight Hydra'.split(
  ' ',
)
const ZONES = ['hand', 'board', 'graveyard', 'exile']
const VISIBLE_SHARE = 0.47
const TURN_MS = 600_000
/** Leaves room for the turn, and for the fields that moves change. */
const SPARE_BYTES = 200

type Card = ReturnType<typeof createCard>

interface State {
  turn: number
  readonly cards: Card[]
}

/** One draw gives all of the card's fields, because each draw is an HMAC. */
function createCard(draw: number) {
  let seed = Math.ceil(draw * 2_000_000_000)
  const below = (limit: number) => (seed = (seed * 48_271) % 2_147_483_647) % limit
  const pick = (list: readonly string[]) => list[below(list.length)]

  return {
    id: below(2 ** 31).toString(36),
    name: `${pick(NAMES)} ${pick(NAMES)}`,
    text: Array.from({ length: 6 + below(10) }, () => pick(WORDS)).join(' '),
    cost: below(9),
    owner: below(2),
    zone: pick(ZONES),
    power: below(9),
    toughness: below(9),
    damage: 0,
    isTapped: below(2) === 0,
  }
}

function deal(stateKib: number, random: () => number): State {
  const cards: Card[] = []
  for (let bytes = SPARE_BYTES; ;) {
    const card = createCard(random())
    bytes += JSON.stringify(card).length + 1
    if (bytes > stateKib * 1024) return { turn: 0, cards }
    cards.push(card)
  }
}

export function createRules(stateKib: number) {
  function reduce(
    state: State | null,
    event: RulesEvent,
    { nowMs, random }: RulesContext,
  ): RulesOutcome<State> {
    const timerAtMs = nowMs + TURN_MS
    if (!state) return { state: deal(stateKib, random), timerAtMs }
    if (event.type !== 'move') return { state }

    const card = state.cards[Math.floor(random() * state.cards.length)]
    if (card) Object.assign(card, { isTapped: !card.isTapped, damage: state.turn % 10 })
    state.turn++
    return { state, timerAtMs }
  }

  const view = ({ turn, cards }: State) => ({ turn, cards: cards.slice(0, cards.length * VISIBLE_SHARE) })
  return { reduce, view }
}
