import {
  type BigIntJson,
  isBigIntObject,
  MAX_INTEGER_DIGITS,
  parseBigIntJson,
  tryParseJson,
} from '../../base/exact-json.ts'
import type { Codec } from '../../mesh/crdt/codecs.ts'
import { compareStrings, decodeWith, encodeWith } from '../../mesh/crdt/encoding.ts'
import { MAX_NANOS, readNanos, writeNanos } from '../../mesh/crdt/hlc.ts'
import { utf8Length } from '../../mesh/wire/strings.ts'

/** An immutable snapshot of a player's score and metadata. */
export interface PlayerState {
  /** A signed 64-bit integer. */
  readonly score: bigint
  /** Nanoseconds since the Unix epoch, according to the writer. */
  readonly timestamp: bigint
  /** A JSON object, serialized in canonical form by `readMetadata`. */
  readonly metadata?: string
}

/** The changes that a write makes to a player. */
export interface PlayerUpdate {
  readonly score: bigint
  /**
   * 'keep' leaves the metadata unchanged. Otherwise, `text` holds the new metadata as canonical JSON. An undefined
   * `text` removes the metadata.
   */
  readonly metadata: 'keep' | { readonly text: string | undefined }
}

export const MAX_SCORE = 2n ** 63n - 1n
export const MIN_SCORE = -(2n ** 63n)
export const MAX_BEST_PLAYERS = 100

export function isScore(score: bigint): boolean {
  return score >= MIN_SCORE && score <= MAX_SCORE
}

/** Returns true if the timestamp is within the range of the hybrid logical clock. */
export function isTimestamp(nanos: bigint): boolean {
  return nanos >= 0n && nanos < MAX_NANOS
}

/** Orders writes by timestamp, then score, then metadata, so that every node picks the same winner. */
export function compareStates(a: PlayerState, b: PlayerState): number {
  if (a.timestamp !== b.timestamp) return a.timestamp < b.timestamp ? -1 : 1
  if (a.score !== b.score) return a.score < b.score ? -1 : 1
  return compareStrings(a.metadata ?? '', b.metadata ?? '')
}

/** Merges two states. The last write wins. */
export function laterState(a: PlayerState, b: PlayerState): PlayerState {
  return compareStates(a, b) >= 0 ? a : b
}

/** Serializes the state as JSON fields without the enclosing braces, so that callers can add more fields. */
export function stateJsonFields({ score, timestamp, metadata }: PlayerState): string {
  const metadataField = metadata === undefined ? '' : `,"metadata":${metadata}`
  return `"score":${score},"timestamp":${timestamp}${metadataField}`
}

const UTF8_BYTES_PER_UNIT = 3
const LOW_BITS = 0xffff_ffffn

export const playerCodec: Codec<PlayerState> = {
  encode: ({ score, timestamp, metadata }) =>
    encodeWith((writer) => {
      const unsignedScore = BigInt.asUintN(64, score)
      writeNanos(writer, timestamp)
      writer.uint32(Number(unsignedScore >> 32n))
      writer.uint32(Number(unsignedScore & LOW_BITS))
      writer.text(metadata ?? '', 0, MAX_METADATA_BYTES)
    }),
  decode: (bytes) =>
    decodeWith(bytes, (reader) => {
      const timestamp = readNanos(reader)
      const high = BigInt(reader.uint32())
      const score = BigInt.asIntN(64, (high << 32n) | BigInt(reader.uint32()))
      const metadata = reader.text(0, MAX_METADATA_BYTES)
      if (!isTimestamp(timestamp) || !isCanonical(metadata)) return undefined
      return { score, timestamp, ...(metadata !== '' && { metadata }) }
    }),
}

/**
 * Checks that the metadata is valid, canonical JSON. Metadata is embedded in responses without escaping, so this check
 * prevents JSON injection.
 */
function isCanonical(text: string): boolean {
  if (text === '') return true
  const result = readMetadata(parseBigIntJson(text) ?? null)
  return result.ok && result.text === text
}

// --- Player IDs

/** The limit in UTF-8 bytes. The ID plus a prefix must fit in a mesh key, which is limited to 256 bytes. */
const MAX_PLAYER_ID_BYTES = 200

// oxlint-disable-next-line no-control-regex -- this pattern is meant to match control characters
const CONTROL_CHARACTER = /[\u0000-\u001f\u007f-\u009f]/

/** Returns a validation message such as "must not be empty", or undefined if the ID is valid. */
export function playerIdError(id: string): string | undefined {
  if (id === '') return 'must not be empty'
  if (!id.isWellFormed() || CONTROL_CHARACTER.test(id))
    return 'must not contain control characters or lone surrogates'
  return utf8Length(id) > MAX_PLAYER_ID_BYTES ? `must be at most ${MAX_PLAYER_ID_BYTES} bytes` : undefined
}

// --- Metadata

/** The maximum length of the canonical JSON, in UTF-16 code units. */
export const MAX_METADATA_LENGTH = 4096
export const MAX_METADATA_BYTES = MAX_METADATA_LENGTH * UTF8_BYTES_PER_UNIT
export const MAX_METADATA_DEPTH = 8

export type MetadataResult =
  | { readonly ok: true; readonly text: string | undefined }
  | { readonly ok: false; readonly detail: string }

/**
 * Validates a player's metadata and serializes it as canonical JSON. Canonical JSON has sorted keys and no whitespace,
 * so equal objects produce the same string on every node. An empty object is treated as no metadata.
 */
export function readMetadata(value: BigIntJson): MetadataResult {
  if (!isBigIntObject(value)) return { ok: false, detail: 'must be a JSON object' }
  const text = toCanonicalJson(value, 0)
  if (text === undefined) {
    return {
      ok: false,
      detail: `must be at most ${MAX_METADATA_DEPTH} levels deep, with finite numbers, integers of at most ${MAX_INTEGER_DIGITS} digits, and no lone surrogates`,
    }
  }
  if (text.length > MAX_METADATA_LENGTH) {
    return {
      ok: false,
      detail: `must be at most ${MAX_METADATA_LENGTH} characters of JSON, but is ${text.length}`,
    }
  }
  return { ok: true, text: text === '{}' ? undefined : text }
}

function toCanonicalJson(value: BigIntJson, depth: number): string | undefined {
  if (typeof value === 'bigint') return String(value)
  if (typeof value === 'number') return Number.isFinite(value) ? JSON.stringify(value) : undefined
  if (typeof value === 'string') return value.isWellFormed() ? JSON.stringify(value) : undefined
  if (value === null || typeof value === 'boolean') return String(value)
  if (depth >= MAX_METADATA_DEPTH) return undefined
  if (!isBigIntObject(value)) {
    const items = value.map((item) => toCanonicalJson(item, depth + 1))
    return items.includes(undefined) ? undefined : `[${items.join(',')}]`
  }
  const fields = Object.keys(value)
    .sort(compareStrings)
    .map((name) => {
      const text = toCanonicalJson(value[name] ?? null, depth + 1)
      return text === undefined || !name.isWellFormed() ? undefined : `${JSON.stringify(name)}:${text}`
    })
  return fields.includes(undefined) ? undefined : `{${fields.join(',')}}`
}

// --- Ranking

export interface RankedPlayer {
  /** Ranks start at 1. Tied players share a rank, and the next rank is skipped (1, 2, 2, 4). */
  readonly rank: number
  readonly id: string
  readonly state: PlayerState
}

/** Returns the top `limit` players by score. In a tie, the player with the earlier write comes first. */
export function leaderboard(
  players: Iterable<readonly [string, PlayerState]>,
  limit: number,
): RankedPlayer[] {
  const sortedPlayers = [...players].sort(([idA, a], [idB, b]) => {
    if (a.score !== b.score) return a.score > b.score ? -1 : 1
    if (a.timestamp !== b.timestamp) return a.timestamp < b.timestamp ? -1 : 1
    return compareStrings(idA, idB)
  })
  const rankedPlayers: RankedPlayer[] = []
  for (const [index, [id, state]] of sortedPlayers.slice(0, limit).entries()) {
    const previous = rankedPlayers.at(-1)
    const rank = previous?.state.score === state.score ? previous.rank : index + 1
    rankedPlayers.push({ rank, id, state })
  }
  return rankedPlayers
}

/** Returns false if the stored metadata is damaged. */
export function hasValidMetadata({ metadata }: { readonly metadata?: string | undefined }): boolean {
  return metadata === undefined || tryParseJson(metadata) !== undefined
}
