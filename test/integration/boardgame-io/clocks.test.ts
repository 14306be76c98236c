import { describe, expect, it } from '@jest/globals'
import type { Action, BoardgameOptions, PlayerContext } from '#src/boardgame-io/index.ts'
import { auction, type Context, workshop } from '#support/boardgame-io/games.ts'
import { ALONE, move, starterFor, type startRules, THREE } from '#support/boardgame-io/matches.ts'
import { silenceConsole, VERSIONS } from '#support/boardgame-io/versions.ts'

const TIMED = { turnSeconds: 10 }
const ABORTED = { gameover: { aborted: 'time' }, winner: null }

const once = (stage: string) => ({ all: stage, minMoves: 1, maxMoves: 1 })

/** Within one turn, everyone plays a card, and then everyone votes. */
const playAndVote = {
  turn: {
    activePlayers: { ...once('play'), next: once('vote') },
    stages: { play: { moves: { play() {} } }, vote: { moves: { vote() {} } } },
  },
}

/** One turn has any number of rounds, in which everyone picks at once. */
const draft = {
  setup: () => ({ picks: 0 }),
  moves: {
    pick({ G, ctx, events }: Context<{ picks: number }>) {
      if (++G.picks % ctx.numPlayers === 0) events.setActivePlayers(once('pick'))
    },
  },
  turn: { activePlayers: once('pick') },
}

/** A player rolls and picks for as long as they dare. */
const pushYourLuck = {
  moves: {
    roll: ({ random, events }: Context<never>) => events.setStage(`pick from ${random.D6()}`),
    pick: ({ events }: Context<never>) => events.setStage('roll'),
    shake: ({ random }: Context<never>) => void random.D6(),
    enter: ({ events }: Context<never>, stage: string) => events.setStage(stage),
  },
}

interface Table {
  next: number
}

/** Everyone stays active, so only `G` says who must play. */
const openTable = {
  setup: (): Table => ({ next: 0 }),
  moves: { roll() {}, play: ({ G, ctx }: Context<Table>) => ({ next: (G.next + 1) % ctx.numPlayers }) },
  turn: { activePlayers: { all: 'any' } },
}

function msLeft<G>(match: ReturnType<typeof startRules<G>>): number[] {
  return match.players.map(({ userId }) => Number(match.view(userId).deadlineMs) - match.nowMs)
}

const printed = silenceConsole()

describe.each(VERSIONS)('the turn timer on boardgame.io $name', (version) => {
  const start = starterFor(version)

  it('[BGIO-2506] is off by default', () => {
    expect(start(workshop).timerAtMs).toBeUndefined()
  })

  it("[BGIO-2506] starts with each turn, and the player's own moves do not extend it", () => {
    const match = start(workshop, { ...TIMED, chat: true })
    match.advance(9_000)
    match.move('ann', move('finish'))
    const deadlineMs = match.nowMs + 10_000

    match.advance(9_999)
    match.move('bob', move('add', 1))
    match.move('bob', { chat: 'Wait!' })
    expect([match.result, match.view('ann').deadlineMs]).toEqual([undefined, deadlineMs])

    match.advance(1)
    expect(match.result).toMatchObject({ gameover: { forfeit: '1', winner: '0' }, winner: 'ann' })
  })

  it('[BGIO-2506] starts again when the same player gets another turn', () => {
    const match = start(workshop, TIMED, ALONE)
    match.advance(9_000)
    match.move('ann', move('finish'))
    expect(match.timerAtMs).toBe(match.nowMs + 10_000)
  })

  it('[BGIO-2506] starts again when another player becomes active, but not when one is done', () => {
    const match = start(auction, TIMED, THREE)
    const secondsLeftAfter = (userId: string, action: Action) => {
      match.advance(1_000)
      match.move(userId, action)
      return (Number(match.timerAtMs) - match.nowMs) / 1_000
    }

    expect(secondsLeftAfter('ann', move('bid', 3))).toBe(9)
    expect(secondsLeftAfter('bob', move('bid', 2))).toBe(8)
    expect(secondsLeftAfter('cy', move('bid', 1))).toBe(10)
    expect(secondsLeftAfter('ann', move('attack'))).toBe(10)
    expect(match.turn).toEqual(['bob', 'cy'])
  })

  const duel = {
    moves: { wave() {} },
    turn: {
      activePlayers: { currentPlayer: 'play', others: 'wait' },
      stages: { wait: { moves: {} } },
    },
  }
  const setStages = (value: object) => ({ event: 'setActivePlayers', args: [{ value }] })

  it('[BGIO-2506] does not run for a player whose stage has no moves', () => {
    const match = start(duel, TIMED)
    match.move('ann', move('wave'))
    expect(match.turn).toEqual(['ann'])

    match.advance(10_000)
    expect(match.result).toMatchObject({ winner: 'bob' })
  })

  it('[BGIO-2506] runs for a player who can only send an event', () => {
    const match = start({}, { ...TIMED, events: ['endTurn'] })
    match.advance(10_000)
    expect(match.result).toMatchObject({ winner: 'bob' })
  })

  it('[BGIO-2506] gives the player who ends a simultaneous stage the full time for the next one', () => {
    const match = start(playAndVote, TIMED, THREE)
    for (const userId of ['ann', 'bob']) match.move(userId, move('play'))
    match.advance(9_000)
    match.move('cy', move('play'))

    expect(msLeft(match)).toEqual([10_000, 10_000, 10_000])
  })

  it('[BGIO-2701] gives the full time to a current player who bids last in a stage without a name', () => {
    // This is `ActivePlayers.ALL_ONCE`.
    const activePlayers = { all: null, minMoves: 1, maxMoves: 1 }
    const match = start({ moves: { bid() {} }, turn: { activePlayers } }, TIMED)
    match.advance(4_000)
    match.move('bob', move('bid'))
    expect(msLeft(match)[0]).toBe(6_000)

    match.advance(5_000)
    match.move('ann', move('bid'))
    expect([match.turn, msLeft(match)[0]]).toEqual([['ann'], 10_000])
  })

  it('[BGIO-2506] gives the full time for each round of picks, also to a player who always picks after a bot', () => {
    const match = start(draft, { ...TIMED, bots: { seats: 2 }, enumerate: () => [move('pick')] }, ALONE)
    for (let round = 0; round < 20; round++) {
      match.advance(9_000)
      match.move('ann', move('pick'))
    }
    expect([match.result, match.state.position.G.picks]).toEqual([undefined, 40])
  })

  it("[BGIO-2506] restarts for only five of a player's own stage changes in a row", () => {
    const match = start(duel, { ...TIMED, events: () => true })
    const timesLeft = Array.from({ length: 7 }, (_, index) => {
      match.advance(1_000)
      match.move('ann', move('wave'))
      match.move('ann', setStages({ 0: `stage ${index}` }))
      return msLeft(match)[0]
    })
    expect(timesLeft).toEqual([10_000, 10_000, 10_000, 10_000, 10_000, 9_000, 8_000])

    match.advance(8_000)
    expect(match.result).toMatchObject({ winner: 'bob' })
  })

  it('[BGIO-2506] restarts for any number of rolls and picks, but not for rolls that begin no decision', () => {
    const match = start(pushYourLuck, TIMED)
    for (let count = 0; count < 20; count++) {
      match.advance(9_000)
      match.move('ann', move(count % 2 === 0 ? 'roll' : 'pick'))
    }
    expect(match.result).toBeUndefined()

    for (const stage of ['a', 'b', 'c', 'd', 'e']) {
      match.advance(1_000)
      for (const action of [move('shake'), move('enter', stage)]) match.move('ann', action)
    }
    expect(msLeft(match)[0]).toBe(9_000)
  })

  /** Ann uses up her restarts, and then all but one second of her time. */
  function stall(options: BoardgameOptions, others: object) {
    const match = start(duel, { ...TIMED, events: () => true, ...options })
    for (let index = 0; index < 5; index++) match.move('ann', setStages({ 0: `stage ${index}`, ...others }))
    match.advance(9_000)
    return match
  }

  it('[BGIO-2506] gives the full time to a player whom a stalling opponent activates', () => {
    const match = stall({}, {})
    match.move('ann', setStages({ 1: 'defend' }))
    match.advance(9_999)
    expect(match.result).toBeUndefined()

    match.move('bob', setStages({ 0: 'attack' }))
    expect(msLeft(match)[0]).toBe(10_000)
  })

  it('[BGIO-2506] gives no more time to a player who keeps making an offer and withdrawing it', () => {
    const mustAct = ({ ctx, playerID }: PlayerContext) => ctx.activePlayers?.[playerID] !== 'offering'
    const match = stall({ mustAct }, {})
    match.move('ann', setStages({ 0: 'offering', 1: 'responding' }))
    match.advance(9_000)
    match.move('ann', setStages({ 0: 'play' }))

    expect(match.result).toMatchObject({ winner: 'bob' })
  })

  it('[BGIO-2507] a player who has stopped does not win because the opponent has used up their restarts', () => {
    const match = stall({ mustAct: () => true }, { 1: 'bid' })
    match.move('ann', setStages({ 0: 'last', 1: 'bid' }))
    match.advance(1_000)
    expect(match.result).toMatchObject(ABORTED)
  })

  it.each([
    ['forfeits if mustAct names them', { mustAct: () => true }, { winner: 'bob' }],
    ['may only be waiting, so nobody wins without mustAct', {}, ABORTED],
  ])('[BGIO-2507] a player who is late while the opponent still has time %s', (_title, options, result) => {
    const match = stall(options, {})
    match.move('ann', setStages({ 0: 'last', 1: 'defend' }))
    expect(msLeft(match)).toEqual([1_000, 10_000])

    match.advance(1_000)
    expect(match.result).toMatchObject(result)
  })

  it('[BGIO-2507] the player forfeits after 20 actions of onTimeout that do not end the turn', () => {
    const match = start(workshop, { ...TIMED, onTimeout: () => move('add', 1) })
    match.advance(60_000)
    expect([match.state.position.G.total, match.result]).toMatchObject([20, { winner: 'bob' }])
  })

  it('[BGIO-2507] onTimeout acts for each player who is late', () => {
    const onTimeout = ({ playerID }: { playerID: string }) => move('bid', Number(playerID))
    const match = start(auction, { ...TIMED, onTimeout }, THREE)
    match.move('bob', move('bid', 7))

    match.advance(11_000)
    expect(match.state.position).toMatchObject({ G: { bids: [0, 7, 2] }, ctx: { phase: 'play' } })
    expect(match.result).toBeUndefined()
  })

  it('[BGIO-2507] a player for whom onTimeout has no action forfeits once it has acted for the others', () => {
    const onTimeout = ({ playerID }: PlayerContext) => (playerID === '1' ? move('bid', 1) : undefined)
    const match = start(auction, { ...TIMED, onTimeout })
    match.advance(11_000)
    expect(match.result).toMatchObject({ winner: 'bob' })
  })

  it.each([
    ['has rolled and then waits', ['ann', 'bob'], [move('roll')]],
    ['does not play', THREE.players, [move('play')]],
  ])('[BGIO-2507] if everyone stays active and one player %s, nobody wins', (_title, players, moves) => {
    const match = start(openTable, TIMED, { players })
    for (const one of moves) match.move('ann', one)
    match.advance(10_000)

    expect(match.result).toEqual({ ...ABORTED, seats: players })
    expect(match.view('ann').ctx.gameover).toEqual(ABORTED.gameover)
    expect(printed()).toContain('"mustAct"')
  })

  it.each([{}, { mustAct: () => true }])(
    '[BGIO-2507] a player does not forfeit while a bot is late too (%#)',
    (options) => {
      const match = start(openTable, { ...TIMED, ...options, bots: { seats: 2 }, enumerate: () => [] }, ALONE)
      match.move('ann', move('play'))
      match.advance(10_000)
      expect(match.result).toMatchObject(ABORTED)
    },
  )

  it.each([
    ['forfeits if they can send an event', ['endTurn'], 'bob'],
    ['is not waited for if they cannot', undefined, 'ann'],
  ])(
    '[BGIO-2600] a player whom mustAct names, and whose stage has no moves, %s',
    (_title, events, winner) => {
      const stages = { done: { moves: {} }, other: { moves: { wave() {} } } }
      const game = { turn: { activePlayers: { currentPlayer: 'done', others: 'other' }, stages } }
      const match = start(game, { ...TIMED, events, mustAct: ({ playerID }) => playerID === '0' })
      match.advance(10_000)
      expect(match.result).toMatchObject({ winner })
    },
  )

  it('[BGIO-2507] onTimeout cannot change the state through its argument', () => {
    const match = start(workshop, { ...TIMED, onTimeout: ({ G }) => void G.draws.push(1) })
    match.advance(10_000)
    expect(match.state.position.G.draws).toEqual([])
  })

  const mustAct = ({ G, playerID }: PlayerContext<Table>) => playerID === String(G.next)

  it('[BGIO-2600] only the player whom mustAct names has a clock, and forfeits', () => {
    const match = start(openTable, { ...TIMED, mustAct }, THREE)
    for (const userId of ['ann', 'bob']) {
      match.advance(9_000)
      match.move(userId, move('play'))
    }
    match.advance(9_999)
    for (const userId of THREE.players) match.move(userId, move('roll'))
    expect([match.turn, match.result]).toEqual([['cy'], undefined])

    match.advance(1)
    expect(match.result).toMatchObject({ gameover: { forfeit: '2' } })
  })

  it('[BGIO-2600] a bot acts only when mustAct names it, and shows no deadline', () => {
    const options = { ...TIMED, mustAct, bots: { seats: 2 }, enumerate: () => [move('play')] }
    const match = start(openTable, options, ALONE)
    match.advance(5_000)
    match.move('ann', move('play'))
    expect(match.view('ann')).toMatchObject({ G: { next: 1 }, deadlineMs: null })

    match.advance(1_000)
    expect(match.view('ann').G.next).toBe(0)
  })

  it('[BGIO-2600] the game waits for every active player if mustAct names none of them', () => {
    const match = start(openTable, { ...TIMED, mustAct: () => false })
    expect([match.turn, msLeft(match)]).toEqual([
      ['ann', 'bob'],
      [10_000, 10_000],
    ])
  })

  it('[BGIO-2507] onTimeout can send an event that players cannot', () => {
    const match = start(workshop, { ...TIMED, onTimeout: () => ({ event: 'endTurn' }) })
    match.advance(10_000)
    expect([match.turn, match.timerAtMs]).toEqual([['bob'], match.nowMs + 10_000])
  })

  it.each([undefined, move('add', 13), { event: 'toString' }])(
    '[BGIO-2507] the player forfeits, and nothing else changes, if onTimeout returns %j',
    (action) => {
      const match = start(workshop, { ...TIMED, onTimeout: () => action })
      match.advance(10_000)

      expect(match.result).toMatchObject({ winner: 'bob' })
      expect(match.state.position.plugins['purse']).toEqual({ data: {} })
    },
  )
})
