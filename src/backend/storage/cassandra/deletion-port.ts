import type { AuthorityRow, DecisionOutcome, PlainWrite, Slot } from './table-port.ts'

/** The statements that only `SessionDeleter` needs. They fail in the same ways as those of `TablePort`. */
export interface DeletionPort {
  /** Returns the IDs in the user's partition of `user_sessions`, in ascending order. Reads at SERIAL. */
  readSessionIds(userId: string, limit: number, afterId?: string): Promise<readonly string[]>
  /** Returns the IDs of the user's rows in `sessions`. This read and the next two use QUORUM. */
  readPublicIds(userId: string, limit: number): Promise<readonly string[]>
  /** Returns the user's rows in `session_owners`. */
  readOwnerRows(userId: string, limit: number): Promise<readonly OwnerRow[]>
  /** Returns the write timestamp of a marker in `deleted_sessions`, or undefined if there is no marker. */
  readMarker(key: string): Promise<number | undefined>
  /** Deletes rows from `user_sessions` in one conditional batch, which commits at QUORUM. Never rejects. */
  deleteRows(deletion: RowDeletion): Promise<DecisionOutcome>
}

export interface OwnerRow {
  readonly sessionId: string
  readonly writtenAtUs: number
}

export interface RowDeletion {
  readonly userId: string
  /** The batch fails unless each stored row still has this version and start time. */
  readonly rows: readonly AuthorityRow[]
  /** If set, the batch also deletes the slot, and fails unless the slot still has this value. */
  readonly slot?: Slot
}

/** The plain writes that only deletions use. */
export type DeletionWrite =
  /** Writes a marker that expires after `MARKER_TTL_SECONDS`. */
  | { readonly table: 'deleted_sessions'; readonly markerKey: string }
  /** Deletes the session's partition. */
  | {
      readonly table: 'sessions' | 'session_owners' | 'session_keep_alives' | 'session_moves'
      readonly deletedId: string
    }
  /** Deletes the user's list entries that started strictly between the two times. */
  | {
      readonly table: 'sessions_by_user'
      readonly userId: string
      readonly deletedRange: { readonly afterMs: number; readonly beforeMs: number }
    }

export function isDeletionWrite(row: PlainWrite): row is DeletionWrite {
  return 'markerKey' in row || 'deletedId' in row || 'deletedRange' in row
}

/** Ten days, which is Cassandra's default `gc_grace_seconds`. A marker lasts as long as the tombstones. */
export const MARKER_TTL_SECONDS = 864_000
