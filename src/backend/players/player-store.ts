import { tryParseJson } from '../../base/exact-json.ts'
import type { Deadline } from '../../base/runtime-port.ts'
import { msToNanos } from '../../mesh/crdt/hlc.ts'
import type { Session } from '../sessions/session.ts'
import { type PlayerState, type PlayerUpdate, type RankedPlayer, stateJsonFields } from './player.ts'
import {
  extendRemoval,
  lastRemovedNumber,
  type Removal,
  RemovedWriteError,
  SESSION_ENDED,
} from './player-removal.ts'

/** Stores players' scores and metadata. All servers share the store and see the same data. */
export interface PlayerStore {
  /** Applies the write with `decideWrite`. Resolves with the player's current state once it is durable. */
  write(id: string, write: PlayerWrite, nowNanos: bigint, deadline: Deadline): Promise<WriteResult>
  /**
   * Deletes the score and public metadata, removes the player from the ranking, and leaves a `Removal`. Safe to
   * retry. Resolves with the removal's timestamp, or with undefined if the player had no score.
   */
  removeScore(
    id: string,
    endedSessions: readonly SessionRef[],
    nowNanos: bigint,
    deadline: Deadline,
  ): Promise<bigint | undefined>
  /** Like `removeScore`, but also deletes the server metadata and every other row that contains the ID. */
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
  /** Returns canonical JSON. Server metadata is stored apart from the score, and either can exist without the other. */
  readServerMetadata(id: string, deadline: Deadline): Promise<string | undefined>
  /** Replaces the server metadata, or deletes it if `json` is undefined. */
  writeServerMetadata(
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

/** Identifies a session. The ID alone does not, because an idempotency key can be reused after an erasure. */
export type SessionRef = Pick<Session, 'sessionId' | 'startedAtMs'>

/**
 * The sequence number of a write within its session. The store uses the number to ignore a delayed write that
 * arrives after the client has sent newer scores through another server.
 */
export interface WriteOrder {
  readonly sessionId: string
  readonly number: number
}

export interface WriteResult extends PlayerState {
  /**
   * The sequence number of the newer write that caused this write to be ignored, or undefined if there was no
   * newer write.
   */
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

function uniqueId({ sessionId, startedAtMs }: SessionRef): string {
  return `${sessionId}@${startedAtMs}`
}

/**
 * If the session reuses the ID of a removed one, returns the write under a unique ID, so that its sequence numbers
 * can start over. Other sessions keep their plain IDs, which older servers also use.
 */
export function separateReusedSession(write: PlayerWrite, removal: Removal | undefined): PlayerWrite {
  const { order, session } = write
  if (!removal || !order || !session) return write
  const sessionId = uniqueId(session)
  const isReused =
    lastRemovedNumber(removal, sessionId) >= 0 ||
    (lastRemovedNumber(removal, session.sessionId) >= 0 && msToNanos(session.startedAtMs) > removal.at)
  return isReused ? { ...write, order: { ...order, sessionId } } : write
}

/** Returns the error to throw if `removal` covers the write. */
export function removedWriteError(
  write: PlayerWrite,
  removal: Removal | undefined,
): RemovedWriteError | undefined {
  const { order, session } = write
  if (session && lastRemovedNumber(removal, uniqueId(session)) === SESSION_ENDED)
    return new RemovedWriteError()
  if (!order) return undefined
  const removedNumber = lastRemovedNumber(removal, order.sessionId)
  if (order.number > removedNumber) return undefined
  return new RemovedWriteError(order.number < removedNumber ? removedNumber : undefined)
}

/** Returns the last possible write of each session. Removing that write removes all of the session's writes. */
export function endedWrites(sessions: readonly SessionRef[]): WriteOrder[] {
  return sessions.map((session) => ({ sessionId: uniqueId(session), number: SESSION_ENDED }))
}

/** Returns the marker that replaces the player in a store with transactions. */
export function decideRemoval(
  current: StoredPlayer | undefined,
  previous: Removal | undefined,
  endedSessions: readonly SessionRef[],
  nowNanos: bigint,
): Removal {
  const at = latest(toTimestamp(nowNanos), current?.state.timestamp ?? 0n)
  return extendRemoval(previous, at, [...endedWrites(endedSessions), ...(current?.writes ?? [])])
}

/**
 * Returns the player's record after the write. A duplicate or out-of-order write returns `current` unchanged.
 * Throws `RemovedWriteError` if `removal` covers the write.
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
  const error = removedWriteError(write, removal)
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

/** Builds the result of a write from the record that `decideWrite` returned. */
export function writeResult({ state, writes }: StoredPlayer, { order }: PlayerWrite): WriteResult {
  const lastWrite = writes.find(({ sessionId }) => sessionId === order?.sessionId)
  return lastWrite && order && lastWrite.number > order.number
    ? { ...state, supersededBy: lastWrite.number }
    : state
}

/** Serializes a player for storage. The format is JSON, so that other programs can read it. */
export function serializePlayer({ state, writes }: StoredPlayer): string {
  const pairs = writes.map(({ sessionId, number }) => [sessionId, number])
  return `{${stateJsonFields(state)}${pairs.length > 0 ? `,"writes":${JSON.stringify(pairs)}` : ''}}`
}

const STORED_PREFIX = /^\{"score":(-?\d{1,19}),"timestamp":(\d{1,20})(,"metadata":)?/
const WRITES_KEY = ',"writes":'

/**
 * Parses the output of `serializePlayer`, or returns undefined for any other format.
 *
 * The metadata is extracted without parsing, which keeps reads cheap no matter what a player has stored. This
 * is safe because the metadata was validated when it was written.
 */
export function parseStoredPlayer(text = ''): StoredPlayer | undefined {
  const [prefix, score, timestamp, metadataKey] = STORED_PREFIX.exec(text) ?? []
  if (!prefix || !score || !timestamp) return undefined
  // Metadata ends with a brace, so a closing bracket can only belong to the `writes` array.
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
