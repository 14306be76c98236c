import { describe, expect, it } from '@jest/globals'
import {
  type BoardgameOptions,
  type BoardgameRules,
  type BoardgameState,
  fromBoardgameIO,
} from '#src/boardgame-io/index.ts'
import type { Context } from '#support/boardgame-io/games.ts'
import { move, startRules } from '#support/boardgame-io/matches.ts'
import { silenceConsole, VERSIONS } from '#support/boardgame-io/versions.ts'

interface Notebook {
  notes: unknown[]
}

const ABORTED = { gameover: { aborted: 'size' }, seats: ['ann', 'bob'], winner: null }
const PADDING = 'x'.repeat(2_000)
const RAISED = { maxStateKib: 128 }

/** Stores any argument. The players take turns. */
const notebook = {
  setup: (): Notebook => ({ notes: [] }),
  moves: {
    write: ({ G }: Context<Notebook>, note: unknown) => void G.notes.push(note),
    mark: ({ G }: Context<Notebook>, index: number) => void (G.notes[index] = 1),
    win: ({ G, events, playerID }: Context<Notebook>) =>
      events.endGame({ winner: playerID, notes: [...G.notes] }),
  },
  turn: { maxMoves: 1 },
}

const printed = silenceConsole()

describe.each(VERSIONS)('the size limits on boardgame.io $name', ({ engine, adapt }) => {
  const rulesOf = (game: object, options?: BoardgameOptions<Notebook>) =>
    fromBoardgameIO<Notebook>(engine, adapt({ ...notebook, ...game }), { turnSeconds: 10, ...options })

  /** A test match throws where a server lets the match end, so this one does not get the result. */
  function startAsServer(game: object = {}, options?: BoardgameOptions<Notebook>, setup = {}) {
    const rules = rulesOf(game, options)
    const reduce: BoardgameRules<Notebook>['reduce'] = (...args) => {
      const outcome = rules.reduce(...args)
      return 'error' in outcome || !outcome.result
        ? outcome
        : { ...outcome, result: [outcome.result] as never }
    }
    const match = startRules({ ...rules, reduce }, setup)
    const getResult = () => (match.result as unknown[] | undefined)?.[0]

    /** Both players write until the match ends, or for this many rounds. */
    function play(annsNote: unknown, rounds = 3_000): void {
      for (let count = 0; count < 2 * rounds && !match.result; count++)
        match.move(
          count % 2 === 0 ? 'ann' : 'bob',
          move('write', count % 2 === 0 ? annsNote : 'An honest move.'),
        )
    }
    return { match, getResult, play }
  }

  it.each([
    ['large arguments', PADDING],
    ['characters of several bytes', '€😀'.repeat(280)],
    ['many small moves', 'x'.repeat(50)],
  ])('[BGIO-2601] filling the state with %s ends the match without a winner', (_how, note) => {
    const { match, getResult, play } = startAsServer()
    play(note)

    expect(getResult()).toEqual(ABORTED)
    expect(match.view('bob').ctx.gameover).toEqual(ABORTED.gameover)
    expect(printed()).toMatch(/without a winner, because the state outgrew 16 KiB.*max_state_kib.*"undo"/)
  })

  it("[BGIO-2601] no sparse array makes the opponent's move fail, however little room it leaves", () => {
    const results = Array.from({ length: 200 }, (_, step) => {
      const { match, getResult } = startAsServer()
      match.move('ann', move('mark', 3_000 + step))
      if (!match.result) match.move('bob', move('write', 'An honest move.'))
      return JSON.stringify(getResult())
    })
    expect(new Set(results)).toEqual(new Set([undefined, JSON.stringify(ABORTED)]))
  })

  it('[BGIO-2601] a huge array that a plugin stores is neither serialized nor kept', () => {
    const cells = { name: 'cells', setup: () => [], action: (data: 1[]) => Object.assign(data, { 4e9: 1 }) }
    const { match, getResult } = startAsServer({ plugins: [cells] })
    match.move('ann', { plugin: 'cells' })

    expect([getResult(), match.state.position.plugins['cells']]).toEqual([ABORTED, { data: [] }])
  })

  it('[BGIO-2601] many copies of a long string are not serialized', () => {
    const write = () => ({ notes: Array(100_000).fill('x'.repeat(10_000)) })
    const { match, getResult } = startAsServer({ moves: { write } }, {}, RAISED)
    match.move('ann', move('write'))
    expect(getResult()).toEqual(ABORTED)
  })

  it.each([
    [16, {}],
    [64, RAISED],
  ])("[BGIO-2601] the match ends before the opponent's view exceeds %i KiB", (kib, setup) => {
    const playerView = ({ G, playerID }: Context<Notebook>) => (playerID === '1' ? [G, G, G] : {})
    const { getResult, play } = startAsServer({ playerView }, {}, setup)
    play('x'.repeat(500))

    expect(getResult()).toEqual(ABORTED)
    expect(printed()).toContain(`a view outgrew ${kib} KiB`)
  })

  it.each<[string, (note: unknown) => unknown]>([
    ['bytes', (note: unknown) => [note, note]],
    ['values that JSON omits', () => ({ rank: undefined, suit: undefined, id: undefined, owner: undefined })],
  ])(
    '[BGIO-2601] the opponent still has a view after the match has ended because of its %s',
    (_what, show) => {
      const playerView = ({ G }: Context<Notebook>) => G.notes.flat().map(show)
      const { match, getResult } = startAsServer({ playerView, turn: {} })
      while (!match.result)
        match.move('ann', move('write', Array(match.view('bob')._stateID < 3 ? 850 : 1).fill(0)))

      expect([getResult(), match.view('bob').ctx.gameover]).toEqual([ABORTED, ABORTED.gameover])
    },
  )

  it("[BGIO-2601] a player's view counts only while they are active", () => {
    const playerView = ({ G, playerID }: Context<Notebook>) => (playerID === '1' ? Array(9).fill(G) : {})
    const rules = rulesOf({ playerView, turn: { maxMoves: 2 } })
    const reduce = (state: BoardgameState<Notebook> | null, event: object) => {
      const players = [{ userId: 'ann' }, { userId: 'bob' }]
      const context = { players, nowMs: 0, random: () => 0, maxStateBytes: 16 * 1_024 }
      return Object(rules.reduce(state, event as never, context as never))
    }
    const write = { type: 'move', userId: 'ann', move: move('write', PADDING) }

    const first = reduce(reduce(null, { type: 'start' }).state, write)
    expect([first.result, reduce(first.state, write).result]).toEqual([undefined, ABORTED])
  })

  it('[BGIO-2601] the view of a player who may act out of turn counts', () => {
    const playerView = ({ G, playerID }: Context<Notebook>) => (playerID === '1' ? Array(9).fill(G) : {})
    const { match, getResult } = startAsServer(
      { playerView, turn: { activePlayers: { all: 'play' } } },
      { mustAct: ({ ctx, playerID }) => playerID === ctx.currentPlayer },
    )
    match.move('ann', move('write', PADDING))

    expect(getResult()).toEqual(ABORTED)
  })

  it('[BGIO-2601] a value with toJSON is measured by what it returns', () => {
    const small = { cache: 'x'.repeat(20_000), toJSON: () => 'small' }
    const huge = { toJSON: () => Object.assign([], { 4e9: 1 }) }
    const plugins = Object.entries({ small, huge }).map(([name, data]) => ({
      name,
      setup: () => ({}),
      action: () => data,
    }))
    const { match, getResult } = startAsServer({ plugins })
    match.move('ann', { plugin: 'small' })
    expect(match.state.position.plugins['small']).toEqual({ data: 'small' })

    match.move('ann', { plugin: 'huge' })
    expect(getResult()).toEqual(ABORTED)
  })

  it('[BGIO-2601] a circular reference fails the move, and does not end the match', () => {
    const action = () => {
      const data = { note: PADDING, self: {} }
      return Object.assign(data, { self: data })
    }
    const { match } = startAsServer({ plugins: [{ name: 'loop', setup: () => ({}), action }] })

    expect(() => match.move('ann', { plugin: 'loop' })).toThrow('circular')
    expect(match.result).toBeUndefined()
  })

  it("[BGIO-2601] a bot's view has no limit", () => {
    const playerView = ({ playerID }: Context<Notebook>) => (playerID === '2' ? 'x'.repeat(20_000) : '')
    const turn = { activePlayers: { all: 'play' } }
    const { match } = startAsServer({ playerView, turn }, { bots: { seats: 3 }, enumerate: () => [] })
    match.move('ann', move('write', 1))
    expect(match.result).toBeUndefined()
  })

  it('[BGIO-2601] a player who has almost filled the state still forfeits', () => {
    const { match, getResult } = startAsServer(
      { turn: {} },
      { forfeit: () => ({ winner: '1', why: 'x'.repeat(150) }) },
    )
    const freeBytes = 16 * 1_024 - 300 - JSON.stringify(match.state).length
    match.move('ann', move('mark', Math.floor(freeBytes / 'null,'.length)))
    match.advance(10_000)

    expect(getResult()).toMatchObject({ winner: 'bob' })
  })

  it('[BGIO-2601] a winning move whose result is too large ends the match without a winner', () => {
    const { match, getResult, play } = startAsServer({}, {}, RAISED)
    play(PADDING, 9)
    match.move('ann', move('win'))

    expect(getResult()).toEqual(ABORTED)
    expect(printed()).toContain('the result outgrew 16 KiB')
  })

  it('[BGIO-2601] a game with large arguments can use the whole of a raised limit', () => {
    const playerView = ({ G }: Context<Notebook>) => G.notes.at(-1)
    const { match, play } = startAsServer({ playerView }, {}, RAISED)
    play(PADDING, 63)

    expect([match.result, match.view('ann').ctx.turn]).toEqual([undefined, 127])
  })

  it('[BGIO-2601] measuring the views neither changes the state nor fails a move', () => {
    const playerView = ({ G }: Context<Notebook>) => {
      if (G.notes.pop() === 'bug') throw new Error('The view has a bug.')
      return {}
    }
    const { match } = startAsServer({
      playerView,
      moves: { write: (_: unknown, note: string) => ({ notes: [note] }) },
    })
    match.move('ann', move('write', 'secret'))

    expect(match.state.position.G.notes).toEqual(['secret'])
    expect(() => match.move('bob', move('write', 'bug'))).toThrow('view failed: The view has a bug.')
  })

  it('[BGIO-2602] a game that starts too large fails, and a test throws if it grows too large', () => {
    const setup = () => ({ notes: ['x'.repeat(15_800)] })
    expect(() => startRules(rulesOf({ setup }))).toThrow('cannot start, because the state outgrew 16 KiB')
    expect(() => startRules(rulesOf({})).move('ann', move('mark', 4_000))).toThrow(
      'the game outgrew a size limit',
    )
  })
})
