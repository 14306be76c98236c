import type { ListPosition } from '../../sessions/ports.ts'
import type { ActiveSession, Move, Session } from '../../sessions/session.ts'

/**
 * The statements that the session repository sends to Cassandra. The driver binding implements them, and so do the tables of
 * the simulator, so every possible outcome of a statement is part of a type.
 *
 * Reads and plain writes reject with `StoreUnavailableError`. A failed plain write may still take effect at any time. Plain
 * writes carry timestamps, so they can be repeated.
 */
export interface TablePort {
  /** Which session the user's slot holds. */
  readSlot(userId: string, level: ReadLevel): Promise<Slot>
  /** The given sessions of one user, with the slot, as they stood at one moment. */
  readUserSessions(userId: string, sessionIds: readonly string[], level: ReadLevel): Promise<UserView>
  /** One atomic conditional batch (LWT) on the user's partition. Never rejects. */
  decide(decision: Decision): Promise<DecisionOutcome>
  /**
   * Sets `keptBy` if the session exists, is active, and has the version of `row`. Decisions based on the earlier row are then
   * refused. Conditional like `decide`. Never rejects.
   */
  markKept(row: AuthorityRow, keptBy: string): Promise<DecisionOutcome>

  readPublicRow(sessionId: string, level: ReadLevel): Promise<PublicRow | undefined>
  /**
   * Writes each row independently: after a rejection any of them may be written, now or later. Of two writes to one cell the
   * one with the higher timestamp stays, whatever their order.
   */
  write(rows: readonly PlainWrite[], timestampUs: number): Promise<void>
  /** The last keep-alives of these sessions, without sessions that have none. */
  readKeepAlives(sessionIds: readonly string[], level: ReadLevel): Promise<ReadonlyMap<string, number>>

  /** Newest first. */
  readMoves(sessionId: string, limit: number): Promise<readonly Move[]>
  /** Newest first, beginning after `after`. */
  readUserPage(userId: string, limit: number, after?: ListPosition): Promise<readonly ListPosition[]>
  readActivePage(bucket: Bucket, limit: number, after?: ListPosition): Promise<readonly ActiveEntry[]>
  countActive(bucket: Bucket): Promise<number>
  /** The hours in which a region may have active sessions, newest first. */
  readHours(region: string): Promise<readonly number[]>
  /** The regions that may have active sessions. */
  readRegions(): Promise<readonly string[]>
  /** All sessions of the authority, in the order of the partitioner. */
  readAuthorityPage(limit: number, after?: RangePosition): Promise<AuthorityPage>

  close(): Promise<void>
}

/**
 * `plain` may be stale. `quorum` sees every acknowledged unconditional insert and keep-alive, and every other acknowledged
 * write unless LOCAL_QUORUM is configured in another data centre. `serial` sees every acknowledged decision, and completes
 * unfinished ones.
 */
export type ReadLevel = 'plain' | 'quorum' | 'serial'

/**
 * The place of a user's one active session. `lastSessionId` names the session that took the slot last, and stays when that
 * session ends. So a delayed start that was decided on an earlier state of the slot is refused.
 */
export interface Slot {
  readonly activeSessionId: string | undefined
  readonly lastSessionId: string | undefined
}

export const EMPTY_SLOT: Slot = { activeSessionId: undefined, lastSessionId: undefined }

/** A session in the authority, with the ids of the operations that decided about it. A caller recognises its own write by them. */
export interface AuthorityRow {
  readonly session: Session
  readonly startedBy?: string
  /** Of the last move or the end. */
  readonly endedBy?: string
  /** The mark of the last keep-alive that an expiry could have missed. */
  readonly keptBy?: string
}

/** A cursor in a scan of the whole authority, opaque to callers. */
export type RangePosition = string

export interface AuthorityPage {
  readonly rows: readonly AuthorityRow[]
  /** Absent on the last page. A page may be short, or even empty, and not be the last. */
  readonly next?: RangePosition
}

export interface UserView {
  /** Absent when none of the requested sessions exists: Cassandra then returns nothing of the partition. */
  readonly slot?: Slot
  /** Without rows that the queried replicas have only in part. */
  readonly rows: readonly AuthorityRow[]
}

export interface Decision {
  readonly to: AuthorityRow
  /** The row must have this version, and the same `keptBy` as `to`. Absent: the row must not exist. */
  readonly ifVersion?: number
  /** Another session of the user that ends in the same step. It must have the previous version, and the same `keptBy`. */
  readonly ends?: AuthorityRow
  readonly slot: SlotChange
}

export type SlotChange =
  /** The session takes the slot, if the slot is still as `seen`. */
  | { readonly kind: 'take'; readonly seen: Slot }
  /** The session holds the slot and leaves it. */
  | { readonly kind: 'free' }
  | { readonly kind: 'keep' }

export type DecisionOutcome =
  | { readonly kind: 'applied' }
  /** A condition did not hold. `slot` is the conflicting slot, if Cassandra returns it. */
  | { readonly kind: 'refused'; readonly slot?: Slot }
  /** It may have happened, or may happen later. */
  | { readonly kind: 'unknown'; readonly reason: string }
  /** Nothing was written, now or later. */
  | { readonly kind: 'not-sent'; readonly reason: string }

/** A row of `sessions`, the table that other programs may read and write. */
export interface PublicRow {
  readonly sessionId: string
  readonly userId: string
  readonly region: string | undefined
  readonly startedAtMs: number | undefined
  readonly status: string | undefined
  readonly exitedAtMs: number | undefined
  readonly version: number | undefined
  /** The highest timestamp of its cells. */
  readonly writtenAtUs: number
}

/** A partition of a region's list of active sessions. */
export interface Bucket {
  readonly region: string
  /** Hours since the epoch. */
  readonly hour: number
  readonly shard: number
}

export interface ActiveEntry extends ListPosition {
  readonly userId: string
}

/** The timestamp of unconditional inserts. Every conditional write has a later one, whatever the clocks are. */
export const BIRTH_TIMESTAMP_US = 1

export type PlainWrite =
  /** A new session in the authority that takes no slot; its timestamp is `BIRTH_TIMESTAMP_US`. */
  | { readonly table: 'user_sessions'; readonly birth: AuthorityRow }
  /** Its timestamp is `seenAtMs` in microseconds, so the latest stays. Its TTL is `keptForSeconds`. */
  | {
      readonly table: 'session_keep_alives'
      readonly sessionId: string
      readonly seenAtMs: number
      readonly keptForSeconds: number
    }
  | {
      readonly table: 'sessions' | 'sessions_by_region_and_user' | 'sessions_by_user'
      readonly session: Session
    }
  | { readonly table: 'sessions_by_user'; readonly userId: string; readonly gone: ListPosition }
  | {
      readonly table: 'sessions_by_region_and_user'
      readonly gone: { readonly region: string; readonly userId: string; readonly sessionId: string }
    }
  | { readonly table: 'active_sessions'; readonly bucket: Bucket; readonly session: ActiveSession }
  | { readonly table: 'active_sessions'; readonly bucket: Bucket; readonly gone: ListPosition }
  /** The last move of the session. */
  | { readonly table: 'session_moves'; readonly session: Session & { readonly lastMove: Move } }
  | {
      readonly table: 'session_moves'
      readonly gone: { readonly sessionId: string; readonly epoch: number }
    }
  | {
      readonly table: 'active_session_hours'
      readonly region: string
      readonly hour: number
      readonly present: boolean
    }
