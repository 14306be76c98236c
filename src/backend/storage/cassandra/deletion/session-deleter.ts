import { createHash } from 'node:crypto'
import type { Runtime } from '../../../../base/runtime-port.ts'
import type { ListPosition } from '../../../sessions/ports.ts'
import type { Session, SessionSettings } from '../../../sessions/session.ts'
import { keepAliveLeadMs } from '../../../sessions/socket-keep-alive.ts'
import { bucketFor } from '../sessions/active-list.ts'
import type { Call } from '../connection/call.ts'
import { derivedTimestampUs } from '../sessions/derived-rows.ts'
import { EXPIRY_MARGIN_MS } from '../sessions/keep-alives.ts'
import type { PlainWrite, TablePort } from '../sessions/table-port.ts'

/** The maximum number of sessions per call to `delete`. Each call sends one conditional batch. */
export const MAX_DELETED_PER_BATCH = 100

const MICROSECONDS_PER_MS = 1_000
/**
 * This margin is added to a tombstone's timestamp, so that the tombstone also hides concurrent updates of the session.
 */
const TOMBSTONE_MARGIN_US = 500
/**
 * Range tombstones cover only list entries older than this, because writes of newer entries may still be in flight. The
 * value allows for one hour of clock skew.
 */
const MIN_RANGE_AGE_MS = 2 * 3_600_000

export interface SessionKey {
  readonly userId: string
  readonly sessionId: string
}

/** The key columns of a session's rows in the index tables, and the highest write timestamp of those rows. */
export interface IndexRowLocation {
  readonly startedAtMs: number | undefined
  readonly region: string | undefined
  readonly writtenAtUs: number
}

/**
 * Deletes sessions from every table, in three steps:
 *
 * 1. Write a deletion marker, keyed by a hash. It lets servers recognize the session's leftover rows.
 * 2. Delete the derived rows. The tombstones have a higher timestamp than any version of the session, so they also
 *    hide repairs and writes that arrive late.
 * 3. Delete the row in `user_sessions`, conditionally. This step comes last so that a retry can find the session.
 *
 * A crash between steps 2 and 3, or a delayed start request, leaves a row in `user_sessions` whose derived rows are
 * hidden. The next start request or repair that reads this row sees the marker and finishes the deletion.
 *
 * A reused idempotency key creates a new session with the same ID. Write timestamps are derived from the start time,
 * and the new session starts later, so neither the marker nor the tombstones hide its rows.
 */
export class SessionDeleter {
  readonly #tables: TablePort
  readonly #runtime: Runtime
  /** How far in the future a keep-alive can be dated without a clock jump. */
  readonly #maxLeadMs: number

  constructor(tables: TablePort, { ttlMs }: SessionSettings, runtime: Runtime) {
    this.#tables = tables
    this.#runtime = runtime
    this.#maxLeadMs = keepAliveLeadMs(ttlMs) + EXPIRY_MARGIN_MS
  }

  /** Deletes each given session for which `shouldDelete` returns true. Returns the deleted sessions. */
  async delete(
    userId: string,
    sessionIds: readonly string[],
    shouldDelete: (session: Session) => boolean,
    call: Call,
  ): Promise<Session[]> {
    const tables = this.#tables
    // Read these rows before reading `user_sessions`. Afterward, they could belong to a new session with the same ID.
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
        await this.#deleteDerived(
          session,
          [...findIndexRowLocations(session), ...(publicRow ? [publicRow] : [])],
          call,
        )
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
   * Completes any interrupted deletion of the session. Returns the earliest allowed start time for a new session with
   * the same ID, or undefined if the session was never deleted.
   */
  async finishDeletion(session: Session, call: Call): Promise<number | undefined> {
    const tombstoneTimestampUs = await this.readMarker(session, call)
    if (tombstoneTimestampUs === undefined) return undefined
    const isCovered = ({ startedAtMs }: Session) => startedAtMs * MICROSECONDS_PER_MS <= tombstoneTimestampUs
    if (!isCovered(session)) return undefined
    await this.delete(session.userId, [session.sessionId], isCovered, call)
    return Math.floor(tombstoneTimestampUs / MICROSECONDS_PER_MS) + 1
  }

  /** Returns the timestamp of the session's tombstones, or undefined if the session has no deletion marker. */
  readMarker(key: SessionKey, call: Call): Promise<number | undefined> {
    return call.read(() => this.#tables.deletions.readMarker(markerKey(key)))
  }

  /**
   * Deletes rows that `user_sessions` does not reference. Rows keyed by user ID are deleted last, because a
   * retry needs them to find the remaining rows.
   */
  async deleteStrayRows(key: SessionKey, locations: readonly IndexRowLocation[], call: Call): Promise<void> {
    const rows = locations.flatMap((location) => indexRowDeletions(key, location))
    const regionRows = rows.filter(({ table }) => table !== 'sessions_by_user')
    if (regionRows.length > 0)
      await call.write(() => this.#tables.write(regionRows, tombstoneTimestampFor(locations)))
    await this.#deleteDerived(key, locations, call)
  }

  /** Writes the marker, and then deletes the derived rows. */
  async #deleteDerived(key: SessionKey, locations: readonly IndexRowLocation[], call: Call): Promise<void> {
    const timestampUs = tombstoneTimestampFor(locations)
    const marker = { table: 'deleted_sessions', markerKey: markerKey(key) } as const
    const [mergedTombstones] = await Promise.all([
      this.#mergeTombstones(key, locations[0]?.startedAtMs, call),
      call.write(() => this.#tables.write([marker], timestampUs)),
    ])
    const listRows = locations.flatMap((location) => indexRowDeletions(key, location))
    const rows: PlainWrite[] = [
      { table: 'sessions', deletedId: key.sessionId },
      { table: 'session_owners', deletedId: key.sessionId },
      { table: 'session_relocations', deletedId: key.sessionId },
      ...new Map(listRows.map((row) => [JSON.stringify(row), row])).values(),
      ...mergedTombstones,
    ]
    await call.write(() => this.#tables.write(rows, timestampUs))
  }

  /**
   * Returns a range tombstone for the gap between the session and the next older entry in the user's list. This one
   * tombstone replaces the individual tombstones in the gap, which keeps reads below Cassandra's tombstone limit.
   */
  async #mergeTombstones(
    { userId, sessionId }: SessionKey,
    startedAtMs: number | undefined,
    call: Call,
  ): Promise<PlainWrite[]> {
    if (startedAtMs === undefined) return []
    const position: ListPosition = { startedAtMs, sessionId }
    // Read at QUORUM, because the range tombstone would permanently hide any entry that this read misses.
    const [older] = await call.read(() => this.#tables.readUserPage(userId, 1, position, 'quorum'))
    const afterMs = older?.startedAtMs ?? 0
    const nowMs = this.#runtime.wallNowMs() - this.#runtime.clockUncertaintyMs()
    const beforeMs = Math.min(startedAtMs, nowMs - MIN_RANGE_AGE_MS)
    return afterMs < beforeMs
      ? [{ table: 'sessions_by_user', userId, deletedRange: { afterMs, beforeMs } }]
      : []
  }

  /**
   * Deletes the session's keep-alive row. An active session can have a keep-alive in flight. That keep-alive began
   * before the `sessions` row was deleted, so a tombstone with the current time covers it, unless it is dated ahead.
   *
   * After a clock jump, a keep-alive's timestamp can be far in the future. Such a row is not deleted, and expires by
   * its TTL instead. A tombstone with that timestamp would hide the keep-alives of a new session with the same ID, and
   * the new session would expire.
   */
  async #deleteKeepAlive(session: Session, seenAtMs: number | undefined, call: Call): Promise<void> {
    const nowMs = session.status === 'active' ? Math.ceil(this.#runtime.wallNowMs()) : 0
    const newestMs = Math.max(seenAtMs ?? 0, nowMs)
    if (newestMs === 0) return
    const earliestNowMs = Math.floor(this.#runtime.wallNowMs() - this.#runtime.clockUncertaintyMs())
    const tombstoneMs = newestMs <= earliestNowMs + this.#maxLeadMs ? newestMs : earliestNowMs
    const row = { table: 'session_keep_alives', deletedId: session.sessionId } as const
    await call.write(() => this.#tables.write([row], tombstoneMs * MICROSECONDS_PER_MS))
  }
}

/**
 * Returns the writes that delete a session's index rows. `startedAtMs` and `region` are missing if the session was
 * found through a row that does not store them.
 */
export function indexRowDeletions(
  { userId, sessionId }: SessionKey,
  { startedAtMs, region }: Omit<IndexRowLocation, 'writtenAtUs'>,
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

function tombstoneTimestampFor(locations: readonly IndexRowLocation[]): number {
  return Math.max(...locations.map(({ writtenAtUs }) => writtenAtUs)) + TOMBSTONE_MARGIN_US
}

/**
 * Returns the locations of the session's index rows. The previous region is included, because a crash may have
 * interrupted the session's last relocation.
 */
function findIndexRowLocations(session: Session): IndexRowLocation[] {
  const { startedAtMs, region, lastRelocation } = session
  const current = { startedAtMs, region, writtenAtUs: derivedTimestampUs(session) }
  return lastRelocation ? [current, { ...current, region: lastRelocation.from }] : [current]
}

export function markerKey({ userId, sessionId }: SessionKey): string {
  return createHash('sha256')
    .update(JSON.stringify([userId, sessionId]))
    .digest('base64url')
}
