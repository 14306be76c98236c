import { fnv1a } from '../../../../base/rng.ts'
import type { PlayerUpdate } from '../../../players/player.ts'
import type { PlayerRow } from '../../../players/player-row.ts'
import type { ReadLevel } from '../sessions/table-port.ts'

/** The shard count must never change, because it determines the partition of every ranking entry. */
export const SHARDS = 16

export function shardFor(id: string): number {
  return fnv1a(id) % SHARDS
}

/** A row of `players_by_score`. It is written and deleted with `timestamp` as the write timestamp. */
export interface Entry {
  readonly id: string
  readonly score: bigint
  readonly timestamp: bigint
}

/**
 * The statements on `players`, `players_by_score` and `protected_metadata`. Each method sends one statement. `putEntry`
 * waits only for the local site. Every other write reaches a majority of all replicas.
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
  putScore(id: string, update: PlayerUpdate, stamp: bigint): Promise<void>
  /** Writes a row from `applyRemoval`. */
  putRemoval(id: string, row: PlayerRow): Promise<void>
  readEntries(shard: number, limit: number): Promise<Entry[]>
  /** Returns the player's entries, including stale ones. Cassandra scans the player's shard to find them. */
  findEntries(id: string): Promise<Entry[]>
  /** Adds one entry and deletes another in one atomic write. Both belong to the same player. */
  putEntry(entry: Entry, replaced?: Entry): Promise<void>
  removeEntry(entry: Entry): Promise<void>
  /** Returns a `stamp` of 0 if there is no row. */
  readProtectedMetadata(id: string): Promise<{ json: string | undefined; stamp: bigint }>
  putProtectedMetadata(id: string, json: string | undefined, stamp: bigint): Promise<void>
}
