import { describe, expect, it } from '@jest/globals'
import type * as rules from '../../../../examples/cards/rules.js'
import { userId as userIdSchema } from '#src/backend/schemas/session.ts'
import { integerBelow, seededStream } from '#src/base/rng.ts'
import { startMatch, type TestMatch } from '#src/testing/index.ts'

type Game = TestMatch<typeof rules>

const RULES = new URL('../../../../examples/cards/rules.js', import.meta.url)
const CARD = /\w+ of (?:spades|hearts|clubs|diamonds)/g
const MAX_EVENTS = 2_000
const FIVE_MINUTES_MS = 300_000
const HOUR_MS = 3_600_000

function start(players: string[], seed = 1): Promise<Game> {
  return startMatch(RULES, { players, seed })
}

/** Ann is to move on the 5 of clubs. */
async function arrange(hand: string[]): Promise<Game> {
  const game = await start(['ann', 'bob', 'cat'])
  const seats = game.state.seats.with(0, { userId: 'ann', hand, misses: 0 })
  game.state = { ...game.state, seats, pile: ['5 of clubs'], suit: 'clubs' }
  return game
}

function runOutOfTime(game: Game): void {
  game.advance(Number(game.timerAtMs) - game.nowMs)
}

function userIdsOf(players: readonly { userId: string }[]): string[] {
  return players.map(({ userId }) => userId).sort()
}

describe('the card game', () => {
  it('[GAME-4] finishes random games, keeps all 52 cards, and shows each player only their own hand', async () => {
    for (let seed = 0; seed < 9; seed++) {
      const choices = seededStream(seed, 'choices')
      const game = await start(['a', 'b', 'c', 'd'].slice(0, 2 + (seed % 3)), seed)

      for (let count = 0; count < MAX_EVENTS && !game.endReason; count++) {
        const { players, state } = game
        const roll = integerBelow(choices, 20)
        if (roll === 0 && players.length > 1)
          game.leave(players[integerBelow(choices, players.length)]?.userId ?? '')
        else if (roll < 2 && game.backfill) game.join(`new-${count}`)
        else if (game.turn.length === 0 || (roll < 5 && players.length > 1)) runOutOfTime(game)
        else game.move(state.turn, game.moves(state.turn)[0] as rules.Move)

        const { seats, deck, pile, turn } = game.state
        const cards = [...deck, ...pile, ...seats.flatMap(({ hand }) => hand)]
        expect([cards.length, new Set(cards).size]).toEqual([52, 52])
        const seated = seats.filter(({ isOpen }) => !isOpen)
        expect(userIdsOf(seated)).toEqual(userIdsOf(game.players))
        expect(game.turn).toEqual(game.endReason ? [] : userIdsOf(seated).filter((userId) => userId === turn))
        for (const { userId, hand } of seated) {
          const seen = new Set(JSON.stringify(game.view(userId)).match(CARD))
          expect(seen).toEqual(new Set([pile[0], ...hand]))
        }
      }
      expect(game.state.seats.map(({ userId }) => ({ winner: userId }))).toContainEqual(game.result)
    }
  })

  it('[GAME-2184] gives a lone player a computer, whose seat the next player takes', async () => {
    const game = await start(['ann'])
    expect(game.view('ann').opponents).toEqual([{ userId: '\tComputer', isOpen: true, cards: 5 }])

    game.move('ann', 'draw')
    runOutOfTime(game)
    expect(game.state.last?.userId).toBe('\tComputer')

    game.join('bob')
    expect(userIdsOf(game.state.seats)).toEqual(['ann', 'bob'])
    expect(game.backfill).toBe(false)
  })

  it.each([
    ['found no opponent', []],
    ['is the last one left', ['bob']],
  ])('[GAME-2660] waits five minutes for a player who %s', async (_, others) => {
    const game = await start(['ann', ...others])
    for (const userId of others) game.leave(userId)
    const { hand } = game.view('ann')

    game.away('ann')
    game.advance(FIVE_MINUTES_MS)
    expect(game.endReason).toBeFalsy()
    expect(game.backfill).toBe(false)

    game.back('ann')
    expect(game.backfill).toBe(true)
    expect(game.view('ann')).toMatchObject({ hand, turn: 'ann', deadlineMs: null })
    game.move('ann', 'draw')
    runOutOfTime(game)
    expect(game.state.last?.userId).toContain('Computer')
  })

  it('[GAME-2660] gives a lone player a whole turn when another person joins', async () => {
    const game = await start(['ann'])
    game.advance(FIVE_MINUTES_MS)
    game.join('bob')

    const deadlineMs = game.nowMs + 20_000
    expect([game.turn, game.timerAtMs, game.view('ann').deadlineMs]).toEqual([
      ['ann'],
      deadlineMs,
      deadlineMs,
    ])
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
  ])('[GAME-4] rejects the move %j', async (move) => {
    const game = await arrange(['5 of hearts', '8 of hearts', '9 of hearts'])
    expect(() => game.move('ann', move as never)).toThrow(
      /^(You cannot play that card|Choose a suit|move must not contain)/,
    )
  })

  it('[GAME-4] rejects a move out of turn', async () => {
    const game = await arrange([])
    expect(() => game.move('bob', 'draw')).toThrow('It is not your turn.')
  })

  it.each([
    ['5 of hearts', { suit: 'hearts', turn: 'bob' }, 5],
    ['8 of hearts', { suit: 'spades', turn: 'bob' }, 5],
    ['2 of clubs', { suit: 'clubs', turn: 'bob' }, 7],
    ['Q of clubs', { suit: 'clubs', turn: 'cat' }, 5],
  ])('applies the effect of the %s', async (card, expected, nextHandSize) => {
    const game = await arrange([card, 'A of spades'])
    game.move('ann', { card, suit: 'spades' })
    expect(game.state).toMatchObject(expected)
    expect(game.state.seats[1]?.hand).toHaveLength(nextHandSize)
  })

  it('[GAME-863] logs every play and draw, and names the drawn cards only to the drawer', async () => {
    const game = await arrange(['2 of clubs', 'A of spades'])
    game.move('ann', { card: '2 of clubs' })
    game.move('bob', 'draw')
    runOutOfTime(game)
    game.leave('ann')
    game.join('eve')
    game.move('eve', 'draw')

    const logOf = (userId: string) => game.log(userId).map(({ data }) => data)
    const [eve = [], bob = [], cat = []] = game.state.seats.map(({ hand }) => hand)
    const shared = [
      { type: 'played', userId: 'ann', card: '2 of clubs' },
      { type: 'drew', userId: 'bob', count: 2 },
      { type: 'drew', userId: 'bob', count: 1 },
      { type: 'drew', userId: 'cat', count: 1 },
      { type: 'drew', userId: 'eve', count: 1 },
    ]
    const received = (cards: string[]) => ({ type: 'received', cards })

    expect(logOf('ann')).toEqual(shared.slice(0, 4))
    expect(logOf('bob')).toEqual([
      ...shared.slice(0, 2),
      received(bob.slice(5, 7)),
      shared[2],
      received(bob.slice(7)),
      ...shared.slice(3),
    ])
    expect(logOf('cat')).toEqual([...shared.slice(0, 4), received(cat.slice(5)), shared[4]])
    expect(logOf('eve')).toEqual([...shared, received(eve.slice(1))])
  })

  it('[GAME-3] gives the seat of a player who misses three turns in a row to a replacement', async () => {
    const game = await start(['ann', 'bob'])
    for (const isMissed of [true, true, false, true, true]) {
      if (isMissed) runOutOfTime(game)
      else game.move('ann', 'draw')
      expect(game.backfill).toBe(false)
      game.move('bob', 'draw')
    }

    runOutOfTime(game)
    expect(userIdsOf(game.players)).toEqual(['bob'])

    const hand = game.state.seats[0]?.hand
    game.join('eve')
    expect(game.backfill).toBe(false)
    expect(game.view('eve').hand.sort()).toEqual(hand?.sort())
  })

  it('does not extend a turn when another player leaves or joins', async () => {
    const game = await start(['ann', 'bob', 'cat'])
    const { deadlineMs } = game.state
    game.advance(1_000)

    game.leave('cat')
    expect(game.timerAtMs).toBe(deadlineMs)
    game.join('cat')
    expect(game.timerAtMs).toBe(deadlineMs)
  })

  it.each(['ann', 'second account'])(
    'gives %s only the rest of the turn in which Ann left',
    async (userId) => {
      const game = await start(['ann', 'bob', 'cat'])
      const { deadlineMs } = game.state
      game.advance(500)

      game.leave('ann')
      game.join(userId)

      expect([game.turn, game.timerAtMs]).toEqual([[userId], deadlineMs])
    },
  )

  it('returns a player to their own seat', async () => {
    const game = await start(['ann', 'bob', 'cat'])
    const { hand } = game.view('cat')
    game.leave('bob')
    game.leave('cat')
    game.join('cat')

    expect(game.view('cat').hand).toEqual(hand)
  })

  it.each([
    [['8 of spades', '9 of clubs'], 'played the 9 of clubs', 'clubs'],
    [['8 of clubs', '3 of spades', '3 of hearts', '4 of hearts'], 'played the 8 of clubs', 'hearts'],
    [['3 of spades'], 'drew a card', 'clubs'],
  ])('[GAME-902] a computer plays the hand %j of a player who left', async (hand, action, suit) => {
    const game = await arrange(hand)
    game.leave('ann')
    runOutOfTime(game)

    expect(game.view('bob')).toMatchObject({ turn: 'bob', suit, last: { action } })
    expect(game.log('bob')).toHaveLength(1)
  })

  it('[GAME-902] a computer wins under an ID that no player can have', async () => {
    const game = await arrange(['8 of hearts'])
    game.leave('ann')
    runOutOfTime(game)

    expect(() => userIdSchema.parse(Object(game.result).winner)).toThrow('control characters')
  })

  it('[GAME-902] a computer wins if the last player leaves', async () => {
    const game = await start(['ann', 'bob'])
    game.leave('ann')
    game.leave('bob')

    expect([game.players, game.result]).toEqual([[], { winner: '\tComputer 1' }])
  })

  it('[GAME-902] with an empty deck, only a player who cannot play may pass', async () => {
    const game = await arrange(['9 of clubs'])
    game.state = { ...game.state, deck: [] }
    expect(() => game.move('ann', 'draw')).toThrow('you must play a card')

    game.state = { ...game.state, suit: 'hearts' }
    game.move('ann', 'draw')
    expect(game.turn).toEqual(['bob'])
  })
})

describe("the card game's deadline", () => {
  /** Ann is to move, and the game ends in a second. */
  async function nearTheEnd(handSizes: number[]): Promise<Game> {
    const game = await start(['ann', 'bob', 'cat'])
    const seats = game.state.seats.map((seat, index) => ({
      ...seat,
      hand: seat.hand.slice(0, handSizes[index]),
    }))
    game.state = { ...game.state, seats, endsAtMs: game.nowMs + 1_000 }
    return game
  }

  it('[GAME-3240] ends the game after an hour, although a hoarder keeps it going', async () => {
    const game = await start(['ann', 'hoarder'])
    const endsAtMs = game.nowMs + HOUR_MS
    const dealt = structuredClone(game.state)
    dealt.seats[1]?.hand.push(...dealt.deck.splice(0, 20))

    while (!game.endReason && game.nowMs < endsAtMs + FIVE_MINUTES_MS) {
      // Taking the drawn card back stands in for a hoarder who always blocks Ann's last card.
      game.state = { ...game.state, seats: structuredClone(dealt.seats), deck: [...dealt.deck] }
      game.move(game.state.turn, 'draw')
      expect(game.view('ann').deadlineMs).toBe(game.timerAtMs)
      game.advance(Math.min(19_000, Number(game.timerAtMs) - game.nowMs))
    }

    expect([game.nowMs, game.result]).toEqual([endsAtMs, { winner: 'ann', isTimeUp: true }])
  })

  it.each([
    [[1, 2, 2], 'ann'],
    [[3, 2, 1], 'cat'],
    [[2, 3, 2], 'cat'],
    [[2, 2, 2], 'bob'],
  ])('[GAME-3240] with hands of %j cards and Ann to move, lets %s win', async (handSizes, winner) => {
    const game = await nearTheEnd(handSizes)
    game.advance(1_000)
    game.move('ann', 'draw')

    expect(game.result).toEqual({ winner, isTimeUp: true })
    expect(game.view('ann')).toMatchObject({ turn: '', playable: [], last: { userId: winner } })
  })

  it('[GAME-3240] gives the win to the computer that plays for a leader who has left', async () => {
    const game = await nearTheEnd([1, 2, 2])
    game.leave('ann')
    game.state = { ...game.state, endsAtMs: game.nowMs + 500 }
    runOutOfTime(game)

    expect(game.result).toEqual({ winner: '\tComputer 1', isTimeUp: true })
  })

  it('[GAME-3241] does not let a lone player sit on a lead', async () => {
    const game = await start(['ann'])
    game.state = {
      ...game.state,
      seats: game.state.seats.with(0, { userId: 'ann', hand: ['8 of hearts'], misses: 0 }),
    }

    game.advance(45 * 60_000 - 1)
    expect(game.view('ann')).toMatchObject({ hand: ['8 of hearts'], deadlineMs: null })
    game.advance(FIVE_MINUTES_MS)
    expect(Object(game.result).winner).toContain('Computer')
  })

  it('[GAME-3240] is added to a game that was saved without one', async () => {
    const game = await start(['ann', 'bob'])
    const { endsAtMs: _, ...saved } = game.state
    game.state = saved
    expect(game.view('ann').deadlineMs).toBe(saved.deadlineMs)

    game.move('ann', 'draw')
    expect([game.turn, game.state.endsAtMs]).toEqual([['bob'], game.nowMs + HOUR_MS])
  })
})
