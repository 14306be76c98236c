import { createHash } from 'node:crypto'
import type { Runtime } from '../../../base/runtime-port.ts'
import type { ListPosition } from '../../sessions/ports.ts'
import type { Session } from '../../sessions/session.ts'
import { bucketFor } from './active-list.ts'
import type { Call } from './call.ts'
import { derivedTimestampUs } from './derived-rows.ts'
import type { PlainWrite, PublicRow, TablePort } from './table-port.ts'

/** The maximum number of sessions in one call to `delete`, and so in one conditional batch. */
export const MAX_DELETED_PER_BATCH = 100

const MICROSECONDS_PER_MS = 1_000
/** A tombstone also covers this many later versions of the session, which a concurrent change may write. */
const SPARE_VERSIONS = 500
/**
 * A range tombstone never covers list entries that are this recent, because they may still be in flight. The
 * margin allows for a server whose clock is an hour behind.
 */
const MIN_RANGE_AGE_MS = 2 * 3_600_000

export interface SessionKey {
  readonly userId: string
  readonly sessionId: string
}

/** A place where a session has list rows, and the highest write timestamp of those rows. */
export interface Footprint {
  readonly startedAtMs: number | undefined
  readonly region: string | undefined
  readonly writtenAtUs: number
}

/**
 * Deletes sessions from every table, in three steps:
 *
 * 1. Write a marker, keyed by a hash. It stops servers from importing a stale `sessions` row.
 * 2. Delete the derived rows. The tombstones have a higher timestamp than any version of the session, so
 *    they also hide repairs and writes that arrive late.
 * 3. Delete the row in `user_sessions`, conditionally. This comes last so that a retry can find the session.
 *
 * A crash between steps 2 and 3, or a delayed start, leaves a row in `user_sessions` whose derived rows are
 * hidden. The marker identifies such a row, and the next start or repair that finds it finishes the deletion.
 *
 * A reused idempotency key creates a new session with the same ID. That session starts later, so neither the
 * marker nor the tombstones apply to it.
 */
export class SessionDeleter {
  readonly #tables: TablePort
  readonly #runtime: Runtime

  constructor(tables: TablePort, runtime: Runtime) {
    this.#tables = tables
    this.#runtime = runtime
  }

  /** Deletes those of the user's sessions that `shouldDelete` accepts, and returns their last states. */
  async delete(
    userId: string,
    sessionIds: readonly string[],
    shouldDelete: (session: Session) => boolean,
    call: Call,
  ): Promise<Session[]> {
    const tables = this.#tables
    // Read these before `user_sessions`. Otherwise, they could belong to a newer session with the same ID.
    const [publicRows, keepAlives] = await Promise.all([
      Promise.all(sessionIds.map((id) => call.read(() => tables.readPublicRow(id, 'quorum')))),
      call.read(() => tables.readKeepAlives(sessionIds, 'quorum')),
    ])
    const deleted = new Map<string, Session>()
    for (;;) {
      const view = await call.read(() => tables.readUserSessions(userId, sessionIds, 'serial'))
      const rows = view.rows.filter(({ session }) => shouldDelete(session))
      if (rows.length === 0) break
      const deletions = rows.map(async ({ session }) => {
        const { sessionId } = session
        deleted.set(sessionId, session)
        const publicRow = publicRows.find((row) => row?.sessionId === sessionId && row.userId === userId)
        await this.#deleteDerived(session, [...footprints(session), ...(publicRow ? [publicRow] : [])], call)
        await this.#deleteKeepAlive(session, keepAlives.get(sessionId), call)
      })
      await Promise.all(deletions)
      const { slot } = view
      const ownsSlot = rows.some(({ session }) => session.sessionId === slot?.lastSessionId)
      const deletion = { userId, rows, ...(ownsSlot && slot && { slot }) }
      if ((await call.decide(() => tables.deletions.deleteRows(deletion))).kind === 'applied') break
    }
    return [...deleted.values()]
  }

  /**
   * Finishes an earlier deletion of the session, if there was one. Returns the earliest start time for a new
   * session with the same ID, or undefined if the session was never deleted.
   */
  async finishDeletion(session: Session, call: Call): Promise<number | undefined> {
    const deletedThroughUs = await this.readMarker(session, call)
    if (deletedThroughUs === undefined) return undefined
    const isCovered = ({ startedAtMs }: Session) => startedAtMs * MICROSECONDS_PER_MS <= deletedThroughUs
    if (!isCovered(session)) return undefined
    await this.delete(session.userId, [session.sessionId], isCovered, call)
    return Math.floor(deletedThroughUs / MICROSECONDS_PER_MS) + 1
  }

  /** Returns the timestamp of the session's tombstones, or undefined if the session has no marker. */
  readMarker(key: SessionKey, call: Call): Promise<number | undefined> {
    return call.read(() => this.#tables.deletions.readMarker(markerKey(key)))
  }

  /** Deletes a `sessions` row that has no row in `user_sessions`. */
  deletePublicRow(row: PublicRow, call: Call): Promise<void> {
    // Another program may have written the region table some time after this row.
    const nowUs = row.version === undefined ? Math.floor(this.#runtime.wallNowMs()) * MICROSECONDS_PER_MS : 0
    return this.deleteStrayRows(row, [{ ...row, writtenAtUs: Math.max(row.writtenAtUs, nowUs) }], call)
  }

  /**
   * Deletes rows that `user_sessions` does not lead to. The rows that can be found by user ID go last, so that
   * a retry still finds the others.
   */
  async deleteStrayRows(key: SessionKey, places: readonly Footprint[], call: Call): Promise<void> {
    const rows = places.flatMap((place) => listDeletions(key, place))
    const regionRows = rows.filter(({ table }) => table !== 'sessions_by_user')
    if (regionRows.length > 0) await call.write(() => this.#tables.write(regionRows, tombstoneUs(places)))
    await this.#deleteDerived(key, places, call)
  }

  /** Writes the marker, and then deletes the derived rows. */
  async #deleteDerived(key: SessionKey, places: readonly Footprint[], call: Call): Promise<void> {
    const timestampUs = tombstoneUs(places)
    const marker = { table: 'deleted_sessions', markerKey: markerKey(key) } as const
    const [mergedTombstones] = await Promise.all([
      this.#mergeTombstones(key, places[0]?.startedAtMs, call),
      call.write(() => this.#tables.write([marker], timestampUs)),
    ])
    const listRows = places.flatMap((place) => listDeletions(key, place))
    const rows: PlainWrite[] = [
      { table: 'sessions', deletedId: key.sessionId },
      { table: 'session_owners', deletedId: key.sessionId },
      { table: 'session_moves', deletedId: key.sessionId },
      ...new Map(listRows.map((row) => [JSON.stringify(row), row])).values(),
      ...mergedTombstones,
    ]
    await call.write(() => this.#tables.write(rows, timestampUs))
  }

  /**
   * Returns a range tombstone for the gap between the session and the next older entry in the user's list. It
   * replaces the tombstones in that gap, so the list stays readable after any number of deletions.
   */
  async #mergeTombstones(
    { userId, sessionId }: SessionKey,
    startedAtMs: number | undefined,
    call: Call,
  ): Promise<PlainWrite[]> {
    if (startedAtMs === undefined) return []
    const position: ListPosition = { startedAtMs, sessionId }
    // The range would permanently hide any entry that this read misses.
    const [older] = await call.read(() => this.#tables.readUserPage(userId, 1, position, 'quorum'))
    const afterMs = older?.startedAtMs ?? 0
    const nowMs = this.#runtime.wallNowMs() - this.#runtime.clockUncertaintyMs()
    const beforeMs = Math.min(startedAtMs, nowMs - MIN_RANGE_AGE_MS)
    return afterMs < beforeMs
      ? [{ table: 'sessions_by_user', userId, deletedRange: { afterMs, beforeMs } }]
      : []
  }

  /**
   * An active session can have a keep-alive in flight. That keep-alive began before the `sessions` row was
   * deleted, so a tombstone with the current time covers it.
   */
  async #deleteKeepAlive(session: Session, seenAtMs: number | undefined, call: Call): Promise<void> {
    const nowMs = session.status === 'active' ? Math.ceil(this.#runtime.wallNowMs()) : 0
    const throughMs = Math.max(seenAtMs ?? 0, nowMs)
    if (throughMs === 0) return
    const row = { table: 'session_keep_alives', deletedId: session.sessionId } as const
    await call.write(() => this.#tables.write([row], throughMs * MICROSECONDS_PER_MS))
  }
}

/** Returns the writes that delete a session from the lists. A row of another program may lack either field. */
export function listDeletions(
  { userId, sessionId }: SessionKey,
  { startedAtMs, region }: Omit<Footprint, 'writtenAtUs'>,
): PlainWrite[] {
  const rows: PlainWrite[] = []
  if (region !== undefined)
    rows.push({ table: 'sessions_by_region_and_user', deleted: { region, userId, sessionId } })
  if (startedAtMs === undefined) return rows
  const deleted = { startedAtMs, sessionId }
  rows.push({ table: 'sessions_by_user', userId, deleted })
  if (region !== undefined)
    rows.push({ table: 'active_sessions', bucket: bucketFor({ ...deleted, region }), deleted })
  return rows
}

function tombstoneUs(places: readonly Footprint[]): number {
  return Math.max(...places.map(({ writtenAtUs }) => writtenAtUs)) + SPARE_VERSIONS
}

/** Includes the previous region, because a crash may have interrupted the session's last move. */
function footprints(session: Session): Footprint[] {
  const { startedAtMs, region, lastMove } = session
  const current = { startedAtMs, region, writtenAtUs: derivedTimestampUs(session) }
  return lastMove ? [current, { ...current, region: lastMove.from }] : [current]
}

export function markerKey({ userId, sessionId }: SessionKey): string {
  return createHash('sha256')
    .update(JSON.stringify([userId, sessionId]))
    .digest('base64url')
}
