// The only file that calls boardgame.io. It uses the reducer of `boardgame.io/internal`, and repeats the checks that
// boardgame.io's server makes before it calls that reducer.
import type { Action, Ctx, Position } from '../client/boardgame-io/messages.ts'

const NEEDED = ['ProcessGameConfig', 'InitializeGame', 'CreateGameReducer', 'getFilterPlayerView'] as const

/** What `import * as engine from 'boardgame.io/internal'` gives you. */
export interface BoardgameEngine {
  readonly ProcessGameConfig: EngineFunction
  readonly InitializeGame: EngineFunction
  readonly CreateGameReducer: EngineFunction
  readonly getFilterPlayerView: EngineFunction
}

type EngineFunction = (...args: never[]) => unknown

/** Your game object. Only the type of `G` is taken from it. */
export type GameDefinition<G = unknown> = { readonly setup?: ((...args: never[]) => G) | undefined } | object

/** An entry of the undo or redo stack. If it equals the current state, only its player and move are stored. */
interface Snapshot<G> extends Partial<Omit<Position<G>, '_stateID'>> {
  readonly playerID?: string | undefined
  readonly moveType?: string | undefined
}

/** boardgame.io's state, as a match stores it. */
export interface StoredPosition<G> extends Position<G> {
  readonly _undo: readonly Snapshot<G>[]
  readonly _redo: readonly Snapshot<G>[]
}

interface GameLogEntry {
  readonly action: ReducerAction
  readonly redact?: boolean
}

export interface Step<G> {
  readonly position: StoredPosition<G>
  readonly deltalog: readonly GameLogEntry[]
  /** Whether the action has used boardgame.io's `random`. */
  readonly hasDrawn: boolean
}

interface ReducerAction {
  readonly type: string
  readonly payload: { readonly type: string | null; readonly args: unknown; readonly playerID: string }
}

interface ReducerState<G> extends StoredPosition<G> {
  readonly deltalog?: readonly GameLogEntry[]
  readonly transients?: {
    /** Has a payload if a plugin has rejected the action. */
    readonly error?: { readonly payload?: { readonly plugin: string; readonly message: string } }
  }
}

/** The game, with the defaults and helpers that `ProcessGameConfig` adds. */
interface Game<G> {
  readonly disableUndo?: boolean
  readonly minPlayers?: number
  readonly maxPlayers?: number
  readonly moveNames: readonly string[]
  readonly plugins: readonly { readonly name: string; readonly action?: unknown }[]
  readonly ai?: { readonly enumerate?: (G: G, ctx: Ctx, playerID: string) => readonly object[] }
  readonly validateSetupData?: (setupData: unknown, numPlayers: number) => string | undefined
  readonly flow: {
    readonly eventNames: readonly string[]
    /** Omits the events that the game's `events` has turned off. */
    readonly enabledEventNames: readonly string[]
    isPlayerActive(G: G, ctx: Ctx, playerID: string): boolean
    getMove(ctx: Ctx, name: string, playerID: string): { readonly ignoreStaleStateID?: boolean } | null
  }
}

type Filter<G> = (
  playerID: string | null,
  message: { readonly type: 'update'; readonly args: readonly [matchID: string, Position<G>] },
) => { readonly args: readonly [matchID: string, Position<G>] }

interface Internals<G> {
  ProcessGameConfig(definition: object): Game<G>
  InitializeGame(options: { game: object; numPlayers: number; setupData: unknown }): ReducerState<G>
  CreateGameReducer(options: { game: Game<G> }): (state: object, action: ReducerAction) => ReducerState<G>
  getFilterPlayerView(game: Game<G>): Filter<G>
}

/**
 * Runs one game. boardgame.io keeps its random generator in the state, and seeds it with the time, which a player can
 * guess. Here, each action that draws gets a new seed from the match's `random`, and no seed is ever stored.
 */
export class Engine<G> {
  readonly game: Game<G>
  readonly #internals: Internals<G>
  readonly #reducer: ReturnType<Internals<G>['CreateGameReducer']>
  readonly #filter: Filter<G>
  readonly #undoDepth: number

  constructor(engine: BoardgameEngine, definition: GameDefinition<G>, undoDepth: number) {
    const missing = NEEDED.find((name) => typeof engine?.[name] !== 'function')
    if (missing)
      throw new TypeError(
        `fromBoardgameIO needs boardgame.io 0.49.2 to 0.50.2, but its first argument has no ${missing}. ` +
          "Pass the engine from: import * as engine from 'boardgame.io/internal'",
      )
    if (typeof definition !== 'object' || definition === null)
      throw new TypeError(
        "The second argument of fromBoardgameIO must be your game object. Check the game's import.",
      )

    this.#internals = engine as unknown as Internals<G>
    this.#undoDepth = 'disableUndo' in definition && definition.disableUndo ? 0 : undoDepth
    this.game = this.#internals.ProcessGameConfig({ ...definition, disableUndo: this.#undoDepth === 0 })
    this.#reducer = this.#internals.CreateGameReducer({ game: this.game })
    this.#filter = this.#internals.getFilterPlayerView(this.game)
  }

  /** Returns the first position, or why the game cannot start. */
  start(numPlayers: number, setupData: unknown, random: () => number): StoredPosition<G> | string {
    const { minPlayers = 1, maxPlayers = Infinity } = this.game
    if (numPlayers < minPlayers) return `This game needs at least ${minPlayers} players.`
    if (numPlayers > maxPlayers) return `This game allows at most ${maxPlayers} players.`

    const game = { ...this.game, seed: newSeed(random) }
    return (
      game.validateSetupData?.(setupData, numPlayers) ||
      toStored(this.#internals.InitializeGame({ game, numPlayers, setupData }), 0)
    )
  }

  activePlayers({ G, ctx }: Position<G>): string[] {
    if (ctx.gameover !== undefined) return []
    const playerIDs = Array.from({ length: ctx.numPlayers }, (_, seat) => String(seat))
    return playerIDs.filter((playerID) => this.game.flow.isPlayerActive(G, ctx, playerID))
  }

  /**
   * Returns the players whom the game is waiting for. Some games put the others in a stage without moves, which leaves
   * them active. If no active player has a move, the game is waiting for an event from any of them.
   */
  awaitedPlayers(position: Position<G>): string[] {
    const { moveNames, flow } = this.game
    const active = this.activePlayers(position)
    const movers = active.filter((playerID) =>
      moveNames.some((name) => flow.getMove(position.ctx, name, playerID)),
    )
    return movers.length > 0 ? movers : active
  }

  /** Returns the next position, or why the action is illegal. Plugins can modify `position` in either case. */
  apply(
    position: StoredPosition<G>,
    playerID: string,
    action: Action,
    random: () => number,
  ): Step<G> | string {
    const reducerAction = this.#check(position, playerID, action)
    if (typeof reducerAction === 'string') return reducerAction

    // The seed is drawn only if it is used, because the server hides the error of a move that has called `random`.
    // It is not enumerable, so a move that copies or serializes its context does not use it.
    let seed: string | undefined
    const data = Object.defineProperty({}, 'seed', { get: () => (seed ??= newSeed(random)) })
    const { G, ctx, plugins, _undo } = position
    const undo = _undo.map((entry) => (entry.ctx ? entry : { ...entry, ...copy({ G, ctx, plugins }) }))
    const next = this.#reducer(
      { ...position, plugins: { ...plugins, random: { data } }, _undo: undo },
      reducerAction,
    )
    const error = next.transients?.error
    if (error?.payload?.plugin === 'events') throw misusedEvent(error.payload.message)
    // boardgame.io has printed its reason to the server's log. The player does not get it, because it can be secret.
    if (error) return 'That is not allowed now.'

    // Undoing a draw would let the player draw again.
    const hasDrawn = seed !== undefined
    return {
      position: toStored(next, hasDrawn ? 0 : this.#undoDepth),
      deltalog: next.deltalog ?? [],
      hasDrawn,
    }
  }

  /** Applies the `playerView` of the game and of its plugins. */
  view({ G, ctx, plugins, _stateID }: Position<G>, playerID: string | null): Position<G> {
    const [, seen] = this.#filter(playerID, {
      type: 'update',
      args: ['', { G, ctx, plugins, _stateID }],
    }).args
    return { G: seen.G, ctx: seen.ctx, plugins: seen.plugins, _stateID }
  }

  /** A player can send anything as the action. Returns it in the reducer's format, or why it is illegal. */
  #check(position: Position<G>, playerID: string, action: Action): ReducerAction | string {
    const { args = [], stateID = position._stateID } = action
    const active = this.activePlayers(position)
    if (!active.includes(playerID)) return 'It is not your turn.'
    if (!Array.isArray(args)) return 'The arguments must be an array.'
    if (!isPrintable(args)) return 'The arguments cannot be converted to a string.'

    const isStale = stateID !== position._stateID
    const named = (type: string, name: string) => ({ type, payload: { type: name, args, playerID } })
    if ('move' in action) {
      // boardgame.io would also find the names that every object inherits, such as `constructor`.
      const move =
        this.game.moveNames.includes(action.move) &&
        this.game.flow.getMove(position.ctx, action.move, playerID)
      if (!move) return 'You cannot make that move now.'
      return isStale && !move.ignoreStaleStateID ? STALE : named('MAKE_MOVE', action.move)
    }

    if (isStale) return STALE
    if ('event' in action)
      return this.game.flow.eventNames.includes(action.event)
        ? named('GAME_EVENT', action.event)
        : 'That is not an event.'
    if ('plugin' in action) {
      const hasAction = this.game.plugins.some((plugin) => plugin.name === action.plugin && plugin.action)
      return hasAction ? named('PLUGIN', action.plugin) : 'That plugin has no action.'
    }

    if (action.history !== 'undo' && action.history !== 'redo') return 'That is not an action.'
    if (this.#undoDepth === 0) return 'Undo is off. To allow it, set the "undo" option of fromBoardgameIO.'
    if (active.length > 1) return 'You cannot undo or redo while other players are active.'
    return { type: action.history.toUpperCase(), payload: { type: null, args: null, playerID } }
  }
}

const STALE = 'The game has changed since you saw it.'

/**
 * The game has called an event where boardgame.io forbids it, such as in `endIf`. That is a bug in the game, and not an
 * illegal move. `message` is an explanation, followed by the stack trace of that call.
 */
function misusedEvent(message: string): Error {
  const [explanation = '', stack] = message.split('\nError: Events Plugin Error')
  const error = new Error(`boardgame.io rejected an event of the game: ${explanation.replaceAll('\n', ' ')}`)
  return stack ? Object.assign(error, { stack: `${String(error)}${stack}` }) : error
}

/** Returns an entry of the log as the other players may see it. */
export function redact({ redact: isSecret, ...entry }: GameLogEntry): GameLogEntry {
  const { action } = entry
  return isSecret ? { ...entry, action: { ...action, payload: { ...action.payload, args: null } } } : entry
}

/** boardgame.io prints the arguments of an invalid move, which would throw for a player's `{ toString: null }`. */
function isPrintable(args: readonly unknown[]): boolean {
  try {
    args.join()
    return true
  } catch {
    return false
  }
}

/** Copies a value as storing it would. */
export function copy<Value extends object>(value: Value): Value {
  return JSON.parse(JSON.stringify(value))
}

function newSeed(random: () => number): string {
  return `${random()} ${random()}`
}

/** Drops the log, and all but `undoDepth` earlier states. */
function toStored<G>(state: ReducerState<G>, undoDepth: number): StoredPosition<G> {
  const { G, ctx, plugins, _stateID, _undo, _redo } = state
  // The newest undo entry shares the state's own objects, unless a plugin's action has changed the state since.
  const toSnapshot = (entry: Snapshot<G>): Snapshot<G> =>
    entry.plugins === plugins
      ? { playerID: entry.playerID, moveType: entry.moveType }
      : { ...entry, plugins: toStoredPlugins(entry.plugins) }

  return {
    G,
    ctx,
    plugins: toStoredPlugins(plugins),
    _stateID,
    _undo: _undo.slice(-1 - undoDepth).map(toSnapshot),
    _redo: _redo.map(toSnapshot),
  }
}

/** Drops the random generator, and the `api` that boardgame.io leaves in the state if a plugin has no `flush`. */
function toStoredPlugins({ random: _random, ...others }: Position['plugins'] = {}): Position['plugins'] {
  return Object.fromEntries(Object.entries(others).map(([name, { data }]) => [name, { data }]))
}
