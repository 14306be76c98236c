import type { ListPosition } from '../../sessions/ports.ts'
import type { ActiveSession, Move, Session } from '../../sessions/session.ts'

/**
 * The statements that the session repository sends to Cassandra. Both `DriverTables` and the simulator
 * implement this interface, so its types describe every possible outcome of a statement.
 *
 * Reads and plain (unconditional) writes reject with `StoreUnavailableError`. A failed plain write may still
 * take effect at any later time. Plain writes have explicit timestamps, so they are safe to retry.
 */
export interface TablePort {
  readSlot(userId: string, level: ReadLevel): Promise<Slot>
  /** Reads the given sessions of one user, along with the user's slot, as one consistent snapshot. */
  readUserSessions(userId: string, sessionIds: readonly string[], level: ReadLevel): Promise<UserView>
  /** Runs one atomic conditional batch (a lightweight transaction) on the user's partition. Never rejects. */
  decide(decision: Decision): Promise<DecisionOutcome>
  /**
   * Sets `keptBy` with a conditional write, if the session is active and still has the version in `row`.
   * Decisions based on the old row are then rejected. Never rejects.
   */
  markKept(row: AuthorityRow, keptBy: string): Promise<DecisionOutcome>

  readPublicRow(sessionId: string, level: ReadLevel): Promise<PublicRow | undefined>
  /**
   * Writes each row independently. If the call fails, any of the rows may still be written, now or later.
   * When two writes touch the same cell, the higher timestamp wins regardless of arrival order.
   */
  write(rows: readonly PlainWrite[], timestampUs: number): Promise<void>
  /** Returns the time of each session's last keep-alive. Sessions without one are omitted. */
  readKeepAlives(sessionIds: readonly string[], level: ReadLevel): Promise<ReadonlyMap<string, number>>

  /** Returns the moves newest first. */
  readMoves(sessionId: string, limit: number): Promise<readonly Move[]>
  /** Returns the user's sessions newest first, starting after the cursor. */
  readUserPage(userId: string, limit: number, after?: ListPosition): Promise<readonly ListPosition[]>
  readActivePage(bucket: Bucket, limit: number, after?: ListPosition): Promise<readonly ActiveEntry[]>
  countActive(bucket: Bucket): Promise<number>
  /** Returns the hours in which the region may have active sessions, newest first. */
  readHours(region: string): Promise<readonly number[]>
  /** Returns the regions that may have active sessions. */
  readRegions(): Promise<readonly string[]>
  /** Scans the whole authority table in token order. */
  readAuthorityPage(limit: number, after?: ScanCursor): Promise<AuthorityPage>

  close(): Promise<void>
}

/**
 * A `plain` read may be stale. A `quorum` read sees every acknowledged unconditional insert and keep-alive.
 * It also sees every other acknowledged write, unless another data center made it at LOCAL_QUORUM. A `serial`
 * read sees every acknowledged conditional write and completes any that are in progress.
 */
export type ReadLevel = 'plain' | 'quorum' | 'serial'

/**
 * A user's slot holds the user's one active session. `lastSessionId` is the last session that took the slot,
 * and it remains after that session ends. This prevents the ABA problem: a delayed start that is based on an
 * earlier empty slot is rejected.
 */
export interface Slot {
  readonly activeSessionId: string | undefined
  readonly lastSessionId: string | undefined
}

export const EMPTY_SLOT: Slot = { activeSessionId: undefined, lastSessionId: undefined }

/**
 * A row of the authority table, `user_sessions`. It records the IDs of the operations that wrote it, so that
 * a caller can recognize its own write after an unknown outcome.
 */
export interface AuthorityRow {
  readonly session: Session
  readonly startedBy?: string
  /** The operation that ended the session or last moved it. */
  readonly endedBy?: string
  /** The marker set by the last keep-alive that arrived close to the expiry time. See `KeepAlives`. */
  readonly keptBy?: string
}

/** An opaque cursor for a scan of the authority table. */
export type ScanCursor = string

export interface AuthorityPage {
  readonly rows: readonly AuthorityRow[]
  /** The cursor of the next page, absent on the last page. A short or empty page is not necessarily the last. */
  readonly next?: ScanCursor
}

export interface UserView {
  /** The user's slot. Cassandra returns it only if at least one of the requested sessions exists. */
  readonly slot?: Slot
  /** The requested sessions, except those whose rows are incomplete on the queried replicas. */
  readonly rows: readonly AuthorityRow[]
}

export interface Decision {
  readonly to: AuthorityRow
  /** The row must have this version and the same `keptBy` as `to`. If absent, the row must not exist. */
  readonly ifVersion?: number
  /**
   * Another of the user's sessions to end in the same batch. Its stored row must have the previous version
   * and the same `keptBy`.
   */
  readonly ends?: AuthorityRow
  readonly slot: SlotChange
}

export type SlotChange =
  /** The session takes the slot, provided that the slot still equals `seen`. */
  | { readonly kind: 'take'; readonly seen: Slot }
  /** The session releases the slot, provided that it holds the slot. */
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

/** A row of `sessions`, the public table that external programs may read and write. */
export interface PublicRow {
  readonly sessionId: string
  readonly userId: string
  readonly region: string | undefined
  readonly startedAtMs: number | undefined
  readonly status: string | undefined
  readonly exitedAtMs: number | undefined
  readonly version: number | undefined
  /** The highest write timestamp among the row's cells. */
  readonly writtenAtUs: number
}

/** One partition of a region's list of active sessions. */
export interface Bucket {
  readonly region: string
  /** Hours since the Unix epoch. */
  readonly hour: number
  readonly shard: number
}

export interface ActiveEntry extends ListPosition {
  readonly userId: string
}

/**
 * The write timestamp of unconditional inserts. It is so low that any conditional write wins, even if clocks
 * are wrong.
 */
export const INSERT_TIMESTAMP_US = 1

export type PlainWrite =
  /** Inserts a session into the authority table without taking the slot, at `INSERT_TIMESTAMP_US`. */
  | { readonly table: 'user_sessions'; readonly inserted: AuthorityRow }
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
  /** Adds the session's last move to its history. */
  | { readonly table: 'session_moves'; readonly session: Session & { readonly lastMove: Move } }
  | {
      readonly table: 'session_moves'
      readonly deleted: { readonly sessionId: string; readonly epoch: number }
    }
  | {
      readonly table: 'active_session_hours'
      readonly region: string
      readonly hour: number
      readonly present: boolean
    }
