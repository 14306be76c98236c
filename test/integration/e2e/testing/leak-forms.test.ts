// How the leak check handles each way to write a card, a hand and a choice. Each game here has one or two moves.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from '@jest/globals'
import { LeakError } from '#src/testing/leaks/leak-error.ts'
import { loadTestRules, type TestRules } from '#src/testing/load-rules.ts'
import { TestMatch } from '#src/testing/test-match.ts'

const folder = mkdtempSync(join(tmpdir(), 'gamemesh-leak-forms-'))
afterAll(() => rmSync(folder, { recursive: true }))

/** Returns a function that starts the game, lets Bob make his moves, and runs the check. */
function game(name: string, source: string) {
  let rules: TestRules | undefined
  return (settings: unknown, ...moves: unknown[]) => {
    const path = join(folder, `${name}.js`)
    if (!rules) writeFileSync(path, source)
    rules ??= loadTestRules(path)

    const match = new TestMatch(rules, { players: ['ann', 'bob'], settings })
    for (const move of moves) match.move('bob', move)
    return (samples = 150) => match.assertNoLeak(samples)
  }
}

describe('a drawn card', () => {
  const play = game(
    'draw',
    `
const CARDS = {
  string: (suit, rank) => suit + rank,
  number: (suit, rank) => 'CDH'.indexOf(suit) * 3 + rank,
  object: (suit, rank) => ({ suit, rank }),
  'object with an ID': (suit, rank) => ({ id: 'CDH'.indexOf(suit) * 3 + rank, suit, rank }),
  'nested object': (suit, rank) => ({ face: { suit: { name: suit }, rank } }),
  tuple: (suit, rank) => [suit, rank],
}
const HANDS = {
  array: (cards) => cards,
  'sorted array': (cards) => cards.map((card) => JSON.stringify(card)).sort().map((json) => JSON.parse(json)),
  'map by slot': (cards) => Object.fromEntries(cards.map((card, slot) => ['slot' + slot, card])),
  'map by card': (cards) => Object.fromEntries(cards.map((card) => [card.id ?? card, card])),
  set: (cards) => Object.fromEntries(cards.map((card) => [card, true])),
}

export function reduce(state, event, { settings: { card = 'object', hand = 'array', shows } }) {
  if (!state) {
    const deck = [...'CDH'].flatMap((suit) => [2, 0, 1].map((rank) => CARDS[card](suit, rank)))
    return { state: { hand: HANDS[hand]([...deck.splice(0, 1), deck.pop()]), deck, shown: null } }
  }

  const held = hand === 'set' ? Object.keys(state.hand) : Object.values(state.hand)
  const [drawn] = state.deck.splice(3, 1)
  state.shown = { copy: drawn, fields: { type: 'drew', ...drawn }, text: drawn.rank + ' of ' + drawn.suit, suit: drawn.suit }[shows] ?? null
  state.hand = HANDS[hand]([...held, drawn])
  return { state }
}

export const view = ({ hand, shown }, me) => ({ shown, handSize: Object.keys(hand).length, hand: me === 'bob' ? hand : null })
export const secrets = ({ deck, hand }, me) => (me === 'ann' ? [{ in: [deck, hand] }] : [])`,
  )

  const forms = [
    { card: 'string', hand: 'array' },
    { card: 'number', hand: 'array' },
    { card: 'object', hand: 'array' },
    { card: 'nested object', hand: 'array' },
    { card: 'tuple', hand: 'map by slot' },
    { card: 'object', hand: 'sorted array' },
    { card: 'object with an ID', hand: 'map by card' },
    { card: 'string', hand: 'map by card' },
    { card: 'string', hand: 'set' },
  ]

  it.each(forms)('[LEAK-2570] leaks through a stored copy: $card, $hand', (form) => {
    expect(play({ ...form, shows: 'copy' }, 'draw')).toThrow(
      /ann can learn a secret.*state\.hand.*view\.shown/s,
    )
  })

  it.each(forms)('[LEAK-2570] raises no alarm without that copy: $card, $hand', (form) => {
    expect(() => play(form, 'draw')(30)).not.toThrow()
  })

  it.each(['fields', 'text'])('[LEAK-2570] leaks through its %s', (shows) => {
    expect(play({ shows }, 'draw')).toThrow('view.shown')
  })

  it.each(['array', 'sorted array'])('[LEAK-1903] may have its suit announced: %s', (hand) => {
    expect(play({ hand, shows: 'suit' }, 'draw')).not.toThrow()
  })
})

describe('a random number', () => {
  const play = game(
    'random',
    `
export function reduce(state, event, { settings: { earlierDraws = 0, revealsCard, firstRole = 'seer', dealsAtStart }, random }) {
  if (!state && !dealsAtStart) return { state: { role: firstRole, hand: [1, 2], copy: null } }

  for (let count = 0; count < earlierDraws; count++) random()
  const role = random() < 0.5 ? 'wolf' : 'seer'
  return { state: { role, hand: [1, 2].slice(revealsCard ? 1 : 0), copy: role } }
}

export const view = ({ copy }) => ({ copy })
export const secrets = (state) => [{ in: [state], keys: ['role'], values: ['wolf', 'seer'] }, { in: [state.hand] }]`,
  )

  it('[LEAK-2630] leaks through a stored copy after a shuffle of two decks', () => {
    expect(() => play({ earlierDraws: 108 }, 'deal')(1_000)).toThrow(/If state\.role is.*view\.copy/)
  })

  it("[LEAK-2630] of the start leaks in a playtest's extra samples, although its first one changes another draw", () => {
    const findsLeak = (earlierDraws: number) => {
      try {
        play({ earlierDraws, dealsAtStart: true })(1)
        return false
      } catch (error) {
        return error instanceof LeakError
      }
    }
    // With 5 to 10 draws, one sample finds the leak in about 7% of the games, and ten samples in half of them.
    expect([4, 5, 6, 7, 8, 9].filter(findsLeak).length).toBeGreaterThanOrEqual(3)
  })

  // One of these two cases draws the role that it already had. Its only visible effect is then the revealed card.
  it.each(['wolf', 'seer'])('[LEAK-2630] leaks while the event reveals a card of a %s', (firstRole) => {
    expect(play({ revealsCard: true, firstRole }, 'deal')).toThrow(/If state\.role is.*view\.copy/)
  })
})

describe('a choice', () => {
  const play = game(
    'choice',
    `
const UNITS = { tank: 'land', jeep: 'land', boat: 'sea', sub: 'sea' }
const cellsOf = ({ x, y }) => ['abc'[x] + y, 'abc'[x] + (y + 1)]
const SPOTS = [0, 1, 2].flatMap((x) => [0, 1].map((y) => ({ x, y })))

export function reduce(state, { move }, { settings: shows }) {
  if (!state) return { state: { hand: ['tank', 'boat'], deck: ['jeep', 'sub'], board: [], ship: null, shown: null } }

  if (move.unit) {
    if (!state.hand.includes(move.unit)) return { error: 'You do not have that unit.' }
    state.board = state.hand.splice(state.hand.indexOf(move.unit), 1)
    return { state: { ...state, shown: UNITS[move.unit] } }
  }

  state.ship = cellsOf(move)
  state.shown = { 'a copy of the move': move, 'the stored cells': state.ship, 'the column': move.x }[shows] ?? move.flag
  return { state, log: [{ data: shows === 'the log' ? move : { flag: move.flag } }] }
}

export const view = ({ hand, shown }, me) => ({ shown, hand: me === 'bob' ? hand : [] })

export const moves = ({ hand }) => [
  ...hand.map((unit) => ({ unit })),
  ...SPOTS.flatMap((spot) => [{ ...spot, flag: 'red' }, { ...spot, flag: 'black' }]),
]

export const secrets = (state, me) =>
  me === 'ann' ? [{ in: [state], keys: ['ship'], values: SPOTS.map(cellsOf) }, { in: [state.hand, state.deck, state.board] }] : []`,
  )
  const hideShip = { x: 1, y: 0, flag: 'red' }

  it.each(['the log', 'a copy of the move', 'the stored cells'])('[LEAK-2571] leaks through %s', (shows) => {
    expect(play(shows, hideShip)).toThrow(/ann can learn a secret.*If state\.ship is \["b0","b1"\]/s)
  })

  it.each(['the flag', 'the column'])('[LEAK-2571] may show %s on purpose', (shows) => {
    expect(() => play(shows, hideShip)(60)).not.toThrow()
  })

  it("[LEAK-2571] may show a card's kind, even if the hand has only one card of each kind", () => {
    expect(() => play('the kind', { unit: 'tank' })(60)).not.toThrow()
  })
})

describe('other secrets', () => {
  const play = game(
    'other',
    `
const range = (length) => Array.from({ length }, (_, index) => index)

// Like boardgame.io, this draws only one number from the match, so changing that number changes the whole deal.
function dealFromOneSeed(seed) {
  const deck = []
  for (const rank of range(9)) {
    seed = (seed * 16807) % 2147483647
    deck.splice(seed % (rank + 1), 0, { suit: rank % 3, rank: Math.floor(rank / 3) })
  }
  return { mine: deck.splice(0, 4), hand: deck.splice(0, 3), deck }
}

const GAMES = {
  'a copy of the deal': {
    start: (random) => { const deal = dealFromOneSeed(1 + Math.floor(random() * 1e9)); return { ...deal, dealt: deal.hand } },
    view: ({ mine, dealt }) => ({ mine, dealt }),
    secrets: ({ hand, deck }) => [{ in: [hand, deck] }],
  },
  'a card that is shown and shuffled into the deck': {
    start: () => ({ hand: [0, 1, 2, 3, 4], deck: [5, 6], shown: null }),
    move(state, random) {
      state.shown = state.hand.pop()
      state.deck.splice(Math.floor(random() * 3), 0, state.shown)
    },
    view: ({ shown }) => shown,
    secrets: ({ hand, deck }) => [{ in: [hand, deck] }],
  },
  "the suit of a player's only card": {
    start: () => ({ hand: [0], deck: [1, 2, 3, 4, 5], suit: null }),
    move(state) { state.suit = state.hand[0] % 3 },
    view: ({ suit }) => suit,
    secrets: ({ hand, deck }) => [{ in: [hand, deck] }],
  },
  'a copy of three dice': {
    start(random) {
      const dice = range(5).map(() => Math.floor(random() * 20))
      return { dice, copy: dice.slice(0, 3) }
    },
    view: ({ copy }) => copy,
    secrets: ({ dice }) => [{ in: [dice], values: range(20) }],
  },
  'a claim beside a face-down card': {
    start: () => ({ seat: { card: null, claim: null } }),
    move(state, random, move) { state.seat = move },
    moves: () => range(5).flatMap((card) => range(5).map((claim) => ({ card, claim }))),
    view: ({ seat }) => seat.claim,
    secrets: ({ seat }) => [{ in: [seat], keys: ['card'], values: range(5) }],
  },
  'a logged card that the hand already has': {
    start: () => ({ hand: [0, 1, 2, 0, 1, 2, 0] }),
    move({ hand }, random) {
      const drawn = Math.floor(random() * 3)
      hand[hand.indexOf(1)] = drawn
      return { log: [{ data: drawn }] }
    },
    view: () => null,
    secrets: ({ hand }) => [{ in: [hand], values: [0, 1, 2] }],
  },
  'a copy of a card in a sorted hand that has most cards': {
    start: () => ({ hand: [0, 2, 4, 6, 7], deck: [1, 3, 5], drawn: null }),
    move(state) {
      state.drawn = state.deck.pop()
      state.hand = [...state.hand, state.drawn].sort()
    },
    view: ({ drawn }) => drawn,
    secrets: ({ hand, deck }) => [{ in: [hand, deck] }],
  },
  'a logged card from a large deck': {
    start: () => ({ hand: [], deck: range(1000) }),
    move({ hand, deck }) {
      hand.push(deck.pop())
      return { log: [{ data: hand[0] }] }
    },
    view: () => null,
    secrets: ({ hand, deck }) => [{ in: [hand, deck] }],
  },
  'a hint that is almost always a giveaway': {
    start: () => ({ secrets: { die: 0, luck: 1 }, hint: null }),
    move(state) { state.hint = state.secrets.luck === 0 ? 1 - state.secrets.die : state.secrets.die },
    view: ({ hint }) => hint,
    secrets: ({ secrets }) => [
      { in: [secrets], keys: ['die'], values: [0, 1] },
      { in: [secrets], keys: ['luck'], values: range(40) },
    ],
  },
  'a hint that fails in the deals that contradict it': {
    start: () => ({ dice: [0, 0], sum: null }),
    move(state) {
      if (state.dice[1] !== 0) throw new Error('No real game gets here.')
      state.sum = state.dice[0] + state.dice[1]
    },
    view: ({ sum }) => sum,
    secrets: ({ dice }) => [{ in: [dice], values: [0, 1] }],
  },
  'a hint that leaves only one word in "values"': {
    start: () => ({ word: 'cat', initial: null }),
    move(state) { state.initial = state.word[0] },
    view: ({ initial }) => initial,
    secrets: (state) => [{ in: [state], keys: ['word'], values: ['cat', 'dog'].filter((word) => word.startsWith(state.initial ?? '')) }],
  },
  'a played card of a kind that is also in the deck': {
    start: () => ({ hand: [1, 2], deck: [1, 2, 1, 2] }),
    move: ({ hand }) => ({ log: [{ data: hand.pop() }] }),
    view: () => null,
    secrets: ({ hand, deck }) => [{ in: [hand, deck] }],
  },
  'a logged bid in a move that also plays two cards': {
    start: () => ({ hand: [1, 2], bid: null }),
    move(state, random, bid) {
      Object.assign(state, { hand: [], bid })
      return { log: [{ data: bid }] }
    },
    view: () => null,
    secrets: (state) => [{ in: [state.hand] }, { in: [state], keys: ['bid'], values: [10, 20] }],
  },
  'an error that says who has the card with an ID': {
    start: () => ({ hand: [{ id: 'a', rank: 1 }], deck: [{ id: 'b', rank: 2 }] }),
    move: ({ hand }, random, id) => (hand[0].id === id ? { error: 'That card is in a hand.' } : {}),
    view: () => null,
    secrets: ({ hand, deck }) => [{ in: [hand, deck] }],
  },
  'players who vote for themselves': {
    start: () => ({ votes: { bob: 'bob' } }),
    view: ({ votes }) => Object.keys(votes),
    secrets: ({ votes }) => [{ in: [votes], values: ['ann', 'bob'] }],
  },
  'votes that are all true': {
    start: () => ({ votes: { bob: true, cy: true } }),
    view: ({ votes }) => Object.keys(votes),
    secrets: ({ votes }) => [{ in: [votes] }],
  },
  'a slot that holds its own number': {
    start: () => ({ hand: { 2: 2 }, deck: [1, 3] }),
    view: ({ hand }) => Object.keys(hand),
    secrets: ({ hand, deck }) => [{ in: [hand, deck] }],
  },
  'a map by ID of cards that occur twice': {
    start: () => ({ hand: { 1: { id: 1 }, 2: { id: 2 } }, deck: [{ id: 1 }, { id: 2 }] }),
    view: ({ hand }) => Object.keys(hand).length,
    secrets: ({ hand, deck }) => [{ in: [hand, deck] }],
  },
  'a face-up card that "keys" leaves out': {
    start: () => ({ hand: [1, 2], deck: [3, 4] }),
    view: ({ deck }) => deck[0],
    secrets: ({ hand, deck }) => [{ in: [hand, deck], keys: (cards) => (cards === deck ? [1] : [0, 1]) }],
  },
  'the first card of a hand': {
    start: () => ({ hand: [1, 2], deck: [3, 4] }),
    view: ({ hand }) => hand[0],
    secrets: ({ hand, deck }) => [{ in: [hand, deck], keys: (cards) => (cards === deck ? [1] : [0, 1]) }],
  },
  'a logged card': {
    start: () => ({ hand: [1], deck: [2, 3] }),
    move: ({ hand }) => ({ log: [{ data: hand[0] }] }),
    view: () => null,
    secrets: ({ hand, deck }) => [{ in: [hand, deck] }],
  },
  "the spy's view": {
    start: () => ({ seats: [{ userId: 'ann', role: 'spy' }, { userId: 'bob', role: 'crew' }], word: 'cat' }),
    view: ({ word }) => word,
    secrets: (state, me) => [
      { in: state.seats.filter(({ userId }) => userId !== me), keys: ['role'] },
      { in: me === 'ann' ? [state] : [], keys: ['word'], values: ['cat', 'dog'] },
    ],
  },
}

export function reduce(state, { move }, { settings: name, random }) {
  if (!state) return { state: { name, ...GAMES[name].start(random) } }
  return { state, ...GAMES[name].move(state, random, move) }
}

export const view = (state) => ({ name: state.name, shown: GAMES[state.name].view(state) })
export const moves = ({ name }) => GAMES[name].moves?.() ?? []
export const secrets = (state, me) => GAMES[state.name].secrets(state, me)`,
  )

  it('[LEAK-2570] finds a copy of the deal if one random number decides every card', () => {
    expect(play('a copy of the deal')).toThrow('view.shown.dealt')
  })

  it('[LEAK-1900] samples the start several times, even if the other events get one sample', () => {
    expect(() => play('a copy of three dice')(1)).toThrow('view.shown')
  })

  it('[LEAK-2570] finds a logged card, even if the hand has every kind of card anyway', () => {
    expect(play('a logged card that the hand already has', 'draw')).toThrow('log[0]')
  })

  it('[LEAK-2570] finds a copy of a drawn card, even if a sorted hand has most of the cards', () => {
    expect(play('a copy of a card in a sorted hand that has most cards', 'draw')).toThrow('view.shown')
  })

  it('[LEAK-1900] finds the one logged card among 1,000 in a few samples', () => {
    expect(() => play('a logged card from a large deck', 'draw')(20)).toThrow('log[0]')
  })

  it('[LEAK-2571] finds a logged choice, even if its move reveals more secrets than it adds', () => {
    expect(play('a logged bid in a move that also plays two cards', 10)).toThrow('log[0]')
  })

  it("[LEAK-2570] finds an error that depends on a card's ID", () => {
    expect(play('an error that says who has the card with an ID', 'none')).toThrow('That card is in a hand.')
  })

  it.each([
    ['a claim beside a face-down card', { card: 1, claim: 1 }],
    ['a hint that is almost always a giveaway', 'hint'],
    ['a hint that fails in the deals that contradict it', 'hint'],
    ['a hint that leaves only one word in "values"', 'hint'],
    ['a played card of a kind that is also in the deck', 'play'],
  ])('[LEAK-1903] accepts %s', (name, move) => {
    expect(() => play(name, move)(30)).not.toThrow()
  })

  it('[LEAK-1903] accepts a card that is shown and shuffled into the deck', () => {
    expect(() => play('a card that is shown and shuffled into the deck', 'show')(20)).not.toThrow()
  })

  it('[LEAK-1903] accepts a hint that only shows that some cards are in the deck', () => {
    expect(() => play("the suit of a player's only card", 'announce')(20)).not.toThrow()
  })

  it.each([
    'players who vote for themselves',
    'votes that are all true',
    'a slot that holds its own number',
    'a map by ID of cards that occur twice',
    'a face-up card that "keys" leaves out',
  ])('[LEAK-1903] accepts %s', (name) => {
    expect(() => play(name)(30)).not.toThrow()
  })

  it('[LEAK-2572] reports only the half of a swap that a view reveals', () => {
    expect(play('the first card of a hand')).toThrow(/\n +If state\.hand\[0\] is 1, then view\.shown is 1\n/)
  })

  it('[LEAK-2572] reports only the half of a swap that the log reveals', () => {
    expect(play('a logged card', 'look')).toThrow(/\n +If state\.hand\[0\] is 1, then log\[0\] is 1\n/)
  })

  it("[LEAK-2572] reports the player's own role", () => {
    expect(play("the spy's view")).toThrow(/ann may know that state\.seats\[0\]\.role is "spy"$/)
  })
})
