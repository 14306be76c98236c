import type { ListPosition } from '../../../sessions/ports.ts'
import type { ActiveSession, Relocation, Session } from '../../../sessions/session.ts'

/**
 * The statements that the session repository sends to Cassandra. Both `DriverTables` and the simulator implement this
 * interface, so its types describe every possible outcome of a statement.
 *
 * When a read or a plain (unconditional) write fails, it rejects with `StoreUnavailableError`. A failed plain write may
 * still take effect at any later time. Plain writes have explicit timestamps, so they are safe to retry.
 */
export interface TablePort {
  /**
   * True if derived-row writes, commits of conditional writes and `plain` reads involve only the local site. A `plain`
   * read can then miss any change that another site has acknowledged.
   */
  readonly usesLocalQuorum: boolean
  /** If false, `write` skips all rows and tombstones for `sessions_by_region_and_user`. */
  readonly hasRegionTable: boolean
  readonly deletions: DeletionPort

  readSlot(userId: string, level: ReadLevel): Promise<Slot>
  /** Reads the given sessions of one user, along with the user's slot, as one consistent snapshot. */
  readUserSessions(userId: string, sessionIds: readonly string[], level: ReadLevel): Promise<UserView>
  /** Runs one atomic conditional batch (a lightweight transaction) on the user's partition. Never rejects. */
  decide(decision: Decision): Promise<DecisionOutcome>
  /**
   * Sets the keep-alive marker (`keptBy`) if the session is active and its version still matches `row`. The new marker
   * invalidates any conditional write that is based on an earlier read. The promise never rejects.
   */
  markKept(row: AuthorityRow, keptBy: string): Promise<DecisionOutcome>

  readPublicRow(sessionId: string, level: ReadLevel): Promise<PublicRow | undefined>
  /** Returns the session's user ID from `session_owners`. The read sees every acknowledged write from any site. */
  readOwner(sessionId: string): Promise<string | undefined>
  /**
   * Writes each row independently. If the call fails, any of the rows may still be written, now or later. When two
   * writes touch the same cell, the higher timestamp wins regardless of arrival order.
   */
  write(rows: readonly PlainWrite[], timestampUs: number): Promise<void>
  /** Returns the time of each session's last keep-alive. Sessions with no keep-alive are omitted. */
  readKeepAlives(sessionIds: readonly string[], level: ReadLevel): Promise<ReadonlyMap<string, number>>

  /** Looks up one session in each list table, using `plain` reads. `bucket` is the bucket that contains the session. */
  readListRows(session: Session, bucket: Bucket): Promise<ListRows>
  /** Returns the session's relocations, newest first. */
  readRelocations(sessionId: string, limit: number): Promise<readonly Relocation[]>
  /** Returns the user's sessions newest first, starting after the cursor. The default level is `plain`. */
  readUserPage(
    userId: string,
    limit: number,
    after?: ListPosition,
    level?: ReadLevel,
  ): Promise<readonly ListPosition[]>
  /** This method and the next three methods read at QUORUM or higher. See `ConsistencyLevels.global`. */
  readActivePage(bucket: Bucket, limit: number, after?: ListPosition): Promise<readonly ActiveEntry[]>
  countActive(bucket: Bucket): Promise<number>
  /** Returns the hours in which the region may have active sessions, newest first. */
  readHours(region: string): Promise<readonly IndexedHour[]>
  /** Returns the regions that may have active sessions. */
  readRegions(): Promise<readonly string[]>
  /** Returns one page of a full scan of `user_sessions`, in no particular order. Rows can repeat. */
  readAuthorityPage(limit: number, after?: ScanCursor): Promise<AuthorityPage>

  close(): Promise<void>
}

/**
 * A `nearest` read uses one replica and may be stale, so use it only if a conditional write verifies the result.
 *
 * A `plain` read may be stale.
 *
 * A `quorum` read sees every acknowledged write, except LOCAL_QUORUM writes from other data centers. Keep-alives,
 * owners and unconditional session inserts never use LOCAL_QUORUM, so a `quorum` read sees them.
 *
 * A `serial` read sees every acknowledged conditional write, and completes conditional writes in progress.
 */
export type ReadLevel = 'nearest' | 'plain' | 'quorum' | 'serial'

/**
 * A user's slot is a pointer to the user's one active session.
 *
 * `lastSessionId` keeps the session's ID after the session ends, so the slot never returns to an earlier state. This
 * prevents the ABA problem: a delayed start request is rejected even if another session has both started and ended in
 * the meantime. Deleting the user's most recent session also deletes the slot.
 */
export interface Slot {
  readonly activeSessionId: string | undefined
  readonly lastSessionId: string | undefined
}

export const EMPTY_SLOT: Slot = { activeSessionId: undefined, lastSessionId: undefined }

/**
 * A row of `user_sessions`, the source of truth for sessions. The row stores the IDs of the operations that wrote it.
 * After a timeout, a caller can use these IDs to check whether its write was applied.
 */
export interface AuthorityRow {
  readonly session: Session
  readonly startedBy?: string
  /** The ID of the operation that ended the session or last relocated it to another region. */
  readonly endedBy?: string
  /** A marker that prevents a race between a last-moment keep-alive and the session's expiry. See `KeepAlives`. */
  readonly keptBy?: string
}

/** An opaque cursor for a scan of `user_sessions`. */
export type ScanCursor = string

export interface AuthorityPage {
  readonly rows: readonly AuthorityRow[]
  /** The next page's cursor, or undefined on the last page. A short or empty page may not be the last. */
  readonly next?: ScanCursor
}

export interface UserView {
  /** The user's slot, or undefined if none of the requested sessions exist. */
  readonly slot?: Slot
  /** The rows of the requested sessions. Incomplete rows are omitted. */
  readonly rows: readonly AuthorityRow[]
}

export interface Decision {
  readonly to: AuthorityRow
  /**
   * The version that the stored row must have, or undefined if the row must not exist yet. If a version is given, the
   * stored start time and `keptBy` must also equal those in `to`.
   */
  readonly ifVersion?: number
  /**
   * Another session of the same user, which the same batch must end. The batch fails unless the stored row is exactly
   * one version older than this row and has the same start time and `keptBy`.
   */
  readonly sessionToEnd?: AuthorityRow
  readonly slot: SlotChange
}

export type SlotChange =
  /** Points the slot at the session, provided that the slot still equals `expectedSlot`. */
  | { readonly kind: 'take'; readonly expectedSlot: Slot }
  /** Clears the slot, provided that the slot points at the session. */
  | { readonly kind: 'free' }
  | { readonly kind: 'keep' }

export type DecisionOutcome =
  | { readonly kind: 'applied' }
  /** A condition failed. `slot` is the slot's actual state, if Cassandra returned it. */
  | { readonly kind: 'rejected'; readonly slot?: Slot }
  /** The write may have been applied, or may still be applied later. */
  | { readonly kind: 'unknown'; readonly reason: string }
  /** The write was not applied and never will be. */
  | { readonly kind: 'not-sent'; readonly reason: string }

/** A row of the `sessions` table, which may be stale. The table is public, because external programs can query it. */
export type PublicRow = Session & { readonly writtenAtUs: number }

/** One partition of a region's list of active sessions. */
export interface Bucket {
  readonly region: string
  /** Hours since the Unix epoch. */
  readonly hour: number
  readonly shard: number
}

/** A row of `active_session_hours`. Columns that were never written are 0. */
export interface IndexedHour {
  readonly hour: number
  /** When a server last announced a change to the hour's buckets. */
  readonly changedAtMs: number
  /** The hour's saved session count, which was taken at `countedAtMs`. */
  readonly sessions: number
  readonly countedAtMs: number
}

export interface ListRows {
  readonly isInUserList: boolean
  readonly isInActiveList: boolean
  /** The version in `sessions_by_region_and_user`, or undefined if that table has no row for the session. */
  readonly regionRowVersion: number | undefined
}

export interface ActiveEntry extends ListPosition {
  readonly userId: string
}

/**
 * The write timestamp for unconditional inserts into `user_sessions`. The value is so low that any conditional write
 * overrides such an insert, even with clock skew.
 */
export const INSERT_TIMESTAMP_US = 1

export type PlainWrite =
  | DeletionWrite
  /** Inserts a session with the timestamp `INSERT_TIMESTAMP_US`. The user's slot is not changed. */
  | { readonly table: 'user_sessions'; readonly inserted: AuthorityRow }
  /** See `writeOwners`. */
  | { readonly table: 'session_owners'; readonly sessionId: string; readonly userId: string }
  /** The write timestamp is `seenAtMs` in microseconds, so the latest keep-alive wins. */
  | {
      readonly table: 'session_keep_alives'
      readonly sessionId: string
      readonly seenAtMs: number
      readonly ttlSeconds: number
    }
  | {
      readonly table: 'sessions' | 'sessions_by_region_and_user' | 'sessions_by_user'
      readonly session: Session
    }
  | { readonly table: 'sessions_by_user'; readonly userId: string; readonly deleted: ListPosition }
  | {
      readonly table: 'sessions_by_region_and_user'
      readonly deleted: { readonly region: string; readonly userId: string; readonly sessionId: string }
    }
  | { readonly table: 'active_sessions'; readonly bucket: Bucket; readonly session: ActiveSession }
  | { readonly table: 'active_sessions'; readonly bucket: Bucket; readonly deleted: ListPosition }
  /** Adds the session's last relocation to the relocation history. */
  | {
      readonly table: 'session_relocations'
      readonly session: Session & { readonly lastRelocation: Relocation }
    }
  | {
      readonly table: 'session_relocations'
      readonly deleted: { readonly sessionId: string; readonly epoch: number }
    }
  /** Saves an hour's session count. The write timestamp is also stored as `counted_at`. */
  | {
      readonly table: 'active_session_hours'
      readonly region: string
      readonly hour: number
      readonly sessions: number
    }
  /** Adds or removes an hour. When it adds an hour, the write timestamp is also stored as `changed_at`. */
  | {
      readonly table: 'active_session_hours'
      readonly region: string
      readonly hour: number
      readonly present: boolean
    }

const GLOBAL_TABLES: ReadonlySet<PlainWrite['table']> = new Set([
  'user_sessions',
  'session_keep_alives',
  'session_owners',
  'session_relocations',
  'active_session_hours',
  'deleted_sessions',
])

/** Returns whether the row must be written to a quorum across all sites. See `ConsistencyLevels`. */
export function needsGlobalWrite({ table }: PlainWrite): boolean {
  return GLOBAL_TABLES.has(table)
}

/** The statements for deleting sessions. Errors are reported the same way as in `TablePort`. */
export interface DeletionPort {
  /** Returns the IDs in the user's partition of `user_sessions`, in ascending order. Reads at SERIAL. */
  readSessionIds(userId: string, limit: number, afterId?: string): Promise<readonly string[]>
  /** Returns the IDs of the user's rows in `sessions`, including the old rows of an adopted table. Reads at QUORUM. */
  readPublicIds(userId: string, limit: number): Promise<readonly WrittenId[]>
  /** Returns the user's rows in `session_owners`. Reads at QUORUM. */
  readOwnerRows(userId: string, limit: number): Promise<readonly WrittenId[]>
  /** Returns the write timestamp of a deletion marker, or undefined if the marker does not exist. Reads at QUORUM. */
  readMarker(key: string): Promise<number | undefined>
  /** Deletes rows from `user_sessions` in one conditional batch, which commits at QUORUM. Never rejects. */
  deleteRows(deletion: RowDeletion): Promise<DecisionOutcome>
}

/** The key of a row that an index on `user_id` has found, and the row's highest write timestamp. */
export interface WrittenId {
  readonly sessionId: string
  readonly writtenAtUs: number
}

export interface RowDeletion {
  readonly userId: string
  /** The rows to delete. The batch fails unless each stored row still has the same version and start time. */
  readonly rows: readonly AuthorityRow[]
  /** If set, the batch also deletes the slot, and fails unless the slot still has this value. */
  readonly slot?: Slot
}

/** The unconditional writes that delete a session. */
export type DeletionWrite =
  /** Writes a marker that expires after `MARKER_TTL_SECONDS`. */
  | { readonly table: 'deleted_sessions'; readonly markerKey: string }
  /** Deletes the session's partition. */
  | {
      readonly table: 'sessions' | 'session_owners' | 'session_keep_alives' | 'session_relocations'
      readonly deletedId: string
    }
  /** Deletes the user's list entries with `afterMs` < start time < `beforeMs`. */
  | {
      readonly table: 'sessions_by_user'
      readonly userId: string
      readonly deletedRange: { readonly afterMs: number; readonly beforeMs: number }
    }

export function isDeletionWrite(row: PlainWrite): row is DeletionWrite {
  return 'markerKey' in row || 'deletedId' in row || 'deletedRange' in row
}

/** Ten days, Cassandra's default `gc_grace_seconds`. A deletion marker lasts as long as the session's tombstones. */
export const MARKER_TTL_SECONDS = 864_000
