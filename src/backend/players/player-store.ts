import { tryParseJson } from '../../base/exact-json.ts'
import type { Deadline } from '../../base/runtime-port.ts'
import { type PlayerState, type PlayerUpdate, type RankedPlayer, stateJsonFields } from './player.ts'

/** Stores players' scores and metadata. All servers share the store and see the same data. */
export interface PlayerStore {
  /** Applies the write with `decideWrite`. Resolves with the player's current state once it is durable. */
  write(id: string, write: PlayerWrite, nowNanos: bigint, deadline: Deadline): Promise<WriteResult>
  /** Returns the players with the given IDs. Unknown IDs are skipped. */
  read(ids: readonly string[], deadline: Deadline): Promise<ReadonlyMap<string, PlayerState>>
  /** Returns the highest-scoring players, in the same order as `leaderboard`. */
  best(limit: number, deadline: Deadline): Promise<readonly RankedPlayer[]>
}

/** Implemented by session stores that also store players. */
export interface HasPlayerStore {
  readonly players: PlayerStore
}

export interface PlayerWrite extends PlayerUpdate {
  readonly order?: WriteOrder
}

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

/**
 * Returns the player's record after the write. A duplicate or out-of-order write returns `current` unchanged.
 */
export function decideWrite(
  current: StoredPlayer | undefined,
  { score, metadata, order }: PlayerWrite,
  nowNanos: bigint,
): StoredPlayer {
  const writes = current?.writes ?? []
  const lastWrite = writes.find(({ sessionId }) => sessionId === order?.sessionId)
  if (current && lastWrite && order && order.number <= lastWrite.number) return current
  const now = nowNanos - (nowNanos % TIMESTAMP_STEP_NANOS)
  const earliestTimestamp = current ? current.state.timestamp + TIMESTAMP_STEP_NANOS : 0n
  const text = metadata === 'keep' ? current?.state.metadata : metadata.text
  const state = {
    score,
    // Timestamps must increase, even if the previous write came from a server whose clock is ahead.
    timestamp: now > earliestTimestamp ? now : earliestTimestamp,
    ...(text !== undefined && { metadata: text }),
  }
  const otherWrites = writes.filter((write) => write !== lastWrite)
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
