import { describe, expect, it } from '@jest/globals'
import {
  type Action,
  type BoardgameOptions,
  botTask,
  fromBoardgameIO,
  type GameDefinition,
} from '#src/boardgame-io/index.ts'
import {
  type Auction,
  auction,
  type Context,
  relay,
  type Workshop,
  workshop,
} from '#support/boardgame-io/games.ts'
import { ALONE, move, starterFor, THREE } from '#support/boardgame-io/matches.ts'
import { NEWEST, silenceConsole, VERSIONS } from '#support/boardgame-io/versions.ts'

const BOT_DELAY_MS = 300
const UNDO = { history: 'undo' } as const
const NOT_NOW = 'That is not allowed now.'
const NO_EVENT = 'You cannot send that event.'

silenceConsole()

describe.each(VERSIONS)('boardgame.io $name', (version) => {
  const { adapt, ai } = version
  const start = starterFor(version)

  describe('events', () => {
    it.each(['endGame', 'endTurn', 'setPhase'])('[BGIO-2501] a player cannot send %s by default', (event) => {
      expect(() => start(workshop).move('ann', { event })).toThrow(NO_EVENT)
    })

    it('[BGIO-2501] a list allows only its events, and only without arguments', () => {
      const match = start(workshop, { events: ['endTurn'] })

      expect(() => match.move('ann', { event: 'endGame' })).toThrow(NO_EVENT)
      expect(() => match.move('ann', { event: 'endTurn', args: [{ next: '0' }] })).toThrow(NO_EVENT)
      match.move('ann', { event: 'endTurn' })
      expect(match.turn).toEqual(['bob'])
    })

    it.each(['endTurn', 'pass'])('[BGIO-2961] only the current player can send a listed %s', (event) => {
      const match = start({ ...workshop, turn: { activePlayers: { all: 'play' } } }, { events: [event] })

      expect(() => match.move('bob', { event })).toThrow(NO_EVENT)
      match.move('ann', { event })
      expect(match.state.position.ctx.currentPlayer).toBe('1')
    })

    it.each(['endStage', 'setStage', 'endPhase', 'setPhase', 'setActivePlayers', 'endGame', 'endturn'])(
      '[BGIO-3170] rules that list %s do not load',
      (event) => {
        const load = () => fromBoardgameIO(version.engine, adapt(workshop), { events: ['endTurn', event] })
        expect(load).toThrow(`To allow "${event}", pass a function`)
      },
    )

    it('[BGIO-2501] a function decides from the state, the player and the arguments', () => {
      const events: BoardgameOptions<Workshop>['events'] = ({ G, playerID }, event, arg) =>
        G.trap === 13 && event === 'endTurn' && Object(arg).next !== playerID
      const match = start(workshop, { events }, THREE)

      expect(() => match.move('ann', { event: 'endTurn', args: [{ next: '0' }] })).toThrow(NO_EVENT)
      match.move('ann', { event: 'endTurn', args: [{ next: '2' }] })
      expect(match.turn).toEqual(['cy'])
    })

    it.each(['endGame', 'toString'])(
      '[BGIO-2501] no option allows %s if the game does not offer it',
      (event) => {
        const match = start({ ...workshop, events: { endGame: false } }, { events: () => true })
        expect(() => match.move('ann', { event })).toThrow(NO_EVENT)
      },
    )
  })

  describe('forged actions', () => {
    it.each<[unknown, string]>([
      [null, 'That is not an action.'],
      ['add', 'That is not an action.'],
      [{ history: 'reset' }, 'That is not an action.'],
      [{ type: 'SYNC', state: { G: { total: 50 } } }, 'That is not an action.'],
      [{ type: 'GAME_EVENT', payload: { type: 'endGame' } }, 'That is not an action.'],
      [{ move: 'constructor' }, 'You cannot make that move now.'],
      [{ move: ['add'], args: [1] }, 'You cannot make that move now.'],
      [{ move: 'add', args: 1 }, 'The arguments must be an array.'],
      [move('add', { toString: null }), 'The arguments cannot be converted to a string.'],
      [{ move: 'add', args: [1], stateID: 1 }, 'The game has changed since you saw it.'],
      [{ event: ['endTurn'] }, NO_EVENT],
      [{ event: 'endTurn', args: { length: 0 } }, NO_EVENT],
      [{ plugin: 'random', args: [{ seed: 1 }] }, 'That plugin has no action.'],
      [{ plugin: 'tax' }, 'That plugin has no action.'],
    ])('[BGIO-2502] %j is rejected', (action, message) => {
      const match = start(workshop, { events: ['endTurn'], undo: 1 })
      expect(() => match.move('ann', action as never)).toThrow(message)
    })

    it.each<Action>([move('add', 1), { event: 'endTurn' }, { plugin: 'purse', args: [9] }, UNDO])(
      "[BGIO-2502] a player cannot send %j in another player's name",
      (action) => {
        const match = start(workshop, { events: ['endTurn'], undo: 1 })
        match.move('ann', move('add', 1))

        const forged = { ...action, playerID: '0', payload: { playerID: '0' } }
        expect(() => match.move('bob', forged)).toThrow('It is not your turn.')
      },
    )
  })

  describe('hidden information', () => {
    it('[BGIO-2503] neither the state nor a view has a seed, even in the undo and redo stacks', () => {
      const match = start(workshop, { undo: 3 })
      const everything = () => JSON.stringify([match.state, match.view('ann'), match.spectate()])
      expect(everything()).not.toMatch(/seed|prngstate/)

      for (const action of [move('draw'), move('add', 1), move('add', 2), UNDO]) {
        match.move('ann', action)
        expect(everything()).not.toMatch(/seed|prngstate/)
      }
    })

    it("[BGIO-2503] the match's seed decides every draw, and the game's own seed decides none", () => {
      const drawsOf = (seed: number) => {
        const match = start({ ...workshop, seed: 'fixed' }, {}, { seed })
        match.move('ann', move('draw'))
        match.move('ann', move('draw'))
        return match.view('ann').G.draws
      }
      const deckOf = (seed: number) =>
        start({ ...auction, seed: 'fixed' }, {}, { seed }).state.position.G.deck

      expect(drawsOf(1)).toEqual(drawsOf(1))
      expect(new Set([...drawsOf(1), ...drawsOf(2)]).size).toBe(4)
      expect(deckOf(1)).toEqual(deckOf(1))
      expect(deckOf(1)).not.toEqual(deckOf(2))
    })

    it('[BGIO-2504] a view has only the current state, as playerView filters it', () => {
      const match = start(workshop, { undo: 3 })
      match.move('ann', move('add', 2))
      const position = {
        G: { total: 2, draws: [] },
        ctx: match.state.position.ctx,
        plugins: {
          log: { data: {} },
          events: { data: {} },
          random: {},
          purse: { data: {} },
          tax: { data: {} },
        },
        _stateID: 1,
      }
      const shared = { ...position, seats: ['ann', 'bob'], isActive: false, deadlineMs: null }

      expect(match.view('bob')).toEqual({ ...shared, playerID: '1' })
      expect(match.spectate()).toEqual({ ...shared, playerID: null })
      expect(match.view('ann')).toMatchObject({ isActive: true, plugins: { purse: { data: { 0: 2 } } } })
    })

    it('[BGIO-2504] nothing is logged by default', () => {
      const match = start(workshop)
      match.move('ann', move('add', 2))
      expect([match.log('ann'), match.log('bob')]).toEqual([[], []])
    })

    it("[BGIO-2504] the log hides a bot's redacted arguments from every player", () => {
      const match = start(auction, { log: true, bots: { seats: 2 } }, ALONE)
      match.advance(BOT_DELAY_MS)

      const entry = { action: { payload: { type: 'bid', playerID: '1', args: null } } }
      expect(match.log('ann')).toMatchObject([{ data: { deltalog: [entry, { automatic: true }] } }])
    })
  })

  describe('undo', () => {
    it('[BGIO-2505] is off by default, and in a game with disableUndo', () => {
      for (const match of [start(workshop), start({ ...workshop, disableUndo: true }, { undo: 1 })]) {
        match.move('ann', move('add', 1))
        expect(() => match.move('ann', UNDO)).toThrow('Undo is off.')
        expect(JSON.stringify(match.state).match(/"total"/g)).toHaveLength(1)
      }
    })

    it('[BGIO-2505] takes back only as many moves as the option says, and stores one copy for each', () => {
      const match = start(workshop, { undo: 2 })
      for (const amount of [1, 2, 4]) match.move('ann', move('add', amount))
      expect(JSON.stringify(match.state).match(/"total"/g)).toHaveLength(3)

      match.move('ann', UNDO)
      match.move('ann', UNDO)
      expect(() => match.move('ann', UNDO)).toThrow(NOT_NOW)
      expect(match.view('ann').G.total).toBe(1)
    })

    it('[BGIO-2505] stops at a move that used random', () => {
      const match = start(workshop, { undo: 5 })
      for (const action of [move('add', 1), move('draw'), move('add', 2), UNDO]) match.move('ann', action)

      expect(() => match.move('ann', UNDO)).toThrow(NOT_NOW)
      expect(match.view('ann').G).toEqual({ total: 1, draws: [expect.any(Number)] })
    })

    it('[BGIO-2505] takes back a move that has serialized its context, which reveals no seed', () => {
      const remember = ({ random }: Context<never>) => ({ note: JSON.stringify(random) })
      const match = start({ setup: () => ({ note: '' }), moves: { remember } }, { undo: 1 })
      match.move('ann', move('remember'))
      expect(match.view('ann').G.note).not.toContain('seed')

      match.move('ann', UNDO)
      expect(match.view('ann').G.note).toBe('')
    })

    it('[BGIO-2505] is rejected while another player is active', () => {
      const match = start(relay, { undo: 5, events: () => true })
      match.move('ann', { event: 'setActivePlayers', args: [{ all: 'run' }] })
      expect(() => match.move('ann', UNDO)).toThrow('while other players are active')
    })
  })

  describe('leaving', () => {
    it('[BGIO-2508] forfeits the game, and the boards get a newer state with ctx.gameover', () => {
      const match = start(workshop, { turnSeconds: 10 })
      match.leave('bob')

      const gameover = { forfeit: '1', winner: '0' }
      expect(match.result).toEqual({ gameover, seats: ['ann', 'bob'], winner: 'ann' })
      expect(match.view('ann')).toMatchObject({
        ctx: { gameover },
        _stateID: 1,
        isActive: false,
        deadlineMs: null,
      })
    })

    it('[BGIO-2508] ends a game for three only when it needs that seat, and names no winner', () => {
      const match = start(workshop, {}, THREE)
      match.leave('bob')
      expect([match.result, match.view('ann').seats]).toEqual([undefined, THREE.players])

      match.move('ann', move('finish'))
      expect(match.result).toEqual({ gameover: { forfeit: '1' }, seats: THREE.players, winner: null })
    })

    it('[BGIO-2508] ends with what the forfeit option returns', () => {
      const match = start(workshop, { forfeit: ({ playerID }) => ({ loser: playerID, winner: '2' }) }, THREE)
      match.leave('ann')
      expect(match.result).toMatchObject({ gameover: { loser: '0', winner: '2' }, winner: 'cy' })
    })

    it('[BGIO-2508] gives the seat to a bot if the game has bots, until the last player leaves', () => {
      const match = start(workshop, { bots: { seats: 2 } })
      match.leave('ann')
      match.advance(BOT_DELAY_MS)
      expect(match.view('bob')).toMatchObject({ seats: [null, 'bob'], isActive: true })

      match.leave('bob')
      expect(match.result).toMatchObject({ gameover: { forfeit: '1' }, winner: null })
    })

    it('[BGIO-2508] is not the same as being away', () => {
      const match = start(workshop, { turnSeconds: 10 })
      const { state, timerAtMs } = match
      match.away('ann')
      expect([match.state, match.timerAtMs, match.turn]).toEqual([state, timerAtMs, ['ann']])
    })
  })

  describe('bots', () => {
    const bots = { seats: 2 }

    it('[BGIO-2509] fill the empty seats, and play a whole game', () => {
      const match = start(auction, { bots: { seats: 4 } }, ALONE)
      expect(match.view('ann').seats).toEqual(['ann', null, null, null])

      for (let round = 0; round < 100 && !match.result; round++) {
        const { G, ctx, isActive } = match.view('ann')
        if (isActive) match.move('ann', auction.ai.enumerate(G, ctx, '0')[0] as Action)
        else match.advance(BOT_DELAY_MS)
      }
      expect(match.state.position.G.scores).not.toContain(0)
      expect(match.result).toMatchObject({ gameover: { winner: expect.any(String) } })
    })

    it('[BGIO-2509] pick at random, and skip illegal actions', () => {
      const enumerate = () => [move('bid', 'all'), move('roll'), move('bid', 1), move('bid', 2)]
      const bids = Array.from({ length: 12 }, (_, seed) => {
        const match = start(auction, { bots, enumerate }, { ...ALONE, seed })
        match.advance(BOT_DELAY_MS)
        return match.state.position.G.bids[1]
      })
      expect(new Set(bids)).toEqual(new Set([1, 2]))
    })

    it('[BGIO-2509] see only their own view, even if playerView changes its argument', () => {
      const seen: Workshop[] = []
      const playerView = ({ G }: Context<Workshop>) => Object.assign(G, { trap: 0 })
      const enumerate = (G: Workshop) => {
        seen.push(G)
        return [move('finish')]
      }
      const match = start({ ...workshop, playerView }, { bots, enumerate }, ALONE)
      match.move('ann', move('finish'))
      match.advance(BOT_DELAY_MS)

      expect(seen).toMatchObject([{ trap: 0 }])
      expect(match.state.position.G.trap).toBe(13)
    })

    it.each([
      { move: 'bid', args: 2 },
      { type: 'MAKE_MOVE', payload: { type: 'bid', args: [2] } },
    ])('[BGIO-2509] understand %j from ai.enumerate', (action) => {
      const match = start({ ...auction, ai: { enumerate: () => [action] } }, { bots }, ALONE)
      match.advance(BOT_DELAY_MS)
      expect(match.state.position.G.bids).toEqual([null, 2])
    })

    it("[BGIO-2509] are not delayed by a player's moves", () => {
      const match = start(auction, { bots: { seats: 3 } })
      match.advance(BOT_DELAY_MS - 1)
      match.move('ann', move('bid', 1))
      match.advance(1)
      expect(match.state.position.G.bids).toEqual([1, null, expect.any(Number)])
    })

    it.each([[[]], [[move('roll')]]])(
      '[BGIO-2510] with the actions %j wait while a player is active, and then forfeit',
      (actions) => {
        const match = start(auction, { bots, enumerate: () => actions, turnSeconds: 60 }, ALONE)
        match.advance(1_000)
        expect([match.result, match.timerAtMs]).toEqual([undefined, match.view('ann').deadlineMs])

        match.move('ann', move('bid', 1))
        match.advance(BOT_DELAY_MS)
        expect(match.result).toEqual({
          gameover: { forfeit: '1', winner: '0' },
          seats: ['ann', null],
          winner: 'ann',
        })
      },
    )

    it('[BGIO-2509] pause before each of their moves', () => {
      const match = start(workshop, { bots, enumerate: () => [move('add', 1)] }, ALONE)
      match.move('ann', move('finish'))
      match.advance(3 * BOT_DELAY_MS)
      expect(match.state.position.G.total).toBe(3)
    })

    it('[BGIO-2510] give up after 20 actions that are illegal or throw', () => {
      let attempts = 0
      const game = { turn: { maxMoves: 1 }, moves: { pass() {}, crash: () => JSON.parse(`{${++attempts}`) } }
      const match = start(game, { bots, enumerate: () => Array(50).fill(move('crash')) }, ALONE)
      match.move('ann', move('pass'))

      match.advance(BOT_DELAY_MS)
      expect([match.result, attempts]).toMatchObject([{ winner: 'ann' }, 20])
    })

    it('[BGIO-2510] are not blocked by another bot that has no legal action', () => {
      const enumerate = (_G: Auction, _ctx: unknown, playerID: string) => [
        move('bid', playerID === '3' ? 1 : 'all'),
      ]
      const match = start(auction, { bots: { seats: 4 }, enumerate }, ALONE)
      match.advance(BOT_DELAY_MS)
      expect(match.state.position.G.bids).toEqual([null, null, null, 1])
    })
  })

  describe('bots with tasks', () => {
    const bots = { seats: 2, useTasks: true }

    function startAtBotsTurn(game: GameDefinition<Workshop> = workshop) {
      const match = start(game, { bots }, ALONE)
      match.move('ann', move('finish'))
      return match
    }

    it("[BGIO-2511] send the bot's view to onTask, and play its answer", () => {
      const match = startAtBotsTurn()
      expect(match.task).toMatchObject({ playerID: '1', position: { G: { total: 0 }, _stateID: 1 } })
      expect(JSON.stringify(match.task)).not.toContain('trap')

      match.advance(29_999)
      match.answer(move('add', 5))
      expect(match.timerAtMs).toBe(match.nowMs + 30_000)
      expect(match.task).toMatchObject({ position: { G: { total: 5 } } })
      match.answer({ event: 'endTurn' })
      expect([match.task, match.turn]).toEqual([undefined, ['ann']])
    })

    it.each([null, 'add', move('add', 13)])('[BGIO-2511] play at random if the answer is %j', (answer) => {
      const match = startAtBotsTurn()
      match.answer(answer as never)
      expect([match.turn, match.view('ann').G.total]).toEqual([['ann'], 0])
    })

    it('[BGIO-2511] play at random if no answer arrives for 30 seconds', () => {
      const match = startAtBotsTurn()
      match.advance(30_000)
      expect(match.turn).toEqual(['ann'])
    })

    it('[BGIO-2511] play at random if the view is too large for a task', () => {
      // It has fewer than 4,096 characters, but more bytes.
      const match = startAtBotsTurn({ ...workshop, playerView: () => 'é'.repeat(2_048) })
      expect(match.task).toBeUndefined()

      match.advance(BOT_DELAY_MS)
      expect(match.turn).toEqual(['ann'])
    })

    it('[BGIO-2511] give the task to a bot that has something to do', () => {
      const enumerate = (_G: Auction, _ctx: unknown, playerID: string) =>
        playerID === '2' ? [move('bid', 1)] : []
      expect(start(auction, { bots: { ...bots, seats: 3 }, enumerate }, ALONE).task?.playerID).toBe('2')
    })

    it('[BGIO-2511] botTask lets MCTSBot find the winning move', async () => {
      const enumerate = ({ total }: Workshop) =>
        [move('add', total === 0 ? 50 : 1), move('add', 49)].toReversed()
      const game = { ...workshop, turn: { maxMoves: 1 }, ai: { enumerate } }
      const onTask = botTask(() => new ai.MCTSBot({ game: adapt(game), enumerate, iterations: 30, seed: 1 }))
      const match = start(game, { bots }, ALONE)
      match.move('ann', move('add', 0))

      const answer = await onTask({ task: match.task as never })
      expect(answer).toEqual(move('add', 50))
      match.answer(answer)
      expect(match.result).toEqual({ gameover: { winner: '1' }, seats: ['ann', null], winner: null })
    })

    it("[BGIO-2511] botTask returns RandomBot's event, or null if the bot has no action or throws", async () => {
      const { task } = startAtBotsTurn()
      const answerWith = (enumerate: () => Action[]) =>
        botTask(() => new ai.RandomBot({ enumerate }))({ task: task as never })
      const fail = () => {
        throw new Error('The deck is hidden.')
      }

      expect(await answerWith(() => [{ event: 'endTurn' }])).toEqual({ event: 'endTurn' })
      expect(await answerWith(() => [])).toBeNull()
      expect(await answerWith(fail)).toBeNull()
    })
  })

  describe('chat', () => {
    it('[BGIO-2512] is off by default', () => {
      expect(() => start(workshop).move('ann', { chat: 'Hi' })).toThrow('Chat is off.')
    })

    it('[BGIO-2512] works out of turn, names the real sender, and leaves the game unchanged', () => {
      const match = start(workshop, { chat: true })
      const before = match.view('ann')
      match.move('bob', { chat: 'Hi', sender: '0' } as never)

      expect(match.log('ann')).toMatchObject([{ data: { sender: '1', payload: 'Hi' } }])
      expect([match.view('ann'), match.turn]).toEqual([before, ['ann']])
    })

    it.each([[{}], [['Hi']], [1], [null]])('[BGIO-2700] rejects %j, which is not a string', (chat) => {
      const match = start(workshop, { chat: true })
      expect(() => match.move('bob', { chat })).toThrow('The "chat" option')
      expect(match.log('ann')).toEqual([])
    })

    it('[BGIO-2700] accepts only the payloads that a function allows', () => {
      const match = start(workshop, { chat: (payload) => typeof Object(payload).text === 'string' })
      for (const chat of ['Hi', { text: {} }])
        expect(() => match.move('bob', { chat })).toThrow('The "chat" option')
      match.move('bob', { chat: { text: 'Hi' } })

      expect(match.log('ann')).toMatchObject([{ data: { payload: { text: 'Hi' } } }])
    })

    it('[BGIO-2512] gives each player an equal share of 256 KiB', () => {
      const match = start(workshop, { chat: true }, { players: ['ann', 'bob', 'cy', 'di'] })
      // With its quotes and the log's overhead, it counts as 2 KiB.
      const message = { chat: 'é'.repeat(973) }
      for (let count = 0; count < 32; count++) match.move('bob', message)

      expect(() => match.move('bob', { chat: '' })).toThrow('too many messages')
      match.move('ann', message)
    })
  })

  describe('the start', () => {
    it("[BGIO-2513] passes the lobby's settings as setupData, and none in a public match", () => {
      expect(start(auction, {}, { settings: { rounds: 3 } }).view('ann').G.roundsLeft).toBe(3)
      expect(start(auction).view('ann').G.roundsLeft).toBe(1)
    })

    it('[BGIO-2513] takes setupData from the option instead, if it is set', () => {
      const setupData = ({ queue }: { queue: string }) => ({ rounds: queue === 'long' ? 9 : 2 })
      const match = start(auction, { setupData }, { queue: 'long', settings: { rounds: 3 } })
      expect(match.view('ann').G.roundsLeft).toBe(9)
    })

    it('[BGIO-2513] is rejected by validateSetupData, minPlayers and maxPlayers', () => {
      expect(() => start(auction, {}, { settings: { rounds: 0 } })).toThrow('Play at least one round.')
      expect(() => start(auction, {}, ALONE)).toThrow('This game needs at least 2 players.')
      expect(() => start(auction, { bots: { seats: 5 } })).toThrow('This game allows at most 4 players.')
    })

    it('[BGIO-2513] fixes the players, so nobody can join later', () => {
      const match = start(workshop, {}, { backfill: true, seats: 3 })
      expect(() => match.join('cy')).toThrow('fixed number of players')
    })
  })

  describe('the end', () => {
    it.each([
      [{ winner: '1' }, 'bob'],
      [{ winner: 0 }, 'ann'],
      [{ winner: 'length' }, null],
      [{ draw: true }, null],
      [false, null],
    ])('[BGIO-2514] the gameover %j has the winner %s', (gameover, winner) => {
      const match = start(workshop, { events: () => true })
      match.move('ann', { event: 'endGame', args: [gameover] })
      expect(match.result).toEqual({ gameover, seats: ['ann', 'bob'], winner })
    })

    it('[BGIO-2514] the endIf option ends a game that sets no gameover', () => {
      const match = start(relay, { endIf: ({ G }) => G.steps === 2 && { winner: '1' } })
      match.move('ann', move('step'))
      expect(match.result).toBeUndefined()

      match.move('ann', move('step'))
      expect(match.result).toMatchObject({ gameover: { winner: '1' }, winner: 'bob' })
    })
  })
})

describe('a mistake in the setup', () => {
  const { engine, adapt } = NEWEST

  it.each([
    [undefined, 'ProcessGameConfig'],
    [{ default: engine }, 'ProcessGameConfig'],
    [{ ...engine, getFilterPlayerView: undefined }, 'getFilterPlayerView'],
  ])('[BGIO-2515] names the supported versions, and what the engine lacks (%#)', (wrong, missing) => {
    expect(() => fromBoardgameIO(wrong as never, adapt(workshop))).toThrow(
      `needs boardgame.io ${VERSIONS.map(({ name }) => name).join(' to ')}, but its first argument has no ${missing}.`,
    )
  })

  it('[BGIO-2515] says that the game is missing, or that bots need enumerate', () => {
    expect(() => fromBoardgameIO(engine, undefined as never)).toThrow('must be your game object')
    expect(() => fromBoardgameIO(engine, adapt(relay), { bots: { seats: 2 } })).toThrow('need "ai.enumerate"')
  })
})
