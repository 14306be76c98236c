import { describe, expect, it } from '@jest/globals'
import { type Move, reduce, type State, view } from '../../examples/cards/rules.js'
import type { MatchEvent } from '../../src/backend/index.ts'
import { integerBelow, seededStream } from '../../src/base/rng.ts'

const CARD = /\w+ of (?:spades|hearts|clubs|diamonds)/g
const MAX_EVENTS = 2_000

/** Runs the rules as a server does: they get a copy of the state, and an error changes nothing. */
class Game {
  state = null as unknown as State
  userIds: string[]
  nowMs = 0
  readonly #stream

  constructor(userIds: string[], seed = 1) {
    this.userIds = userIds
    this.#stream = seededStream(seed, 'cards')
    this.send({ type: 'start' })
  }

  send(event: MatchEvent<Move>) {
    if (event.type === 'join') this.userIds.push(event.userId)
    if (event.type === 'leave') this.userIds = this.userIds.filter((userId) => userId !== event.userId)
    const outcome = reduce(JSON.parse(JSON.stringify(this.state)), event, {
      players: this.userIds.map((userId, team) => ({ userId, team, skill: 0, data: null })),
      nowMs: (this.nowMs += 1_000),
      random: () => integerBelow(this.#stream, 2 ** 20) / 2 ** 20,
    })
    if ('error' in outcome) return { ...outcome, result: undefined }
    this.state = outcome.state
    this.userIds = this.userIds.filter((userId) => !outcome.remove?.includes(userId))
    return outcome
  }

  move(move: unknown, userId = this.state.turn) {
    return this.send({ type: 'move', userId, move: move as Move })
  }

  hand(userId: string): string[] {
    return view(this.state, userId).hand
  }
}

/** Ann is to move on the 5 of clubs. */
function arrange(hand: string[], userIds = ['ann', 'bob', 'cat']): Game {
  const game = new Game(userIds)
  Object.assign(game.state, { pile: ['5 of clubs'], suit: 'clubs' })
  game.state.seats[0] = { userId: 'ann', hand, misses: 0 }
  return game
}

describe('the card game', () => {
  it('[GAME-4] finishes random games, keeps all 52 cards, and shows each player only their own hand', () => {
    for (let seed = 0; seed < 30; seed++) {
      const choices = seededStream(seed, 'choices')
      const game = new Game(['a', 'b', 'c', 'd'].slice(0, 2 + (seed % 3)), seed)
      const nextEvent = (count: number): MatchEvent<Move> => {
        const { userIds, state } = game
        const userId = userIds[integerBelow(choices, userIds.length)] ?? ''
        const roll = integerBelow(choices, 20)
        if (roll === 0 && userIds.length > 1) return { type: 'leave', userId }
        if (roll < 2 && userIds.length < 4) return { type: 'join', userId: `new-${count}` }
        if (roll < 5 || userIds.length === 1) return { type: 'timer' }
        const [card] = view(state, state.turn).playable
        return { type: 'move', userId: state.turn, move: card ? { card, suit: 'hearts' } : 'draw' }
      }
      let result: unknown
      for (let count = 0; count < MAX_EVENTS && !result; count++) {
        const outcome = game.send(nextEvent(count))
        expect(outcome).not.toHaveProperty('error')
        result = outcome.result
        const { seats, deck, pile } = game.state
        const cards = [...deck, ...pile, ...seats.flatMap(({ hand }) => hand)]
        expect([cards.length, new Set(cards).size]).toEqual([52, 52])
        const seated = seats.filter(({ isOpen }) => !isOpen)
        expect(seated.map(({ userId }) => userId).sort()).toEqual(game.userIds.toSorted())
        for (const { userId, hand } of seated) {
          const seen = new Set(JSON.stringify(view(game.state, userId)).match(CARD))
          expect(seen).toEqual(new Set([pile[0], ...hand]))
        }
      }
      expect(game.userIds.map((winner) => ({ winner }))).toContainEqual(result)
    }
  })

  it.each([
    [null],
    [7],
    [['5 of hearts']],
    ['5 of hearts'],
    [{}],
    [{ card: ['5 of hearts'] }],
    [{ card: { toString: 1 } }],
    [{ card: '__proto__' }],
    [{ card: '6 of clubs' }],
    [{ card: '9 of hearts' }],
    [{ card: '8 of hearts' }],
    [{ card: '8 of hearts', suit: 'length' }],
    [{ card: '8 of hearts', suit: ['clubs'] }],
  ])('[GAME-4] rejects the move %j', (move) => {
    expect(arrange(['5 of hearts', '8 of hearts', '9 of hearts']).move(move)).toHaveProperty('error')
  })

  it('[GAME-4] rejects a move out of turn', () => {
    for (const userId of ['bob', 'stranger']) expect(arrange([]).move('draw', userId)).toHaveProperty('error')
  })

  it.each([
    ['5 of hearts', { suit: 'hearts', turn: 'bob' }, 5],
    ['8 of hearts', { suit: 'spades', turn: 'bob' }, 5],
    ['2 of clubs', { suit: 'clubs', turn: 'bob' }, 7],
    ['Q of clubs', { suit: 'clubs', turn: 'cat' }, 5],
  ])('applies the effect of the %s', (card, expected, nextHandSize) => {
    const game = arrange([card, 'A of spades'])
    game.move({ card, suit: 'spades' })
    expect(game.state).toMatchObject(expected)
    expect(game.state.seats[1]?.hand).toHaveLength(nextHandSize)
  })

  it('[GAME-3] gives the seat of a player who misses three turns in a row to a replacement', () => {
    const game = new Game(['ann', 'bob'])
    for (const isMissed of [true, true, false, true, true]) {
      expect(isMissed ? game.send({ type: 'timer' }) : game.move('draw')).toMatchObject({ backfill: false })
      game.move('draw')
    }
    expect(game.send({ type: 'timer' })).toMatchObject({ remove: ['ann'], backfill: true })
    expect(game.move('draw', 'bob')).toHaveProperty('error')
    const hand = game.hand('ann')
    expect(game.send({ type: 'join', userId: 'eve' })).toMatchObject({ backfill: false })
    expect(game.hand('eve')).toEqual(hand)
  })

  it('does not extend a turn when another player leaves or joins', () => {
    const game = new Game(['ann', 'bob', 'cat'])
    const timerAtMs = game.state.deadlineMs
    expect(game.send({ type: 'leave', userId: 'cat' })).toMatchObject({ timerAtMs })
    expect(game.send({ type: 'join', userId: 'cat' })).toMatchObject({ timerAtMs })
  })

  it.each(['ann', 'second account'])(
    'deals %s a card for each turn that Ann skipped by leaving',
    (userId) => {
      const game = new Game(['ann', 'bob', 'cat'])
      game.send({ type: 'leave', userId: 'ann' })
      game.send({ type: 'join', userId })
      expect(game.hand(userId)).toHaveLength(6)

      game.send({ type: 'leave', userId })
      for (const other of ['bob', 'cat']) game.move('draw', other)
      game.send({ type: 'join', userId })
      expect(game.hand(userId)).toHaveLength(7)
    },
  )

  it('lets the last player win if no replacement joins', () => {
    const game = new Game(['ann', 'bob'])
    game.send({ type: 'leave', userId: 'ann' })
    expect(game.send({ type: 'timer' }).result).toEqual({ winner: 'bob' })
  })
})
