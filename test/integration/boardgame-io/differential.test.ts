// Sends the same random actions, legal or not, to the adapter and to the `Master` of boardgame.io's own server.
// The games avoid two intended differences. `Master` lets a player undo a random draw, and it saves what a plugin has
// changed in place during an illegal move.
import { describe, expect, it } from '@jest/globals'
import type { RulesContext } from '#src/backend/matches/rules/rules.ts'
import { checkLossless } from '#src/backend/matches/rules/to-json.ts'
import { integerBelow, seededStream } from '#src/base/rng.ts'
import {
  type Action,
  type BoardgameRules,
  type BoardgameState,
  fromBoardgameIO,
  type GameDefinition,
  type Position,
} from '#src/boardgame-io/index.ts'
import { auction, relay, workshop } from '#support/boardgame-io/games.ts'
import {
  type GameLogEntry,
  type Master,
  silenceConsole,
  type Version,
  VERSIONS,
} from '#support/boardgame-io/versions.ts'

const GAMES = 4
const MAX_ACTIONS = 80

interface Scenario {
  readonly name: string
  readonly game: GameDefinition
  readonly numPlayers: number
  readonly setupData?: object
  readonly actions: readonly Action[]
  /** What the games must reach, in the words of `featuresOf`. */
  readonly features: readonly string[]
}

const moves = (...names: string[]) => names.map((move) => ({ move }))
const HISTORY = [{ history: 'undo' }, { history: 'undo' }, { history: 'redo' }] as const

const RELAY_ACTIONS = [
  ...moves('step', 'step', 'step', 'breathe', 'breathe', 'breathe'),
  ...['endTurn', 'pass', 'endPhase', 'endStage', 'endStage'].map((event) => ({ event })),
  { event: 'endTurn', args: [{ next: '0' }] },
  { event: 'pass', args: [{ remove: true }] },
  { event: 'setPhase', args: ['back'] },
  { event: 'setStage', args: ['run'] },
  { event: 'setStage', args: ['rest'] },
  { event: 'setStage', args: [{ stage: 'rest', maxMoves: 2 }] },
  { event: 'setActivePlayers', args: [{ all: 'run', next: { currentPlayer: 'rest' } }] },
  ...HISTORY,
]

const SCENARIOS: readonly Scenario[] = [
  {
    name: 'an auction',
    game: auction,
    numPlayers: 3,
    setupData: { rounds: 2 },
    actions: [
      ...[1, 2, 3, 'all'].map((amount) => ({ move: 'bid', args: [amount] })),
      ...moves('roll', 'roll', 'roll', 'attack', 'discard', 'discard', 'unknown'),
      { history: 'undo' },
    ],
    features: [
      ...['bid', 'roll', 'attack', 'discard', 'stale bid'].map((name) => `applied ${name}`),
      ...['bid', 'roll', 'unknown', 'stale roll', 'undo', 'inactive'].map((name) => `rejected ${name}`),
      'phase bid',
      'phase play',
      'stage bid',
      'stage defend',
      'changed order',
      'automatic event',
      'different G',
      'different log',
      'random seed',
      'gameover',
    ],
  },
  {
    name: 'a game with plugins and undo',
    game: workshop,
    numPlayers: 2,
    actions: [
      ...['add', 'whisper', 'shout', 'lend'].map((move) => ({ move, args: [3] })),
      { move: 'add', args: ['all'] },
      { plugin: 'purse', args: [7] },
      ...moves('gamble', 'finish'),
      ...HISTORY,
      ...HISTORY,
    ],
    features: [
      ...['add', 'lend', 'gamble', 'purse', 'undo', 'redo', 'stale shout'].map((name) => `applied ${name}`),
      ...['add', 'undo', 'redo', 'stale add', 'stale undo'].map((name) => `rejected ${name}`),
      'different plugins',
      'different log',
      'log metadata',
      'random seed',
    ],
  },
  {
    name: 'a game of events',
    game: relay,
    numPlayers: 4,
    // The repetition makes the end rare, so that the games get far enough.
    actions: [
      ...RELAY_ACTIONS,
      ...RELAY_ACTIONS,
      ...RELAY_ACTIONS,
      { event: 'endGame', args: [{ winner: '1' }] },
    ],
    features: [
      ...['endTurn', 'pass', 'endPhase', 'setPhase', 'endGame'].map((name) => `applied ${name}`),
      ...['setStage', 'endStage', 'setActivePlayers', 'breathe', 'undo'].map((name) => `applied ${name}`),
      'phase back',
      'stage run',
      'stage rest',
      'changed order',
      'gameover',
    ],
  },
]

interface Seen extends Position {
  readonly log?: readonly GameLogEntry[]
}

/** The two numbers from which the adapter makes an action's seed. */
type Draws = readonly [number, number]

const viaJson = <Value>(value: Value): Value => JSON.parse(JSON.stringify(value))

/** boardgame.io's server, on a database that stores JSON. */
class Reference {
  readonly #version: Version
  readonly #master: Master
  #state: Position
  #log: GameLogEntry[] = []

  constructor(version: Version, { game, numPlayers, setupData }: Scenario, draws: Draws) {
    const storage = {
      // This is the value for a synchronous database.
      type: () => 0,
      fetch: () => ({ state: viaJson(this.#state) }),
      setState: (_matchID: string, state: Position, deltalog: GameLogEntry[] = []) => {
        this.#state = viaJson(state)
        this.#log.push(...deltalog)
      },
    }
    this.#version = version
    this.#master = new version.Master(version.adapt(game), storage, { sendAll() {} })
    const seeded = { ...version.adapt(game), seed: draws.join(' ') }
    this.#state = viaJson(version.engine.InitializeGame({ game: seeded, numPlayers, setupData }))
  }

  async send(playerID: string, action: Action & { stateID: number }, draws: Draws): Promise<void> {
    const random = { data: { seed: draws.join(' ') } }
    this.#state = { ...this.#state, plugins: { ...this.#state.plugins, random } }
    await this.#master.onUpdate(toReducerAction(action, playerID), action.stateID, 'match', playerID)
  }

  seenBy(playerID: string | null): Seen {
    const filter = this.#version.engine.getFilterPlayerView(this.#master.game)
    const [, { state, log }] = filter(playerID, {
      type: 'sync',
      args: ['match', { state: this.#state, log: this.#log }],
    }).args
    // What JSON leaves of a plugin's `api` is of no use, because the client builds its own.
    const plugins = Object.fromEntries(
      Object.entries(state.plugins).map(([name, { data }]) => [name, { data }]),
    )
    const { G, ctx, _stateID } = state
    // Gamemesh gives spectators no log.
    return viaJson({ G, ctx, plugins, _stateID, ...(playerID !== null && { log }) })
  }
}

function toReducerAction({ args = [], ...action }: Action, playerID: string): object {
  if ('move' in action) return { type: 'MAKE_MOVE', payload: { type: action.move, args, playerID } }
  if ('event' in action) return { type: 'GAME_EVENT', payload: { type: action.event, args, playerID } }
  if ('plugin' in action) return { type: 'PLUGIN', payload: { type: action.plugin, args, playerID } }
  return { type: action.history.toUpperCase(), payload: { type: null, args: null, playerID } }
}

/** Calls the rules directly, because the test must know their random numbers. User IDs equal player IDs. */
class Adapted {
  /** Whether the last action was applied, and whether it drew a seed. */
  last = { wasApplied: false, hasDrawn: false }
  lastError: string | undefined
  readonly #rules: BoardgameRules
  readonly #context: Omit<RulesContext, 'random'>
  readonly #logs: Map<string, GameLogEntry[]>
  #state: BoardgameState | null = null

  constructor(version: Version, { game, numPlayers, setupData }: Scenario, draws: Draws) {
    const options = { events: () => true, log: true, undo: MAX_ACTIONS }
    const userIds = Array.from({ length: numPlayers }, (_, seat) => String(seat))
    const players = userIds.map((userId) => ({ userId, team: 0, skill: 0, data: 0, profile: 0, ready: true }))
    this.#rules = fromBoardgameIO(version.engine, version.adapt(game), options)
    this.#context = {
      players,
      queue: 'test',
      settings: setupData,
      previousSummary: null,
      nowMs: 0,
      maxStateBytes: 128 * 1_024,
    }
    this.#logs = new Map(userIds.map((userId) => [userId, []]))
    this.reduce({ type: 'start' }, draws)
  }

  reduce(event: Parameters<BoardgameRules['reduce']>[1], draws: Draws): void {
    const unused = [...draws]
    const random = () => unused.shift() ?? NaN
    const outcome = this.#rules.reduce(viaJson(this.#state), event, { ...this.#context, random })
    this.last = { wasApplied: 'state' in outcome, hasDrawn: unused.length === 0 }
    this.lastError = 'error' in outcome ? outcome.error : undefined
    if ('error' in outcome) return

    checkLossless(outcome.state, 'state')
    this.#state = viaJson(outcome.state)
    for (const { data, to = [...this.#logs.keys()] } of outcome.log ?? [])
      if ('deltalog' in data)
        for (const userId of to) this.#logs.get(userId)?.push(...(data.deltalog as GameLogEntry[]))
  }

  seenBy(playerID: string | null): Seen {
    const state = viaJson(this.#state as BoardgameState)
    const { G, ctx, plugins, _stateID } =
      playerID === null ? this.#rules.spectate(state) : this.#rules.view(state, playerID)
    return viaJson({
      G,
      ctx,
      plugins,
      _stateID,
      ...(playerID !== null && { log: this.#logs.get(playerID) ?? [] }),
    })
  }
}

function featuresOf([first, second]: readonly [Seen, Seen]): string[] {
  const { ctx, log = [] } = first
  const differing = (['G', 'plugins', 'log'] as const).filter(
    (key) => JSON.stringify(first[key]) !== JSON.stringify(second[key]),
  )
  const flags = {
    'changed order': ctx.playOrder.some((playerID, seat) => playerID !== String(seat)),
    'automatic event': log.some(({ automatic }) => automatic),
    'log metadata': log.some(({ metadata }) => metadata),
    gameover: ctx.gameover !== undefined,
  }
  return [
    `phase ${ctx.phase}`,
    ...Object.values(ctx.activePlayers ?? {}).map((stage) => `stage ${stage}`),
    ...differing.map((key) => `different ${key}`),
    ...Object.entries(flags).flatMap(([name, isSet]) => (isSet ? [name] : [])),
  ]
}

/** Plays one game, compares what everyone sees after each action, and returns the features that it reached. */
async function playGame(version: Version, scenario: Scenario, seed: number): Promise<string[]> {
  const random = seededStream(seed, scenario.name)
  const pick = <Item>(items: readonly Item[]) => items[integerBelow(random, items.length)] as Item
  const nextDraws = (): Draws => [random.next(), random.next()]
  const playerIDs = Array.from({ length: scenario.numPlayers }, (_, seat) => String(seat))

  const firstDraws = nextDraws()
  const reference = new Reference(version, scenario, firstDraws)
  const adapted = new Adapted(version, scenario, firstDraws)
  const features: string[] = []

  // A game continues for a few actions after its end, which both sides must reject.
  for (let count = 0, afterEnd = 0; count < MAX_ACTIONS && afterEnd < 3; count++) {
    const { ctx, _stateID } = reference.seenBy(null)
    const active = playerIDs.filter((id) =>
      ctx.activePlayers ? id in ctx.activePlayers : id === ctx.currentPlayer,
    )
    const playerID = pick(random.next() < 0.9 && active.length > 0 ? active : playerIDs)
    const isStale = random.next() < 0.12
    const chosen = pick(scenario.actions)
    const action = { ...chosen, stateID: isStale ? _stateID - 1 : _stateID }
    const draws = nextDraws()

    adapted.reduce({ type: 'move', userId: playerID, move: viaJson(action) }, draws)
    // boardgame.io's server would raise the state's ID for such an event.
    if (adapted.lastError === 'That event has no effect now.') continue
    await reference.send(playerID, viaJson(action), draws)

    const step = { seed, count, playerID, action }
    const seenByAll = (side: Reference | Adapted) => [...playerIDs, null].map((viewer) => side.seenBy(viewer))
    const seen = seenByAll(reference)
    const actual = seenByAll(adapted)
    // `toEqual` is slow, so it runs only if the JSON differs.
    if (JSON.stringify(actual) !== JSON.stringify(seen))
      expect({ step, seen: actual }).toEqual({ step, seen })

    const { wasApplied, hasDrawn } = adapted.last
    const name = active.includes(playerID)
      ? `${isStale ? 'stale ' : ''}${Object.values(chosen)[0] as string}`
      : 'inactive'
    features.push(`${wasApplied ? 'applied' : 'rejected'} ${name}`, ...featuresOf(seen as [Seen, Seen]))
    if (hasDrawn) features.push('random seed')
    if (ctx.gameover !== undefined) afterEnd++
  }
  return features
}

silenceConsole()

describe.each(VERSIONS)('boardgame.io $name', (version) => {
  it.each(SCENARIOS)(
    "[BGIO-2500] everyone sees what boardgame.io's server would send them in $name",
    async (scenario) => {
      const reached: string[] = []
      for (let seed = 1; seed <= GAMES; seed++) reached.push(...(await playGame(version, scenario, seed)))

      expect(scenario.features.filter((feature) => !reached.includes(feature))).toEqual([])
    },
  )
})
