/**
 * The exports of a rules module. The functions must be synchronous and must not do I/O. Gamemesh can call them more
 * than once for the same event, and on any server.
 */
export interface Rules<State = unknown, Move = unknown, View = unknown> {
  /**
   * Returns the state that follows an event. `state` is a copy, so you can modify it. It is `null` for `start`.
   *
   * @example
   * ```ts
   * export function reduce(state, event, { random }) {
   *   if (state === null) return { state: { secret: Math.floor(random() * 10) } }
   *   if (event.type !== 'move') return { state }
   *   if (typeof event.move !== 'number') return { error: 'Guess a number.' }
   *
   *   const hasWon = event.move === state.secret
   *   return { state, result: hasWon ? { winner: event.userId } : null }
   * }
   * ```
   */
  reduce(state: State | null, event: RulesEvent, context: RulesContext): RulesOutcome<State>
  /**
   * Returns the part of the state that a player may see. Players receive nothing else.
   *
   * @example
   * ```ts
   * export function view(state, userId) {
   *   return { hand: state.hands[userId], cardsInDeck: state.deck.length }
   * }
   * ```
   */
  view(state: State, userId: string): View
  /** Returns what anyone who knows the match ID may see, including the players. Without it, spectating is off. */
  spectate?(state: State): unknown
  /**
   * Lists the moves that a player can make now, for playtests and load tests. Servers never call it.
   * The client takes the type of a move from here.
   */
  moves?(view: View, userId: string): readonly Move[]
  /**
   * Names the parts of the state that a player must not know, so that a playtest can look for leaks.
   * Servers never call it.
   *
   * @example
   * ```ts
   * export function secrets(state, userId) {
   *   const others = state.seats.filter((seat) => seat.userId !== userId)
   *   return [{ in: [state.deck, ...others.map(({ hand }) => hand)] }]
   * }
   * ```
   */
  secrets?(state: State, userId: string): readonly RulesSecret[]
}

/** Secrets of one kind, such as the cards in the deck and in the other players' hands. */
export interface RulesSecret {
  /** The arrays or objects that hold the secrets. They must be the state's own, and not copies. */
  readonly in: readonly object[]
  /** Which of their elements or fields are secret, or a function that lists those of one holder. The default is all. */
  readonly keys?: readonly (string | number)[] | ((holder: never) => readonly (string | number)[]) | undefined
  /**
   * The values that each secret can have. Any other value, such as `null`, is not secret.
   * By default, the secrets trade places.
   */
  readonly values?: readonly unknown[] | undefined
}

/**
 * The second argument of `reduce`. `type` is one of:
 *
 * - `start`: the match begins.
 * - `move`: a player called `match.move()`. The `move` can be any JSON value, so validate it.
 * - `timer`: the match time has reached `timerAtMs`.
 * - `answer`: your server's `onTask` hook has returned an `answer` to the pending `task`.
 *   Validate it as you would a move.
 * - `join`: a player takes a free seat through backfill.
 * - `leave`: a member has left the match.
 * - `away` and `back`: a member has been disconnected for the queue's `away_seconds`, or has reconnected. They occur
 *   only if the queue has that setting.
 */
export type RulesEvent<Task = unknown, Answer = unknown> =
  | { readonly type: 'start' }
  | { readonly type: 'timer' }
  | { readonly type: 'answer'; readonly task: Task; readonly answer: Answer }
  | { readonly type: 'join'; readonly userId: string }
  | { readonly type: 'leave'; readonly userId: string }
  | { readonly type: 'away'; readonly userId: string }
  | { readonly type: 'back'; readonly userId: string }
  | { readonly type: 'move'; readonly userId: string; readonly move: unknown }

/** The third argument of `reduce`. */
export interface RulesContext {
  /** The current members, in the order in which they joined. */
  readonly players: readonly RulesPlayer[]
  /** The name of the match's queue. Use it to serve several game modes from one module. */
  readonly queue: string
  /** The lobby's settings, or `null`. They can be any JSON value, so validate them at the `start`. */
  readonly settings: unknown
  /**
   * In a rematch, the last `summary` of the previous match. Otherwise `null`.
   * Use it to swap sides or to keep a series score.
   */
  readonly previousSummary: unknown
  /** The match time. It starts as the wall time, never decreases, and stands still during an outage. */
  readonly nowMs: number
  /** The largest state that `reduce` can return, in bytes of JSON. It depends on the queue's `max_state_kib`. */
  readonly maxStateBytes: number
  /**
   * Returns a number from 0 up to 1. Players can neither predict it nor change it by resending a move or reconnecting.
   */
  readonly random: () => number
}

/** A current member of the match. */
export interface RulesPlayer {
  readonly userId: string
  /** The index of the player's team, from 0. */
  readonly team: number
  /** The `skill` of the player's ticket. */
  readonly skill: number
  /** The `data` of the player's ticket, or `null`. */
  readonly data: unknown
  /** The profile that every member sees, or `null`. It can be any JSON value. */
  readonly profile: unknown
  /** Whether the player was ready when the lobby started. Always true in a public match. */
  readonly ready: boolean
}

/** An element of an outcome's `log`. */
export interface RulesLogEntry<Data = unknown> {
  /** Any JSON value. Clients receive it in the `log` event. */
  readonly data: Data
  /** The user IDs of the only members who receive the entry. The default is every member. */
  readonly to?: readonly string[] | undefined
}

/** What `reduce` returns. The client infers the types of the result, the log entries and the summary from it. */
export type RulesOutcome<
  State = unknown,
  Result = unknown,
  LogData = unknown,
  Summary = unknown,
  Task = unknown,
> =
  | {
      /**
       * Rejects a move, a join or a start. The player receives this message, unless the move or join called `random`.
       */
      readonly error: string
      /**
       * The user IDs to reject at the start of a public match. The others return to the queue. Defaults to everyone.
       */
      readonly reject?: readonly string[] | undefined
    }
  | {
      /** Up to 16 KiB of JSON, or the queue's `max_state_kib`. */
      readonly state: State
      /**
       * When the next `timer` event is due, in match time.
       * Omit it to keep a pending timer, or return `null` to cancel the timer.
       */
      readonly timerAtMs?: number | null | undefined
      /**
       * Up to 4 KiB of JSON for your server's `onTask` hook, whose answer arrives as an `answer` event. It replaces the
       * pending task, unless it is identical. Omit it to keep a pending task, or return `null` to cancel the task.
       */
      readonly task?: Task | null | undefined
      /** Ends the match, unless it is `null`. Every member receives the result. */
      readonly result?: Result | null | undefined
      /**
       * The user IDs of the members to remove.
       * They cause no `leave` event, and cannot return unless the queue has `rejoin`.
       * They get no later view and no result, so to eliminate a player, mark them in the state instead.
       */
      readonly remove?: readonly string[] | undefined
      /** What happened, for animations and replays. One event can log 4 KiB, and a match 1 MiB. */
      readonly log?: readonly RulesLogEntry<LogData>[] | undefined
      /**
       * The user IDs of the members who must act. Omit it to keep its value.
       * In an asynchronous match, returning it sends `match.turn`.
       */
      readonly turn?: readonly string[] | undefined
      /** Up to 256 bytes of JSON that every member may see, such as the score. Omit it to keep its value. */
      readonly summary?: Summary | undefined
      /** Whether new players can take the free seats. */
      readonly backfill?: boolean | undefined
    }
