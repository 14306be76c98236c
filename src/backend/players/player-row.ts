import { v5 } from 'uuid'
import { OperatingError } from '../../base/errors.ts'
import { msToNanos } from '../../mesh/crdt/hlc.ts'
import type { PlayerState, PlayerUpdate } from './player.ts'

/**
 * Everything that a store knows about a player's score.
 * Each write has a stamp, and the highest stamp wins, so a delayed or repeated write loses by itself.
 * Stamps are times in nanoseconds, with Cassandra's microsecond precision. See docs/decisions/0010-live-sessions.md.
 */
export interface PlayerRow {
  /** The stamp of the score, or of its removal. */
  readonly timestamp: bigint
  readonly score?: bigint | undefined
  /**
   * The metadata has its own stamp, because a write without metadata must not undo a concurrent write with metadata.
   */
  readonly metadataStamp: bigint
  readonly metadata?: string | undefined
  /** The stamp of the last deletion of the score. */
  readonly deletedAt: bigint
  /** Sessions that started at or before this time were erased. */
  readonly erasedThrough: bigint
}

/** The part of a row that a removal leaves behind. */
export type Removal = Pick<PlayerRow, 'timestamp' | 'deletedAt' | 'erasedThrough'>
/** The rest of a row that has a score. */
export type StoredScore = Omit<PlayerRow, 'deletedAt' | 'erasedThrough'> & { readonly score: bigint }

export const NO_ROW: PlayerRow = { timestamp: 0n, metadataStamp: 0n, deletedAt: 0n, erasedThrough: 0n }

export interface PlayerWrite extends PlayerUpdate {
  /** The stamp that the client chose. A server never changes it, because that would reorder resends. */
  readonly stamp?: bigint | undefined
  /** When the session that sent the write started. */
  readonly sessionStartedAtMs?: number
}

export class SessionErasedError extends OperatingError {
  readonly code = 'forbidden'

  constructor() {
    super('The user was erased after this session started. Start a new session.')
  }
}

/** How long a store remembers a removal. This exceeds the 10 days within which a Cassandra cluster must be repaired. */
export const REMOVAL_TTL_SECONDS = 14 * 24 * 3_600
export const NANOS_PER_MICRO = 1_000n
/** An erasure is stamped this far ahead, to cover writes from sockets that have not learned of it yet. */
const ERASURE_LEAD = msToNanos(60_000)
const HASH_NAMESPACE = '3f0d6c52-7b1e-4a9d-8c47-5e2a91b6d803'
const utf8 = new TextEncoder()

/** Rows that outlive a player contain only this hash of the ID. It must never change, because it is stored. */
export function hashId(id: string): string {
  // UTF-8 replaces every lone surrogate with U+FFFD, which would give two players one row.
  if (!id.isWellFormed()) throw new RangeError('a player ID must not contain lone surrogates')
  return v5(utf8.encode(id), HASH_NAMESPACE)
}

export function latest(a: bigint, b: bigint): bigint {
  return a > b ? a : b
}

/** Returns the current time, or a stamp just above `stored` if that came from a clock that is ahead. */
export function stampAbove(stored: bigint, nowNanos: bigint): bigint {
  return latest(nowNanos - (nowNanos % NANOS_PER_MICRO), stored + NANOS_PER_MICRO)
}

/** Returns the stamp with which to save the write. Throws `SessionErasedError` if it must not be saved. */
export function stampFor(row: PlayerRow, write: PlayerWrite, nowNanos: bigint): bigint {
  const { sessionStartedAtMs: startedAtMs } = write
  if (startedAtMs !== undefined && msToNanos(startedAtMs) <= row.erasedThrough) throw new SessionErasedError()
  return write.stamp ?? stampAbove(row.timestamp, nowNanos)
}

/** Merges a write into the row as Cassandra does. Among equal stamps, a removal wins, and then the greater bytes. */
export function applyWrite(row: PlayerRow, { score, metadata }: PlayerUpdate, stamp: bigint): PlayerRow {
  if (stamp <= row.deletedAt || (stamp <= row.timestamp && row.score === undefined)) return row
  const winsScore =
    stamp === row.timestamp
      ? BigInt.asUintN(64, score) > BigInt.asUintN(64, row.score ?? 0n)
      : stamp > row.timestamp
  const winsMetadata =
    metadata !== 'keep' &&
    (stamp === row.metadataStamp ? (metadata.text ?? '') > (row.metadata ?? '') : stamp > row.metadataStamp)
  return {
    ...row,
    ...(winsScore && { score, timestamp: stamp }),
    ...(winsMetadata && { metadata: metadata.text, metadataStamp: stamp }),
  }
}

/** Returns the row after its score is deleted. If `erasedThrough` is given, the whole user is being erased. */
export function applyRemoval(row: PlayerRow, nowNanos: bigint, erasedThrough?: bigint): PlayerRow {
  const isErasure = erasedThrough !== undefined
  const stamp = stampAbove(row.timestamp, nowNanos) + (isErasure ? ERASURE_LEAD : 0n)
  return {
    timestamp: stamp,
    metadataStamp: stamp,
    deletedAt: isErasure ? row.deletedAt : stamp,
    erasedThrough: latest(row.erasedThrough, erasedThrough ?? 0n),
  }
}

/** Returns true if the row holds the score with this stamp. */
export function holdsScore(row: PlayerRow, score: bigint, stamp: bigint): boolean {
  return row.timestamp === stamp && row.score === score
}

/**
 * Returns true if a client must send a losing score again with a higher stamp.
 * A stored stamp that is in the future wins even over writes that were made later.
 * A score that a deletion covers is never sent again, because it could be the deleted score.
 */
export function needsNewStamp(row: PlayerRow, stamp: bigint, nowNanos: bigint): boolean {
  return stamp === 0n || (row.timestamp > nowNanos && stamp > row.deletedAt)
}

/** Returns undefined if the player has no score. */
export function toState({ score, timestamp, metadata }: PlayerRow): PlayerState | undefined {
  return score === undefined ? undefined : { score, timestamp, ...(metadata !== undefined && { metadata }) }
}
