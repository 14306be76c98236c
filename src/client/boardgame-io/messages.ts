// What the transport and the rules of `gamemesh/boardgame-io` send each other. Neither package depends on boardgame.io,
// so these types describe only as much of its data as the two need.

/** boardgame.io's `ctx`. */
export interface Ctx {
  numPlayers: number
  playOrder: string[]
  playOrderPos: number
  activePlayers: Record<string, string> | null
  currentPlayer: string
  numMoves?: number
  gameover?: unknown
  turn: number
  phase: string
}

/** The part of boardgame.io's state that its client needs. */
export interface Position<G = unknown> {
  readonly G: G
  readonly ctx: Ctx
  readonly plugins: Readonly<Record<string, { readonly data?: unknown }>>
  readonly _stateID: number
}

/** Something that a player does. `ai.enumerate` returns the first two forms. */
export type Action = (
  | { readonly move: string }
  | { readonly event: string }
  | { readonly plugin: string }
  | { readonly history: 'undo' | 'redo' }
) & {
  readonly args?: readonly unknown[] | undefined
  /** The `_stateID` that the player saw. Without it, the action applies to the current state. */
  readonly stateID?: number | undefined
}

/** What `match.move()` takes. The transport sends these for you. */
export type Move = Action | { readonly chat: unknown }

/** What `match.state` contains. `G` and `plugins` have passed through the game's `playerView`. */
export interface View<G = unknown, PlayerID = string | null> extends Position<G> {
  /** Pass this to boardgame.io's client. It is `null` for a spectator. */
  readonly playerID: PlayerID
  /** The user ID in each seat, by `playerID`, or `null` if a bot plays there. */
  readonly seats: readonly (string | null)[]
  /** Whether this player can act now. */
  readonly isActive: boolean
  /** When this player's time is up, or else another active player's, or `null`. Compare it with `match.nowMs()`. */
  readonly deadlineMs: number | null
}

/** An entry of the match's log: the new entries of boardgame.io's log, or a chat message. */
export type LogData =
  | { readonly deltalog: readonly object[] }
  | { readonly sender: string; readonly payload: unknown }
