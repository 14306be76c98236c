import type { RulesContext, RulesSecret } from '../backend/matches/rules/rules.ts'
import type { Action, Ctx, Position } from '../client/boardgame-io/messages.ts'

/** The argument of most options. `G` is the whole state, and not the player's view. */
export interface PlayerContext<G = unknown> {
  readonly G: G
  readonly ctx: Ctx
  readonly playerID: string
  /** The data of the game's plugins, by name. */
  readonly plugins: Position['plugins']
}

/** The options of `fromBoardgameIO()`. Everything that reveals information or gives players power is off by default. */
export interface BoardgameOptions<G = unknown> {
  /**
   * The events that a board may send. A list can contain only `endTurn` and `pass`, which only the current player can
   * send. They cannot have arguments, because `endTurn({ next })` would let a player take another turn.
   * List an event only if the board offers it in every phase and stage, and the players never act at once.
   * Otherwise, pass a function that checks the player, their stage or phase, and the arguments.
   * A move can always call any event, and a board can never send one that the game's own `events` turns off.
   */
  readonly events?:
    | readonly string[]
    | ((context: PlayerContext<G>, event: string, ...args: readonly unknown[]) => boolean)
    | undefined
  /** Fills the `log` prop. Every player then sees the arguments of each move, unless the move has `redact`. */
  readonly log?: boolean | undefined
  /**
   * Turns on `sendChatMessage` and `chatMessages`. With `true`, a message must be a string. To allow other payloads,
   * pass a function that checks every field that your board reads, because a player can send anything.
   * These messages are moves. The queue's `chat` setting is a different feature, which this option does not need.
   */
  readonly chat?: boolean | ((payload: unknown) => boolean) | undefined
  /**
   * How many moves a player can undo. Each one stores another copy of the state. A move that uses `random` is final.
   * Give any other move that reveals something `undoable: false`.
   */
  readonly undo?: number | undefined
  /**
   * The time for each decision. A new one begins when the game starts to wait for a player, or waits for them in
   * another turn or stage. A player's own stage changes restart their time at most five times in a row. Another
   * player's action resets that count, and so does a stage change whose move uses `random`.
   */
  readonly turnSeconds?: number | undefined
  /**
   * Says whether the game is waiting for an active player. Set it if players stay active while they wait, for example
   * so that they can resign. Only the seats that it names have a timer, are played by bots, and are listed in the
   * match's `turn`, which every player sees. The default is every active player whose stage has moves. That default
   * also applies whenever the function names nobody who can act.
   */
  readonly mustAct?: ((context: PlayerContext<G>) => boolean) | undefined
  /**
   * Returns what a player does when their time is up. While the game keeps waiting for that player, it is called again,
   * up to 20 times. If it returns no legal action, the player forfeits, which is also the default. If several players
   * are late, and it returns no legal action for any of them, the match ends without a winner.
   */
  readonly onTimeout?: ((context: PlayerContext<G>) => Action | undefined) | undefined
  /**
   * Returns `ctx.gameover` for a player who leaves or runs out of time. The default is `{ forfeit, winner }`, in which
   * both are player IDs. It has a `winner` only in a game for two.
   */
  readonly forfeit?: ((context: PlayerContext<G>) => unknown) | undefined
  /** Ends the match of a game that never sets `ctx.gameover`, by returning the result. The board sees no change. */
  readonly endIf?: ((context: Pick<PlayerContext<G>, 'G' | 'ctx'>) => unknown) | undefined
  /** Returns the game's `setupData`. The default is the lobby's `settings`, which its host can set to anything. */
  readonly setupData?: ((context: RulesContext) => unknown) | undefined
  /** Turns on bots, which also replace the players who leave. A bot sees only its own view. */
  readonly bots?: BotOptions | undefined
  /** Lists a player's legal actions from their view, for bots and playtests. The default is `ai.enumerate`. */
  readonly enumerate?: ((G: G, ctx: Ctx, playerID: string) => readonly Action[]) | undefined
  /** Names what a player must not know, so that a playtest can look for leaks. It works like `secrets` in any rules. */
  readonly secrets?: ((context: PlayerContext<G>) => readonly RulesSecret[]) | undefined
}

/** The `bots` option of `fromBoardgameIO()`. */
export interface BotOptions {
  /** Bots fill a match up to this many players. */
  readonly seats: number
  /**
   * Lets your server's `onTask` hook pick each action. See `botTask()`. A bot picks a random action if this option is
   * off, or if the task would exceed 4 KiB.
   */
  readonly useTasks?: boolean | undefined
}
