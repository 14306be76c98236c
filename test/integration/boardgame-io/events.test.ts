// Bob sends every event that he is allowed to, at every point of random games. Ann plays whenever she can.
// In these games, no turn depends on an earlier one. A listed event is not safe if a bid outlasts its turn.
import { describe, expect, it } from '@jest/globals'
import {
  type Action,
  type BoardgameOptions,
  type BoardgameRules,
  type BoardgameState,
  type Ctx,
  fromBoardgameIO,
} from '#src/boardgame-io/index.ts'
import { integerBelow, type RandomStream, seededStream } from '#src/base/rng.ts'
import { move, starterFor } from '#support/boardgame-io/matches.ts'
import { silenceConsole, VERSIONS } from '#support/boardgame-io/versions.ts'
import { readProjectFile } from '#support/project-files.ts'

const GAMES = 12
const STEPS = 12
const EVENTS = [
  'endTurn',
  'pass',
  'endStage',
  'setStage',
  'endPhase',
  'setPhase',
  'setActivePlayers',
  'endGame',
]
const MOVES = ['draw', 'play', 'attack', 'defend']
const NO_EVENT = 'You cannot send that event.'
const PLAYERS = ['ann', 'bob'].map((userId, team) => ({ userId, team }))

interface Table {
  turns: number
  played: string[]
}

interface Context {
  readonly G: Table
  readonly ctx: Ctx
  readonly playerID: string
  readonly events: Record<'endTurn' | 'endStage' | 'setActivePlayers', (arg?: unknown) => void>
}

const endTurn = ({ events }: Context) => events.endTurn()
const draw = { moves: { draw: ({ events }: Context) => events.endStage() }, next: 'play' }

/** Each way to play a phase. Every move is inside a phase, so nobody can move after the last one has ended. */
const PHASES = [
  // The players take turns.
  { moves: { play: endTurn }, turn: {} },
  // The current player draws and then plays, while the opponent waits.
  {
    turn: {
      activePlayers: { currentPlayer: 'draw', others: 'wait' },
      stages: { draw, play: { moves: { play: endTurn } }, wait: { moves: {} } },
    },
  },
  // Both players draw and play at once.
  {
    turn: {
      activePlayers: { all: 'draw' },
      stages: { draw, play: { moves: { play: playAtOnce } } },
      endIf: ({ G }: Context) => G.played.length === 2,
    },
  },
  // The opponent must respond to an attack.
  {
    moves: { play: endTurn, attack },
    turn: { stages: { defend: { moves: { defend() {} } } } },
  },
]

function playAtOnce({ G, playerID, events }: Context) {
  G.played.push(playerID)
  events.endStage()
}

function attack({ events }: Context) {
  events.setActivePlayers({ others: 'defend', minMoves: 1, maxMoves: 1, revert: true })
}

function pick<Item>(random: RandomStream, items: readonly Item[]): Item {
  return items[integerBelow(random, items.length)] as Item
}

function randomGame(random: RandomStream) {
  const onBegin = ({ G }: Context) => ({ turns: G.turns + 1, played: [] })
  const phase = () => {
    const { turn, ...rest } = pick(random, PHASES)
    return { ...rest, turn: { ...turn, onBegin } }
  }
  const turnsToDeal = 1 + integerBelow(random, 3)

  return {
    setup: (): Table => ({ turns: 0, played: [] }),
    phases: {
      deal: { ...phase(), start: true, next: 'main', endIf: ({ G }: Context) => G.turns > turnsToDeal },
      main: phase(),
    },
  }
}

type State = BoardgameState<Table>

/** Calls the rules directly, so that a game can branch at every point. */
function playerOf({ reduce }: BoardgameRules<Table>) {
  const call = (state: State | null, event: object, nowMs = 0) => {
    const context = { players: PLAYERS, nowMs, maxStateBytes: 16_384, random: () => 0.5 }
    const outcome = reduce(state, event as never, context as never)
    return 'error' in outcome ? [] : [outcome.state]
  }
  /** Returns the state after each action that the rules accept. */
  const attempt = (state: State, userId: string, actions: readonly Action[]) =>
    actions.flatMap((action) => call(state, { type: 'move', userId, move: action }))

  return {
    start: () => call(null, { type: 'start' })[0] as State,
    afterMoves: (state: State, userId: string) =>
      attempt(
        state,
        userId,
        MOVES.map((name) => move(name)),
      ),
    afterBobsEvents: (state: State) =>
      attempt(
        state,
        'bob',
        EVENTS.map((event) => ({ event })),
      ),
    afterTimeout: (state: State) => call(state, { type: 'timer' }, Number.MAX_SAFE_INTEGER)[0] as State,
  }
}

/** Returns how many of Bob's events were accepted. */
function expectOnlyBobToForfeit(rules: BoardgameRules<Table>, random: RandomStream): number {
  const { start, afterMoves, afterBobsEvents, afterTimeout } = playerOf(rules)
  const waitForBob = (state: State): unknown => {
    const [next] = afterMoves(state, 'ann')
    return next ? waitForBob(next) : afterTimeout(state).position.ctx.gameover
  }

  let state = start()
  let accepted = 0
  for (let step = 0; step < STEPS; step++) {
    const branches = afterBobsEvents(state)
    for (const branch of branches) expect(waitForBob(branch)).toEqual({ forfeit: '1', winner: '0' })
    accepted += branches.length
    state = pick(random, [...branches, ...afterMoves(state, 'ann'), ...afterMoves(state, 'bob')])
  }
  return accepted
}

function optionsFromGuide(): BoardgameOptions<Table> {
  const section = readProjectFile('docs/start/boardgame-io.md').split("### Allow your board's events")[1]
  const code = /```ts\nfromBoardgameIO\(engine, game, (.+?)\)\n```/s.exec(section ?? '')?.[1]
  // oxlint-disable-next-line no-implied-eval -- runs the guide's code
  return new Function(`return ${code}`)()
}

silenceConsole()

describe.each(VERSIONS)('boardgame.io $name', (version) => {
  const { engine, adapt } = version

  function playRandomGames(options: BoardgameOptions<Table>): void {
    let accepted = 0
    for (let seed = 0; seed < GAMES; seed++) {
      const random = seededStream(seed, 'game')
      accepted += expectOnlyBobToForfeit(fromBoardgameIO(engine, adapt(randomGame(random)), options), random)
    }
    expect(accepted).toBeGreaterThan(GAMES)
  }

  function canList(event: string): boolean {
    try {
      fromBoardgameIO(engine, {}, { events: [event] })
      return true
    } catch {
      return false
    }
  }

  it('[BGIO-3171] if no turn depends on an earlier one, no listed event makes an honest player forfeit', () => {
    playRandomGames({ turnSeconds: 60, events: EVENTS.filter(canList) })
  })

  it("[BGIO-3171] if no turn depends on an earlier one, the guide's function lets no event make an honest player forfeit", () => {
    playRandomGames(optionsFromGuide())
  })

  it("the guide's function rejects arguments, and an endTurn from the opponent", () => {
    const game = { ...PHASES[0], turn: { activePlayers: { all: 'play' } } }
    const match = starterFor(version)<Table>(game, optionsFromGuide())

    expect(() => match.move('bob', { event: 'endTurn' })).toThrow(NO_EVENT)
    expect(() => match.move('ann', { event: 'endTurn', args: [{ next: '0' }] })).toThrow(NO_EVENT)
    match.move('ann', { event: 'endTurn' })
  })

  it("[BGIO-3173] an endTurn before minMoves cannot make the opponent's response stale", () => {
    const turn = { minMoves: 2, stages: { defend: { moves: { defend() {} } } } }
    const attackAndWait = ({ events }: Context) =>
      events.setActivePlayers({ currentPlayer: 'wait', others: 'defend' })
    const match = starterFor(version)({ turn, moves: { attack: attackAndWait } }, { events: ['endTurn'] })
    match.move('ann', move('attack'))
    const stateID = match.view('bob')._stateID

    expect(() => match.move('ann', { event: 'endTurn' })).toThrow('That event has no effect now.')
    match.move('bob', { move: 'defend', stateID })
  })

  it("[BGIO-3173] a setStage before the stage's minMoves takes effect", () => {
    const turn = {
      activePlayers: { currentPlayer: 'choose', minMoves: 1, maxMoves: 1 },
      stages: { choose: { moves: { build() {} } }, trade: { moves: { trade() {} } } },
    }
    const match = starterFor(version)({ turn }, { events: (_context, event) => event === 'setStage' })

    match.move('ann', { event: 'setStage', args: ['trade'] })
    expect(match.view('ann').ctx.activePlayers).toEqual({ 0: 'trade' })
  })

  it.each(['endStage', 'endPhase'])('an unchecked %s makes an honest player forfeit', (unchecked) => {
    const events = (_context: unknown, event: string) => event === unchecked
    expect(() => playRandomGames({ turnSeconds: 60, events })).toThrow(/"forfeit": "0"/)
  })
})
