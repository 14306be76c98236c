// Runs a boardgame.io game as a Gamemesh rules module. `engine.ts` applies each action with boardgame.io's own reducer,
// so phases, stages, turn orders and plugins behave as they always have. This file adds what that reducer lacks:
// which user has which seat, turn timers, bots, players who leave, and chat.
import type {
  RulesContext,
  RulesEvent,
  RulesLogEntry,
  RulesOutcome,
  RulesSecret,
} from '../backend/matches/rules/rules.ts'
import type { Action, LogData, Move, View } from '../client/boardgame-io/messages.ts'
import { type BotTask, inRandomOrder, toAction } from './bots.ts'
import { type Clock, updateClocks } from './clocks.ts'
import {
  type BoardgameEngine,
  copy,
  Engine,
  type GameDefinition,
  redact,
  type Step,
  type StoredPosition,
} from './engine.ts'
import type { BoardgameOptions, PlayerContext } from './options.ts'
import { byteLength, findOverflow } from './size-limits.ts'

/** Lets the players see each of a bot's moves. */
const BOT_DELAY_MS = 300
/** `enumerate` can list illegal actions. A bot tries this many before it gives up. */
const MAX_BOT_ATTEMPTS = 20
const MAX_TASK_BYTES = 4_096
/** A task's answer may never arrive, for example after 200 tasks in a row. Its bot then plays at random. */
const TASK_TIMEOUT_MS = 30_000
/** `onTimeout` can return actions that never end the turn, or the player can keep undoing them. */
const MAX_TIMEOUTS = 20
/** Chat shares the match's log of 1 MiB with the game. Each player gets an equal part of this. */
const MAX_CHAT_BYTES = 256 * 1_024
/** Covers what the log adds to each message. */
const CHAT_OVERHEAD_BYTES = 100
/**
 * Suppose that a list could allow `endStage`. Bob could then leave a stage without making its move. The turn would
 * never end, and Ann would have nothing to play until her time ran out. With `endPhase`, he could end the game's last
 * phase, after which nobody has a move. `endTurn` and `pass` are safe in many games, but not while the players act at
 * once, as in a bid. The adapter cannot detect a bid that the game tracks in `G`, so the guide warns of that instead.
 */
const LISTABLE_EVENTS = ['endTurn', 'pass']

/** What a match stores. Its format is private, except that tests can read `position.G` and `position.ctx`. */
export interface BoardgameState<G = unknown> {
  /** boardgame.io's own state. */
  readonly position: StoredPosition<G>
  /** By `playerID`. */
  readonly seats: readonly Seat[]
  /** The turn timers. One runs only while the game is waiting for its seat. */
  readonly clocks: readonly Clock[]
  /** When a bot next plays at random. */
  readonly botAtMs: number | null
}

interface Seat {
  /** Stays set after the player has left, because `view` must still find their seat. */
  readonly userId: string | null
  readonly holder: 'player' | 'bot' | 'none'
  readonly chatBytes: number
}

/** The `result` of a match. */
export interface BoardgameResult {
  /**
   * The game's `ctx.gameover`, or what the `endIf` option returned. It is `{ aborted: 'time' }` if the time ran out
   * while the game was waiting for several players, and `{ aborted: 'size' }` if the game outgrew a size limit.
   */
  readonly gameover: unknown
  /** The user ID in each seat, by `playerID`, or `null` if a bot finished the game there. */
  readonly seats: readonly (string | null)[]
  /** The user ID of the player whom `gameover.winner` names, or `null`. */
  readonly winner: string | null
}

type Outcome<G> = RulesOutcome<BoardgameState<G>, BoardgameResult, LogData, unknown, BotTask<G>>
type Accepted<G> = Exclude<Outcome<G>, { error: string }>
type Event<G> = RulesEvent<BotTask<G>, Action | null>

/** The exports of a rules module. Export `reduce` and `view`, and any of the others that you need. */
export interface BoardgameRules<G = unknown> {
  /** Applies a player's action with boardgame.io's reducer, and runs the turn timer and the bots. */
  readonly reduce: (state: BoardgameState<G> | null, event: Event<G>, context: RulesContext) => Outcome<G>
  /** Gives each player what `playerView` returns for them. */
  readonly view: (state: BoardgameState<G>, userId: string) => View<G, string>
  /** Lets anyone who knows the match ID, including its players, see what `playerView` returns for `null`. */
  readonly spectate: (state: BoardgameState<G>) => View<G, null>
  /** Lists the actions from `enumerate`, for playtests and load tests. */
  readonly moves: (view: View<G>) => readonly Move[]
  /** Lets playtests use the `secrets` option. */
  readonly secrets: (state: BoardgameState<G>, userId: string) => readonly RulesSecret[]
}

/**
 * Turns a boardgame.io game into a rules module. It is experimental, and supports boardgame.io 0.49.2 to 0.50.2.
 *
 * @example
 * ```ts
 * import * as engine from 'boardgame.io/internal'
 * import { fromBoardgameIO } from 'gamemesh/boardgame-io'
 * import { game } from './game.js'
 *
 * export const { reduce, view } = fromBoardgameIO(engine, game, { turnSeconds: 60 })
 * ```
 */
export function fromBoardgameIO<G>(
  engine: BoardgameEngine,
  game: GameDefinition<G>,
  options: BoardgameOptions<NoInfer<G>> = {},
): BoardgameRules<G> {
  const adapter = new Adapter(new Engine(engine, game, options.undo ?? 0), options)
  return {
    reduce: (state, event, context) =>
      state ? adapter.reduce(state, event, context) : adapter.start(context),
    view: (state, userId) => adapter.view(state, playerIDOf(state, userId)),
    spectate: (state) => adapter.view(state, null),
    moves: (view) => (view.isActive && view.playerID !== null ? adapter.enumerate(view, view.playerID) : []),
    secrets: (state, userId) => options.secrets?.(contextOf(state, playerIDOf(state, userId))) ?? [],
  }
}

class Adapter<G> {
  readonly #engine: Engine<G>
  readonly #options: BoardgameOptions<G>

  constructor(engine: Engine<G>, options: BoardgameOptions<G>) {
    this.#engine = engine
    this.#options = options
    if (options.bots && !options.enumerate && !engine.game.ai?.enumerate) throw new TypeError(NO_ENUMERATE)
    if (Array.isArray(options.events)) checkListedEvents(options.events)
  }

  start(context: RulesContext): Outcome<G> {
    const { players, settings, random, nowMs } = context
    const { bots, setupData = () => settings ?? undefined } = this.#options
    const seats = Array.from({ length: Math.max(players.length, bots?.seats ?? 0) }, (_, seat): Seat => {
      const userId = players[seat]?.userId ?? null
      return { userId, holder: userId === null ? 'bot' : 'player', chatBytes: 0 }
    })

    const position = this.#engine.start(seats.length, setupData(context), random)
    if (typeof position === 'string') return { error: position }

    const outcome = this.#continue({ position, seats, clocks: [], botAtMs: null }, nowMs)
    const overflow = this.#findOverflow(outcome, context)
    if (overflow) throw new RangeError(`The match cannot start, because ${overflow}`)
    return outcome
  }

  reduce(state: BoardgameState<G>, event: Event<G>, context: RulesContext): Outcome<G> {
    // Plugins change their data in place, and an aborted match needs the state from before the event.
    const outcome = this.#handle(copy(state), event, context)
    const overflow = 'error' in outcome ? undefined : this.#findOverflow(outcome, context)
    return overflow ? this.#abort(state, 'size', overflow, context.nowMs) : outcome
  }

  #handle(state: BoardgameState<G>, event: Event<G>, context: RulesContext): Outcome<G> {
    switch (event.type) {
      case 'move':
        return this.#move(state, playerIDOf(state, event.userId), Object(event.move), context)
      case 'timer':
        return playerClocks(state).some(({ deadlineMs }) => context.nowMs >= deadlineMs)
          ? this.#timeOut(state, context)
          : this.#playAtRandom(state, context)
      case 'answer':
        return (
          this.#tryAction({ ...state, botAtMs: null }, event.task.playerID, event.answer, context) ??
          this.#playAtRandom(state, context)
        )
      case 'leave':
        return this.#leave(state, playerIDOf(state, event.userId), context)
      case 'join':
        return { error: 'A boardgame.io game has a fixed number of players.' }
      default:
        return { state }
    }
  }

  view<PlayerID extends string | null>(state: BoardgameState<G>, playerID: PlayerID): View<G, PlayerID> {
    const isActive = playerID !== null && this.#engine.activePlayers(state.position).includes(playerID)
    const position = this.#engine.view(state.position, playerID)
    const clocks = playerClocks(state)
    const clock = clocks.find((one) => one.playerID === playerID) ?? clocks[0]
    return { ...position, playerID, seats: userIdsOf(state), isActive, deadlineMs: clock?.deadlineMs ?? null }
  }

  enumerate({ G, ctx }: BotTask<G>['position'], playerID: string): Action[] {
    const enumerate = this.#options.enumerate ?? this.#engine.game.ai?.enumerate
    if (!enumerate) throw new TypeError(NO_ENUMERATE)
    return enumerate(G, ctx, playerID).map(toAction)
  }

  #move(state: BoardgameState<G>, playerID: string, move: Move, { random, nowMs }: RulesContext): Outcome<G> {
    if ('chat' in move) return this.#chat(state, playerID, move.chat)
    if ('event' in move && !this.#maySend(state, playerID, move))
      return {
        error:
          'You cannot send that event. The "events" option of fromBoardgameIO decides which are allowed.',
      }

    // The engine can change `ctx` in place, so serialize the position before the event is applied.
    const before = 'event' in move ? serializePosition(state.position) : undefined
    const step = this.#engine.apply(state.position, playerID, move, random)
    if (typeof step === 'string') return { error: step }
    // boardgame.io ignores an `endTurn` before `minMoves`, but still raises the state's ID. A player could repeat that
    // event to make each of the opponent's moves stale.
    if ('event' in move && serializePosition(step.position) === before)
      return { error: 'That event has no effect now.' }
    return this.#advance(state, playerID, step, nowMs)
  }

  /** boardgame.io's own server accepts any event from an active player, even one that the game has turned off. */
  #maySend(
    state: BoardgameState<G>,
    playerID: string,
    { event, args = [] }: Action & { event: string },
  ): boolean {
    const { events = [] } = this.#options
    if (!this.#engine.game.flow.enabledEventNames.includes(event) || !Array.isArray(args)) return false
    if (typeof events === 'function') return events(contextOf(state, playerID), event, ...args)
    // The engine rejects an inactive player, with a clearer message.
    const isActive = this.#engine.activePlayers(state.position).includes(playerID)
    const isOpponent = isActive && playerID !== state.position.ctx.currentPlayer
    return events.includes(event) && args.length === 0 && !isOpponent
  }

  /** Leaves the position and the timers alone. */
  #chat(state: BoardgameState<G>, sender: string, payload: unknown): Outcome<G> {
    const { chat } = this.#options
    if (!chat) return { error: 'Chat is off. To allow it, set the "chat" option of fromBoardgameIO.' }
    // A payload that makes the opponent's board throw would make them lose on time.
    const isAllowed = typeof chat === 'function' ? chat(payload) : typeof payload === 'string'
    if (!isAllowed)
      return {
        error:
          'You cannot send that message. The "chat" option of fromBoardgameIO decides which are allowed.',
      }

    const chatBytes = seatOf(state, sender).chatBytes + byteLength(payload) + CHAT_OVERHEAD_BYTES
    if (chatBytes > MAX_CHAT_BYTES / state.seats.length)
      return { error: 'You have sent too many messages in this match.' }
    return { state: withSeat(state, sender, { chatBytes }), log: [{ data: { sender, payload } }] }
  }

  /**
   * Some games keep a player active who is only waiting, for example so that they can resign. From `ctx`, that player
   * looks like one who is late. So without `mustAct`, a seat forfeits only if the game is waiting for no other seat.
   */
  #timeOut(state: BoardgameState<G>, context: RulesContext): Outcome<G> {
    const { onTimeout, mustAct } = this.#options
    const running = state.clocks.filter(({ stage }) => stage !== null)
    const late = running.filter(({ deadlineMs }) => context.nowMs >= deadlineMs)

    for (const clock of late.filter(({ timeouts }) => timeouts < MAX_TIMEOUTS)) {
      const action = onTimeout?.(contextOf(copy(state), clock.playerID))
      const clocks = state.clocks.map((one) => (one === clock ? { ...one, timeouts: one.timeouts + 1 } : one))
      const outcome = this.#tryAction({ ...state, clocks }, clock.playerID, action, context)
      if (outcome) return outcome
    }

    const [first, ...others] = mustAct ? late : running
    return first && others.length === 0
      ? this.#forfeit(state, first.playerID, context.nowMs)
      : this.#abort(state, 'time', SEVERAL_LATE, context.nowMs)
  }

  /**
   * Without bots, a game for three or more continues until it needs the empty seat. A player who has been eliminated
   * can thus leave without ending the game for the others.
   */
  #leave(state: BoardgameState<G>, playerID: string, { players, nowMs }: RulesContext): Outcome<G> {
    const { bots } = this.#options
    if (players.length < (bots ? 1 : 2)) return this.#forfeit(state, playerID, nowMs)
    return this.#continue(withSeat(state, playerID, { holder: bots ? 'bot' : 'none' }), nowMs)
  }

  /**
   * Lets one of the active bots act. If none of them has a legal action, they wait for a player's move. If no player
   * is active, that wait would never end, so a bot forfeits.
   */
  #playAtRandom(scheduled: BoardgameState<G>, context: RulesContext): Outcome<G> {
    const state = { ...scheduled, botAtMs: null }
    const bots = inRandomOrder(this.#awaited(state, 'bot'), context.random)

    for (const playerID of bots) {
      const actions = this.enumerate(this.#taskFor(state, playerID).position, playerID)
      for (const action of inRandomOrder(actions, context.random, MAX_BOT_ATTEMPTS)) {
        const outcome = this.#tryAction(state, playerID, action, context)
        if (outcome) return outcome
      }
    }

    if (bots[0] !== undefined && this.#awaited(state, 'player').length === 0)
      return this.#forfeit(state, bots[0], context.nowMs)
    return { state, timerAtMs: timerOf(state), task: null }
  }

  /** Returns the task of the first bot that has something to do, or null if the bots play at random. */
  #nextTask(state: BoardgameState<G>): BotTask<G> | null {
    if (!this.#options.bots?.useTasks) return null

    const task = this.#awaited(state, 'bot')
      .map((playerID) => this.#taskFor(state, playerID))
      .find(({ position, playerID }) => this.enumerate(position, playerID).length > 0)
    // A task that is too large would fail the previous player's move.
    return task && byteLength(task) <= MAX_TASK_BYTES ? task : null
  }

  /** Some games' `playerView` deletes the secrets from its argument, so it gets a copy. */
  #taskFor(state: BoardgameState<G>, playerID: string): BotTask<G> {
    return { playerID, position: this.#engine.view(copy(state.position), playerID) }
  }

  /** Returns undefined if the action is missing or illegal. The studio's code has chosen it, so it can be any event. */
  #tryAction(
    state: BoardgameState<G>,
    playerID: string,
    action: Action | null | undefined,
    { random, nowMs }: RulesContext,
  ): Outcome<G> | undefined {
    let step: Step<G> | string
    try {
      step = this.#engine.apply(copy(state.position), playerID, Object(action), random)
    } catch (error) {
      // A timer that throws would pause the match for everyone.
      // oxlint-disable-next-line no-console -- the rules' console is the server's log
      console.error(
        `${JSON.stringify(action)} threw when a bot or onTimeout played it for player ${playerID}.`,
        error,
      )
      return undefined
    }
    return typeof step === 'string' ? undefined : this.#advance(state, playerID, step, nowMs)
  }

  #findOverflow({ state, result }: Accepted<G>, { maxStateBytes }: RulesContext): string | undefined {
    // A missing view can cost a move only while its player is active.
    const computeViews = () =>
      this.#engine.activePlayers(state.position).flatMap((playerID) => {
        try {
          return seatOf(state, playerID).holder === 'player' ? this.view(copy(state), playerID) : []
        } catch {
          // The server reports this error when it computes the view. It must not fail another player's move.
          return []
        }
      })
    return findOverflow({ state, result, computeViews }, maxStateBytes)
  }

  #forfeit(state: BoardgameState<G>, playerID: string, nowMs: number): Accepted<G> {
    const winner = state.seats.length === 2 ? String(1 - Number(playerID)) : undefined
    const gameover = this.#options.forfeit?.(contextOf(state, playerID)) ?? { forfeit: playerID, winner }
    return this.#continue(withGameover(state, gameover), nowMs)
  }

  #abort(state: BoardgameState<G>, aborted: 'time' | 'size', reason: string, nowMs: number): Accepted<G> {
    // oxlint-disable-next-line no-console -- the rules' console is the server's log
    console.error(`The match ended without a winner, because ${reason}`)
    return this.#continue(withGameover(state, { aborted }), nowMs)
  }

  #advance(state: BoardgameState<G>, playerID: string, step: Step<G>, nowMs: number): Outcome<G> {
    const log = this.#options.log ? logOf(state, playerID, step) : []
    const { position, hasDrawn } = step
    return { ...this.#continue({ ...state, position }, nowMs, { playerID, hasDrawn }), log }
  }

  /** Ends the match, or says who must act next, and sets the timer and the task for that. */
  #continue(
    state: BoardgameState<G>,
    nowMs: number,
    actor?: { playerID: string; hasDrawn: boolean },
  ): Accepted<G> {
    const { G, ctx } = state.position
    const gameover =
      ctx.gameover === undefined ? this.#options.endIf?.({ G, ctx }) || undefined : ctx.gameover
    if (gameover !== undefined) return { state: { ...state, clocks: [] }, result: resultOf(state, gameover) }

    const [emptySeat] = this.#awaited(state, 'none')
    if (emptySeat !== undefined) return this.#forfeit(state, emptySeat, nowMs)

    const task = this.#nextTask(state)
    // Another player's moves must not postpone a bot that is already waiting.
    const nextBotAtMs = Math.min(state.botAtMs ?? Infinity, nowMs + (task ? TASK_TIMEOUT_MS : BOT_DELAY_MS))
    const botAtMs = this.#awaited(state, 'bot').length > 0 ? nextBotAtMs : null

    const { turnSeconds } = this.#options
    const clocks = turnSeconds
      ? updateClocks(state.clocks, ctx, this.#awaited(state), actor, nowMs + turnSeconds * 1_000)
      : []
    const next = { ...state, clocks, botAtMs }

    return {
      state: next,
      turn: this.#awaited(state, 'player').flatMap((playerID) => seatOf(state, playerID).userId ?? []),
      timerAtMs: timerOf(next),
      task,
    }
  }

  /** If `mustAct` names nobody who can act, it is ignored, because the match would otherwise have no timer. */
  #awaited(state: BoardgameState<G>, holder?: Seat['holder']): string[] {
    const { mustAct, events } = this.#options
    const byDefault = this.#engine.awaitedPlayers(state.position)
    // A player whose stage has no moves can only send an event.
    const canAct = events ? this.#engine.activePlayers(state.position) : byDefault
    const named = canAct.filter((playerID) => mustAct?.(contextOf(state, playerID)))
    const awaited = named.length > 0 ? named : byDefault
    return holder ? awaited.filter((playerID) => seatOf(state, playerID).holder === holder) : awaited
  }
}

const NO_ENUMERATE =
  'Bots and playtests need "ai.enumerate" in the game, or the "enumerate" option of fromBoardgameIO.'

const SEVERAL_LATE =
  'the time ran out while the game was waiting for several players. If some of them did not have to act, set the "mustAct" option of fromBoardgameIO.'

function checkListedEvents(events: readonly string[]): void {
  for (const event of events)
    if (!LISTABLE_EVENTS.includes(event))
      throw new TypeError(
        `The "events" option of fromBoardgameIO can list only "endTurn" and "pass". To allow "${event}", pass a function that checks the player and their stage or phase.`,
      )
}

function serializePosition({ G, ctx }: StoredPosition<unknown>): string {
  return JSON.stringify([G, ctx])
}

/** Returns the running clocks of the seats that players hold. A bot's clock sets no timer, and is not shown. */
function playerClocks(state: BoardgameState): Clock[] {
  return state.clocks.filter(
    ({ playerID, stage }) => stage !== null && seatOf(state, playerID).holder === 'player',
  )
}

function timerOf(state: BoardgameState): number | null {
  const atMs = Math.min(state.botAtMs ?? Infinity, ...playerClocks(state).map(({ deadlineMs }) => deadlineMs))
  return atMs === Infinity ? null : atMs
}

function withGameover<G>({ position, ...state }: BoardgameState<G>, gameover: unknown): BoardgameState<G> {
  const ctx = { ...position.ctx, gameover }
  return { ...state, position: { ...position, ctx, _stateID: position._stateID + 1 } }
}

function playerIDOf({ seats }: BoardgameState, userId: string): string {
  const seat = seats.findIndex((one) => one.userId === userId)
  if (seat < 0) throw new Error(`${userId} has no seat in this match`)
  return String(seat)
}

function seatOf({ seats }: BoardgameState, playerID: string): Seat {
  return seats[Number(playerID)] as Seat
}

function withSeat<G>(state: BoardgameState<G>, playerID: string, change: Partial<Seat>): BoardgameState<G> {
  const seats = state.seats.map((seat, index) => (String(index) === playerID ? { ...seat, ...change } : seat))
  return { ...state, seats }
}

function userIdsOf({ seats }: BoardgameState): (string | null)[] {
  return seats.map(({ userId, holder }) => (holder === 'bot' ? null : userId))
}

function contextOf<G>(
  { position: { G, ctx, plugins } }: BoardgameState<G>,
  playerID: string,
): PlayerContext<G> {
  return { G, ctx, playerID, plugins }
}

/** A move with `redact` is logged twice: in full for its player, and without its arguments for the others. */
function logOf(
  state: BoardgameState,
  playerID: string,
  { deltalog }: Step<unknown>,
): RulesLogEntry<LogData>[] {
  if (deltalog.length === 0) return []
  if (!deltalog.some((entry) => entry.redact)) return [{ data: { deltalog } }]

  const userIds = userIdsOf(state).filter((userId) => userId !== null)
  const mover = seatOf(state, playerID).userId
  return [
    { data: { deltalog }, to: userIds.filter((userId) => userId === mover) },
    { data: { deltalog: deltalog.map(redact) }, to: userIds.filter((userId) => userId !== mover) },
  ].filter(({ to }) => to.length > 0)
}

function resultOf(state: BoardgameState, gameover: unknown): BoardgameResult {
  const seats = userIdsOf(state)
  const { winner } = Object(gameover) as { winner?: unknown }
  return {
    gameover,
    seats,
    winner: seats.find((_, seat) => winner === seat || winner === String(seat)) ?? null,
  }
}
