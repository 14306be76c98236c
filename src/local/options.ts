import type { RulesPlayer } from '../backend/matches/rules/rules.ts'
import type { OnTask } from '../backend/matches/tasks/on-task.ts'
import type { GamemeshError } from '../client/errors.ts'

/**
 * The second argument of `new LocalGame()`. A resumed match keeps the players, settings and seed that it began with.
 */
export interface LocalOptions<Game = unknown> {
  /** The people at this device. Unless you set their teams, they join the queue's teams in turn. */
  readonly players: readonly LocalPlayer[]
  /** The name and the settings of a queue in your `queues.json`. */
  readonly queue?: LocalQueue | undefined
  /** The settings of the lobby. Defaults to `null`, as in a public match. */
  readonly settings?: unknown
  /** Gives the same random numbers as this seed does in `startMatch`. It does not apply to a rematch. */
  readonly seed?: number | undefined
  /** Performs the rules' tasks, as the server's hook does. Run a long search in a worker. */
  readonly onTask?: OnTask<Game> | undefined
  /** Saves the match under this key after every change, and resumes the match that is there. */
  readonly storageKey?: string | undefined
  /** Where to save the match. The default is `localStorage`, which a worker and Node do not have. */
  readonly storage?: SaveStorage | undefined
  /** Pass `false` to start a new match, which replaces the saved one even if that cannot be read. */
  readonly resume?: boolean | undefined
  /**
   * Only a save with the same number is resumed. Without this option, saves get the number 1, and a save is also
   * rejected if the rules have added or removed a top-level field of their initial state.
   */
  readonly rulesVersion?: number | undefined
  /**
   * Runs if the game has stopped because it cannot be saved (`save_failed`), or because another tab has opened it
   * (`save_conflict`). Show the error's `message` to the player. By default, the error is logged.
   */
  readonly onError?: ((error: GamemeshError) => void) | undefined
}

/** A user ID, or a player with a team, a skill, ticket data or a profile. */
export type LocalPlayer = string | (Partial<RulesPlayer> & { readonly userId: string })

/** The queue settings that apply to a local match. The others are ignored. */
export interface LocalQueue {
  /** What the rules get as `context.queue`. Defaults to `local`. */
  readonly name?: string
  /** Defaults to one team for each player. */
  readonly teams?: number
  /** Defaults to no limit. */
  readonly team_size?: number
  /** How many players a match or a rematch needs. Defaults to all of `players`. */
  readonly min_players?: number
  /** Defaults to 1,440. Only the time in which the page is visible counts. */
  readonly max_minutes?: number
  /** Defaults to 16, as on a server. */
  readonly max_state_kib?: number
  /** Applies the time limits of an asynchronous match. */
  readonly async?: boolean
}

/** Where a match is saved, such as `localStorage`. Both methods must be synchronous. */
export interface SaveStorage {
  getItem(key: string): string | null | undefined
  setItem(key: string, value: string): unknown
}
