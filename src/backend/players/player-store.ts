import { tryParseJson } from '../../base/exact-json.ts'
import type { Deadline } from '../../base/runtime-port.ts'
import type { Session } from '../sessions/session.ts'
import { type PlayerState, type PlayerUpdate, type RankedPlayer, stateJsonFields } from './player.ts'
import {
  extendRemoval,
  lastRemovedSequence,
  type Removal,
  PlayerRemovedError,
  SESSION_ENDED,
} from './player-removal.ts'

/** Stores players' scores and metadata. All servers share the store and see the same data. */
export interface PlayerStore {
  /** Applies the write with `decideWrite`. Resolves with the player's current state after the write is durable. */
  write(id: string, write: PlayerWrite, nowNanos: bigint, deadline: Deadline): Promise<WriteResult>
  /**
   * Deletes the score, the public metadata and the ranking entry, and writes a tombstone (`Removal`). Safe to retry.
   * Resolves with the tombstone's timestamp, or undefined if the player had no score.
   */
  removeScore(
    id: string,
    endedSessions: readonly SessionRef[],
    nowNanos: bigint,
    deadline: Deadline,
  ): Promise<bigint | undefined>
  /** Like `removeScore`, but also deletes the protected metadata and every other row that contains the ID. */
  erase(
    id: string,
    endedSessions: readonly SessionRef[],
    nowNanos: bigint,
    deadline: Deadline,
  ): Promise<bigint | undefined>
  /** Returns the players with the given IDs. Unknown IDs are skipped. */
  read(ids: readonly string[], deadline: Deadline): Promise<ReadonlyMap<string, PlayerState>>
  /** Returns the highest-scoring players, in the same order as `leaderboard`. */
  best(limit: number, deadline: Deadline): Promise<readonly RankedPlayer[]>
  /** Returns the protected metadata as canonical JSON. A player can have protected metadata without a score. */
  readProtectedMetadata(id: string, deadline: Deadline): Promise<string | undefined>
  /** Replaces the protected metadata, or deletes it if `json` is undefined. */
  writeProtectedMetadata(
    id: string,
    json: string | undefined,
    nowNanos: bigint,
    deadline: Deadline,
  ): Promise<void>
}

/** Implemented by session stores that also store players. */
export interface HasPlayerStore {
  readonly players: PlayerStore
}

export interface PlayerWrite extends PlayerUpdate {
  /** The session whose socket sent the write. */
  readonly session?: SessionRef
  readonly order?: WriteOrder
}

/** Identifies a session by ID and start time. IDs can repeat if an idempotency key is reused after an erasure. */
export type SessionRef = Pick<Session, 'sessionId' | 'startedAtMs'>

/**
 * The sequence number of a write within its session. A delayed write can arrive after the client has sent newer scores
 * through another server. The store uses the number to ignore such a write.
 */
export interface WriteOrder {
  /** The session's `writerId`. */
  readonly sessionId: string
  readonly number: number
}

export interface WriteResult extends PlayerState {
  /** If this write was ignored as outdated, the sequence number of the newer write. */
  readonly supersededBy?: number
}

/** A player's record in the store. */
export interface StoredPlayer {
  readonly state: PlayerState
  /** The last write from each recent session, newest first. */
  readonly writes: readonly WriteOrder[]
}

/**
 * Several sessions are tracked, because a delayed write can arrive after the player has started a new
 * session.
 */
export const MAX_TRACKED_SESSIONS = 4

/** Cassandra timestamps have microsecond precision. */
export const TIMESTAMP_STEP_NANOS = 1_000n

/** Rounds a time down to the precision of stored timestamps. */
export function toTimestamp(nanos: bigint): bigint {
  return nanos - (nanos % TIMESTAMP_STEP_NANOS)
}

export function latest(...timestamps: readonly bigint[]): bigint {
  return timestamps.reduce((a, b) => (a > b ? a : b), 0n)
}

/**
 * Returns the ID under which a session's writes are ordered. It includes the start time, because a new session can reuse
 * a deleted session's ID. Otherwise, the deleted session's removal marker would discard the new session's writes.
 */
export function writerId({ sessionId, startedAtMs }: SessionRef): string {
  return `${sessionId}@${startedAtMs}`
}

/** Returns an error if the write must be discarded because the player was removed. */
export function checkPlayerRemoved(
  write: PlayerWrite,
  removal: Removal | undefined,
): PlayerRemovedError | undefined {
  const { order, session } = write
  if (session && lastRemovedSequence(removal, writerId(session)) === SESSION_ENDED)
    return new PlayerRemovedError()
  if (!order) return undefined
  const removedNumber = lastRemovedSequence(removal, order.sessionId)
  if (order.number > removedNumber) return undefined
  return new PlayerRemovedError(order.number < removedNumber ? removedNumber : undefined)
}

/**
 * Returns one write per session, each with the maximum sequence number. A removal marker that includes these writes
 * blocks all further writes from the sessions.
 */
export function blockingWrites(sessions: readonly SessionRef[]): WriteOrder[] {
  return sessions.map((session) => ({ sessionId: writerId(session), number: SESSION_ENDED }))
}

/** Builds the removal marker for a player. Only stores with transactions use this function. */
export function decideRemoval(
  current: StoredPlayer | undefined,
  previous: Removal | undefined,
  endedSessions: readonly SessionRef[],
  nowNanos: bigint,
): Removal {
  const at = latest(toTimestamp(nowNanos), current?.state.timestamp ?? 0n)
  return extendRemoval(previous, at, [...blockingWrites(endedSessions), ...(current?.writes ?? [])])
}

/**
 * Returns the player's record after the write. A duplicate or out-of-order write returns `current` unchanged.
 * Throws `PlayerRemovedError` if `removal` covers the write.
 */
export function decideWrite(
  current: StoredPlayer | undefined,
  write: PlayerWrite,
  nowNanos: bigint,
  removal?: Removal,
): StoredPlayer {
  const { score, metadata, order } = write
  const writes = current?.writes ?? []
  const lastWrite = writes.find(({ sessionId }) => sessionId === order?.sessionId)
  if (current && lastWrite && order && order.number <= lastWrite.number) return current
  const error = checkPlayerRemoved(write, removal)
  if (error) throw error
  const earlier = [current?.state.timestamp, removal?.at].filter((timestamp) => timestamp !== undefined)
  const text = metadata === 'keep' ? current?.state.metadata : metadata.text
  const state = {
    score,
    // Timestamps must increase, even if the previous write came from a server whose clock is ahead.
    timestamp: latest(toTimestamp(nowNanos), ...earlier.map((timestamp) => timestamp + TIMESTAMP_STEP_NANOS)),
    ...(text !== undefined && { metadata: text }),
  }
  const otherWrites = writes.filter((other) => other !== lastWrite)
  return { state, writes: order ? [order, ...otherWrites].slice(0, MAX_TRACKED_SESSIONS) : writes }
}

/** Converts the record from `decideWrite` into a `WriteResult`. */
export function writeResult({ state, writes }: StoredPlayer, { order }: PlayerWrite): WriteResult {
  const lastWrite = writes.find(({ sessionId }) => sessionId === order?.sessionId)
  return lastWrite && order && lastWrite.number > order.number
    ? { ...state, supersededBy: lastWrite.number }
    : state
}

/** Serializes a player as JSON, for the embedded store and for change events. */
export function serializePlayer({ state, writes }: StoredPlayer): string {
  const pairs = writes.map(({ sessionId, number }) => [sessionId, number])
  return `{${stateJsonFields(state)}${pairs.length > 0 ? `,"writes":${JSON.stringify(pairs)}` : ''}}`
}

const STORED_PREFIX = /^\{"score":(-?\d{1,19}),"timestamp":(\d{1,20})(,"metadata":)?/
const WRITES_KEY = ',"writes":'

/**
 * Parses the output of `serializePlayer`, or returns undefined for any other format.
 *
 * The metadata is extracted as a string without being parsed, so even large metadata is cheap to read. This is safe
 * because the metadata was validated when it was written.
 */
export function parseStoredPlayer(text = ''): StoredPlayer | undefined {
  const [prefix, score, timestamp, metadataKey] = STORED_PREFIX.exec(text) ?? []
  if (!prefix || !score || !timestamp) return undefined
  // The metadata always ends with `}`, so the text ends with `]}` only if the record has a `writes` array.
  const hasWrites = text.endsWith(']}')
  const end = hasWrites ? text.lastIndexOf(WRITES_KEY) : text.length - 1
  const metadata = text.slice(prefix.length, end)
  if (metadataKey ? !metadata.startsWith('{') : end !== prefix.length) return undefined
  const writes = hasWrites ? tryParseJson(text.slice(end + WRITES_KEY.length, -1)) : []
  return {
    state: { score: BigInt(score), timestamp: BigInt(timestamp), ...(metadataKey && { metadata }) },
    writes: Array.isArray(writes) ? writes.flatMap(parseWriteOrder) : [],
  }
}

function parseWriteOrder(pair: unknown): WriteOrder | [] {
  const [sessionId, number]: unknown[] = Array.isArray(pair) ? pair : []
  return typeof sessionId === 'string' && typeof number === 'number' ? { sessionId, number } : []
}
