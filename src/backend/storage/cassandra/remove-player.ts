import type { Runtime } from '../../../base/runtime-port.ts'
import { resolvePlayer } from '../../players/player-cells.ts'
import { extendRemoval, type Removal } from '../../players/player-removal.ts'
import {
  endedWrites,
  latest,
  TIMESTAMP_STEP_NANOS,
  toTimestamp,
  type SessionRef,
} from '../../players/player-store.ts'
import { boundedMap, type Call } from './call.ts'
import { entryFor } from './player-ranking.ts'
import { NO_ROW, type PlayerRow } from './player-rows.ts'
import type { Entry, PlayerTables } from './player-tables.ts'

const DELETE_CONCURRENCY = 8
const KEY_EXPIRY_MS = 1_000

interface RemovalDeps {
  readonly tables: PlayerTables
  readonly runtime: Runtime
  readonly call: Call
  /** Returns the current time in nanoseconds. */
  readonly clock: () => bigint
}

/**
 * Removes a player in two passes. The first hides the player without waiting for the scan of the ranking. The
 * second deletes the ranking entries, and whatever was written while the first was in flight.
 */
export async function removePlayer(
  id: string,
  endedSessions: readonly SessionRef[],
  deps: RemovalDeps,
): Promise<bigint | undefined> {
  const { tables, runtime, call } = deps
  const readRow = async () => (await call.read(() => tables.readRows([id], 'quorum'))).get(id) ?? NO_ROW
  const before = await readRow()
  await deleteRow(id, before, [], endedSessions, deps)

  const found = await call.read(() => tables.findEntries(id))
  const after = await readRow()
  const { at } = await deleteRow(id, after, found, endedSessions, deps)
  // The scan can miss the current entry if another site wrote it a moment ago.
  const current = [before, after]
    .flatMap((row) => resolvePlayer(row) ?? [])
    .map(({ state }) => entryFor(id, state))
  await boundedMap([...found, ...current], DELETE_CONCURRENCY, (entry) =>
    call.write(() => tables.removeEntry(entry, 'global')),
  )
  if (after.isKeyOnly) {
    await call.write(() => tables.expireKey(id, at))
    await runtime.sleep(KEY_EXPIRY_MS, call.deadline.signal)
  }
  return found.length + current.length > 0 ? at : undefined
}

/** Writes the marker first. If the server then crashes, readers hide the row and finish deleting it. */
async function deleteRow(
  id: string,
  row: PlayerRow,
  entries: readonly Entry[],
  endedSessions: readonly SessionRef[],
  { tables, call, clock }: RemovalDeps,
): Promise<Removal> {
  const at = latest(
    toTimestamp(clock()),
    row.updatedAt,
    // This is at least the previous marker's timestamp, so the new marker replaces that one.
    (row.stateColumn.writtenAtUs + 1n) * TIMESTAMP_STEP_NANOS,
    ...entries.map((entry) => entry.at),
  )
  const writes = [...endedWrites(endedSessions), ...(resolvePlayer(row)?.writes ?? [])]
  const removal = extendRemoval(row.removal, at, writes)
  const cells = [...row.cells, ...(row.leftovers?.cells ?? [])]
  await call.write(() => tables.putRemoval(id, removal))
  await call.write(() => tables.deleteCells(id, { cells, updatedAt: at }, removal))
  return removal
}
