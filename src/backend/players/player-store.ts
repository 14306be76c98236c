import type { Deadline } from '../../base/runtime-port.ts'
import type { PlayerState, RankedPlayer } from './player.ts'
import type { PlayerRow, PlayerWrite } from './player-row.ts'

export interface ScorePage {
  readonly scores: readonly { readonly id: string; readonly score: bigint }[]
  /** The next page's cursor, or undefined on the last page. A short or empty page may not be the last. */
  readonly next: string | undefined
}

/** Stores players' scores and metadata. All servers share the store and see the same data. */
export interface PlayerStore {
  /**
   * Applies the write with `applyWrite`, and resolves with the player's row once the write is durable. A write without
   * a stamp always wins. A write with the stamp 0 never does, so a client can use it to learn the stored stamp.
   */
  write(id: string, write: PlayerWrite, nowNanos: bigint, deadline: Deadline): Promise<PlayerRow>
  /**
   * Deletes the score, the public metadata and the ranking entry. Safe to retry. Resolves with the removal's stamp, or
   * undefined if the player had no score.
   */
  removeScore(id: string, nowNanos: bigint, deadline: Deadline): Promise<bigint | undefined>
  /**
   * Like `removeScore`, but also deletes the protected metadata and every other row that contains the ID. Sessions that
   * started at or before `throughNanos` can no longer write.
   */
  erase(id: string, throughNanos: bigint, nowNanos: bigint, deadline: Deadline): Promise<bigint | undefined>
  /** Returns the players with the given IDs. Unknown IDs are skipped. */
  read(ids: readonly string[], deadline: Deadline): Promise<ReadonlyMap<string, PlayerState>>
  /**
   * Returns the highest-scoring players, in the same order as `leaderboard`. On Cassandra, the list ends early for a
   * while after hundreds of leaders have fallen at once.
   */
  best(limit: number, deadline: Deadline): Promise<readonly RankedPlayer[]>
  /**
   * Returns a page of all scores, in no particular order. Deleting scores between pages never makes the list skip
   * another player, but a player can appear twice. Throws `InvalidCursorError` if it cannot parse the cursor.
   */
  listScores(cursor: string | undefined, deadline: Deadline): Promise<ScorePage>
  /** Returns the protected metadata as canonical JSON. A player can have protected metadata without a score. */
  readProtectedMetadata(id: string, deadline: Deadline): Promise<string | undefined>
  /** Replaces the protected metadata, or deletes it if `json` is undefined. */
  writeProtectedMetadata(
    id: string,
    json: string | undefined,
    nowNanos: bigint,
    deadline: Deadline,
  ): Promise<void>
}
