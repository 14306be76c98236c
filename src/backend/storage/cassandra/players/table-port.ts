import { fnv1a } from '../../../../base/rng.ts'
import type { PlayerUpdate } from '../../../players/player.ts'
import type { PlayerRow } from '../../../players/player-row.ts'
import type { ReadLevel, ScanCursor } from '../sessions/table-port.ts'

/** The shard count must never change, because it determines the partition of every ranking entry. */
export const SHARDS = 16
export const SHARD_NUMBERS = Array.from({ length: SHARDS }, (_, shard) => shard)

export function shardFor(id: string): number {
  return fnv1a(id) % SHARDS
}

/** A place in the ranking. The stamp lets a cutoff separate players who have the same score. */
export interface Position {
  readonly score: bigint
  readonly timestamp: bigint
}

/** A row of `players_by_score`. */
export interface Entry extends Position {
  readonly id: string
}

/** The only row of `leaderboard_state`. */
export interface RankingState {
  /** The time of the last change. It always increases, so it is also the row's version. */
  readonly stamp: bigint
  /** Every player at or above the cutoff has an entry. Without a cutoff, all players do. */
  readonly cutoff: Position | undefined
  /** While this is true, servers also write entries for scores below the cutoff. */
  readonly isRefilling: boolean
  /** When the last refill started. An entry that is written with this stamp wins over all earlier trims. */
  readonly refillStamp: bigint
  /** The number of players for which the cutoff was chosen. */
  readonly depth: number
}

/**
 * The statements on the player tables. Each method sends one statement. `putEntry` waits only for the local site. Every
 * other write reaches a majority of all replicas.
 *
 * An entry is written and deleted with its `timestamp` as the write timestamp, or with `minStamp` if that is higher.
 */
export interface PlayerTables {
  /** True if a `plain` read can miss a write that another site has acknowledged. */
  readonly usesLocalQuorum: boolean
  /** Returns a row for every ID. A `serial` read takes only one ID. */
  readRows(ids: readonly string[], level: ReadLevel): Promise<ReadonlyMap<string, PlayerRow>>
  /** Returns the entries that a page of players should have, and the key after which the next page starts, if any. */
  scanRows(
    afterKey: string | undefined,
    limit: number,
  ): Promise<{ entries: Entry[]; lastKey: string | undefined }>
  /** Like `scanRows`, but for a full scan: its pages are large, and it gets past millions of deleted players. */
  scanScores(cursor: ScanCursor | undefined): Promise<{ entries: Entry[]; next: ScanCursor | undefined }>
  putScore(id: string, update: PlayerUpdate, stamp: bigint): Promise<void>
  /** Writes a row from `applyRemoval`. */
  putRemoval(id: string, row: PlayerRow): Promise<void>
  /** Stops at `minScore`, because a season reset leaves a tombstone for every player below the cutoff. */
  readEntries(shard: number, minScore: bigint, limit: number): Promise<Entry[]>
  /** Returns the player's entries, including stale ones. Cassandra scans the player's shard to find them. */
  findEntries(id: string): Promise<Entry[]>
  /** Adds one entry and deletes another in one atomic write. Both belong to the same player. */
  putEntry(entry: Entry, minStamp: bigint, replaced?: Entry): Promise<void>
  removeEntry(entry: Entry, minStamp: bigint): Promise<void>
  /** Deletes the entries below `cutoff` whose write timestamp is at most `stamp`. */
  trimEntries(shard: number, cutoff: Position, stamp: bigint): Promise<void>
  readState(): Promise<RankingState | undefined>
  /** Returns false if the stored state has another stamp. A missing state has the stamp 0. */
  replaceState(expectedStamp: bigint, state: RankingState): Promise<boolean>
  /** Returns a `stamp` of 0 if there is no row. */
  readProtectedMetadata(id: string): Promise<{ json: string | undefined; stamp: bigint }>
  putProtectedMetadata(id: string, json: string | undefined, stamp: bigint): Promise<void>
}
