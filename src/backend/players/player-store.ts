import { tryParseJson } from '../../base/exact-json.ts'
import type { Deadline } from '../../base/runtime-port.ts'
import { type PlayerState, type PlayerUpdate, type Ranked, stateFields } from './player.ts'

/** The players of a game server: kept in its store, so that every server sees the same at once. */
export interface PlayerStore {
  /** Decides by `decideWrite`. Resolves with the player's present state when that is durable. */
  write(id: string, write: PlayerWrite, nowNanos: bigint, deadline: Deadline): Promise<WriteResult>
  /** Those of these players that exist. */
  read(ids: readonly string[], deadline: Deadline): Promise<ReadonlyMap<string, PlayerState>>
  /** The players with the highest scores, in the order of `leaderboard`. */
  best(limit: number, deadline: Deadline): Promise<readonly Ranked[]>
}

/** A session store that keeps the players too. */
export interface HasPlayerStore {
  readonly players: PlayerStore
}

export interface PlayerWrite extends PlayerUpdate {
  readonly order?: WriteOrder
}

/**
 * The place of a write among those of one session. A client repeats a score that has no answer, perhaps at another server, and
 * goes on to higher numbers: an earlier write that arrives late then has no effect.
 */
export interface WriteOrder {
  readonly sessionId: string
  readonly number: number
}

export interface WriteResult extends PlayerState {
  /** Present if the write was ignored: the higher number that its session had already written. */
  readonly supersededBy?: number
}

/** A player as stores keep it. */
export interface StoredPlayer {
  readonly state: PlayerState
  /** The last write of each session that has written lately, the newest first. */
  readonly writes: readonly WriteOrder[]
}

/** A player may have gone on to another session while an early write is still on its way. */
export const MAX_SESSIONS_REMEMBERED = 4

/** Cassandra's timestamps are whole microseconds. */
const TIMESTAMP_STEP = 1_000n

/** The player after the write. It is `known` itself if the same session has written later, or this has been written before. */
export function decideWrite(
  known: StoredPlayer | undefined,
  { score, metadata, order }: PlayerWrite,
  nowNanos: bigint,
): StoredPlayer {
  const writes = known?.writes ?? []
  const last = writes.find(({ sessionId }) => sessionId === order?.sessionId)
  if (known && last && order && order.number <= last.number) return known
  const now = nowNanos - (nowNanos % TIMESTAMP_STEP)
  const earliest = known ? known.state.timestamp + TIMESTAMP_STEP : 0n
  const text = metadata === 'keep' ? known?.state.metadata : metadata.text
  const state = {
    score,
    // Later than the last one, also if the clock of its server is ahead.
    timestamp: now > earliest ? now : earliest,
    ...(text !== undefined && { metadata: text }),
  }
  const others = writes.filter((write) => write !== last)
  return { state, writes: order ? [order, ...others].slice(0, MAX_SESSIONS_REMEMBERED) : writes }
}

/** `player` is what `decideWrite` returned for the write. */
export function writeResult({ state, writes }: StoredPlayer, { order }: PlayerWrite): WriteResult {
  const last = writes.find(({ sessionId }) => sessionId === order?.sessionId)
  return last && order && last.number > order.number ? { ...state, supersededBy: last.number } : state
}

/** The stored text, a JSON object that other programs can read. */
export function storedText({ state, writes }: StoredPlayer): string {
  const pairs = writes.map(({ sessionId, number }) => [sessionId, number])
  return `{${stateFields(state)}${pairs.length > 0 ? `,"writes":${JSON.stringify(pairs)}` : ''}}`
}

const STORED_HEAD = /^\{"score":(-?\d{1,19}),"timestamp":(\d{1,20})(,"metadata":)?/
const WRITES_KEY = ',"writes":'

/**
 * The inverse of `storedText`; undefined for a string with another layout. The metadata was validated when it was written, so it
 * is sliced out and never parsed: the cost of a read must not depend on what a player has stored.
 */
export function playerIn(text = ''): StoredPlayer | undefined {
  const [head, score, timestamp, metadataKey] = STORED_HEAD.exec(text) ?? []
  if (!head || !score || !timestamp) return undefined
  // Metadata is an object, so only the writes can end with a bracket.
  const hasWrites = text.endsWith(']}')
  const end = hasWrites ? text.lastIndexOf(WRITES_KEY) : text.length - 1
  const metadata = text.slice(head.length, end)
  if (metadataKey ? !metadata.startsWith('{') : end !== head.length) return undefined
  const writes = hasWrites ? tryParseJson(text.slice(end + WRITES_KEY.length, -1)) : []
  return {
    state: { score: BigInt(score), timestamp: BigInt(timestamp), ...(metadataKey && { metadata }) },
    writes: Array.isArray(writes) ? writes.flatMap(orderIn) : [],
  }
}

function orderIn(pair: unknown): WriteOrder | [] {
  const [sessionId, number]: unknown[] = Array.isArray(pair) ? pair : []
  return typeof sessionId === 'string' && typeof number === 'number' ? { sessionId, number } : []
}
