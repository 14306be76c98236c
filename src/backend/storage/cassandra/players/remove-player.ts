import { resolvePlayer } from '../../../players/player-cells.ts'
import { extendRemoval } from '../../../players/player-removal.ts'
import {
  blockingWrites,
  latest,
  TIMESTAMP_STEP_NANOS,
  toTimestamp,
  type SessionRef,
} from '../../../players/player-store.ts'
import { boundedMap, type Call } from '../connection/call.ts'
import { entryFor } from './player-ranking.ts'
import { NO_ROW, type PlayerRow } from './player-rows.ts'
import type { Entry, PlayerTables } from './player-tables.ts'
import { eraseProtectedMetadata } from './protected-metadata.ts'

const DELETE_CONCURRENCY = 8

interface RemovalDeps {
  readonly tables: PlayerTables
  readonly call: Call
  /** Returns the current time in nanoseconds. */
  readonly clock: () => bigint
}

/**
 * Erases a player in two passes. The first pass deletes the score and all metadata. A scan then searches for stale
 * ranking entries, which is slow and can fail. The second pass deletes those entries and any score that was written
 * during the scan.
 */
export async function erasePlayer(
  id: string,
  endedSessions: readonly SessionRef[],
  deps: RemovalDeps,
): Promise<bigint | undefined> {
  const { tables, call, clock } = deps
  const removedAt = await removeScore(id, endedSessions, deps)
  await eraseProtectedMetadata(id, clock(), tables, call)

  // Use a new `Call` to limit the retries. `call` has already written data, so it would retry a failed read until the
  // deadline.
  const staleEntries = await call.fork().read(() => tables.findEntries(id))
  const removedAgainAt = await removeScore(id, endedSessions, deps, staleEntries)
  return removedAgainAt ?? removedAt
}

/**
 * Removes the score, its current ranking entry and `staleEntries`. Leaderboard reads skip and delete any other entries.
 * Resolves with the marker's timestamp, or undefined if there was no score.
 *
 * The removal marker is written first, so that readers ignore the row even if this server crashes midway. The cells are
 * deleted last, because a retry needs them to find the ranking entry.
 */
export async function removeScore(
  id: string,
  endedSessions: readonly SessionRef[],
  { tables, call, clock }: RemovalDeps,
  staleEntries: readonly Entry[] = [],
): Promise<bigint | undefined> {
  const row = (await call.read(() => tables.readRows([id], 'quorum'))).get(id) ?? NO_ROW
  const at = removalTime(row, staleEntries, clock())
  const writes = [...blockingWrites(endedSessions), ...(resolvePlayer(row)?.writes ?? [])]
  const removal = extendRemoval(row.removal, at, writes)
  const cells = [...row.cells, ...(row.leftovers?.cells ?? [])]
  const player = resolvePlayer({ cells, updatedAt: row.updatedAt })
  const entries = player ? [entryFor(id, player.state), ...staleEntries] : staleEntries
  await call.write(() => tables.putRemoval(id, removal))
  await boundedMap(entries, DELETE_CONCURRENCY, (entry) =>
    call.write(() => tables.removeEntry(entry, 'global')),
  )
  await call.write(() => tables.deleteCells(id, { cells, updatedAt: at }, removal))
  return player && removal.at
}

function removalTime(row: PlayerRow, entries: readonly Entry[], nowNanos: bigint): bigint {
  return latest(
    toTimestamp(nowNanos),
    row.updatedAt,
    // The new marker needs a higher timestamp to overwrite the previous marker.
    (row.removal?.at ?? 0n) + TIMESTAMP_STEP_NANOS,
    ...entries.map((entry) => entry.at),
  )
}
